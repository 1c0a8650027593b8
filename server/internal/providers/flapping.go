package providers

import (
	"cmp"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/control"
)

const (
	// flapWindow is how soon an object of a provider has to go again to count as flapping, and how long it then stays.
	flapWindow = time.Minute
	// FlapsAllowed is how often it may go before.
	FlapsAllowed = 2
)

// flapping finds objects of providers that come and go, such as the router of a container that ends soon after each start. Each time would
// cost a reload of everything. So they stay in the configuration while they are away; without servers, they answer 503. The zero value is ready
// to use.
type flapping struct {
	last []*config.Provided
	away map[string]*absence // by path; also of objects that are back, until flapWindow is over
}

// absence is the last time when an object was gone.
type absence struct {
	object *config.Provided
	count  int // of absences, each within flapWindow of the one before
	since  time.Time
	back   bool
}

// steady returns what the providers have found together with what is flapping. until is when that may change without a new answer; zero = never.
func (p *flapping) steady(f *Results, now time.Time) (steady *Results, until time.Time) {
	news := p.note(f.Objects(), now)
	var kept []*config.Provided
	for path, a := range p.away {
		switch {
		case now.Sub(a.since) >= flapWindow:
			delete(p.away, path)
		case a.back:
		case news: // perhaps in the place of this one
			a.count = 0
		case a.count > FlapsAllowed:
			kept = append(kept, a.object)
			until = control.Earlier(until, a.since.Add(flapWindow))
		}
	}
	if len(kept) == 0 {
		return f, until
	}
	with := *f
	with.objects = slices.Concat(f.objects, kept)
	slices.SortFunc(with.objects, func(a, b *config.Provided) int { return cmp.Compare(a.Path, b.Path) })
	return &with, until
}

// note compares the objects with those of the last call. It reports whether any is new or has changed.
func (p *flapping) note(now []*config.Provided, at time.Time) (news bool) {
	before := p.last
	p.last = now
	for len(before)+len(now) > 0 {
		switch {
		case len(now) == 0 || len(before) > 0 && before[0].Path < now[0].Path:
			p.gone(before[0], at)
			before = before[1:]
		case len(before) == 0 || now[0].Path < before[0].Path:
			a := p.away[now[0].Path]
			if news = news || a == nil || !sameObject(a.object, now[0]); a != nil {
				a.back = true
			}
			now = now[1:]
		default:
			news = news || !sameObject(before[0], now[0])
			before, now = before[1:], now[1:]
		}
	}
	return news
}

func (p *flapping) gone(o *config.Provided, at time.Time) {
	a := p.away[o.Path]
	if a == nil || at.Sub(a.since) >= flapWindow {
		if p.away == nil {
			p.away = make(map[string]*absence)
		}
		a = new(absence)
		p.away[o.Path] = a
	}
	a.object, a.since, a.back = o, at, false
	a.count++
}
