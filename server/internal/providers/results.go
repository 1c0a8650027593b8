package providers

import (
	"cmp"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// Results is what the providers have found. It is immutable.
type Results struct {
	objects []*config.Provided // of all answers, sorted by path
	answers []*providerAnswer  // in the order in which the providers were first asked
}

// providerAnswer is what a provider has said last. It is immutable.
type providerAnswer struct {
	provider string
	endpoint string
	settings string        // see savedAnswer
	exact    bool          // see providerPlan
	content  *foundObjects // of the last answer that had one; nil = none yet
	withheld *foundObjects // saved content with its servers, to be used if the provider turns out to be unreachable; nil = none
	expired  bool          // content is saved, and too old to be served
	err      error         // of the last attempt
	asked    time.Time     // zero = not by this process
	answered time.Time     // zero = never
	ok       uint64
	failed   uint64
}

// Objects returns the objects of all providers, without the servers; f may be nil.
func (f *Results) Objects() []*config.Provided {
	if f == nil {
		return nil
	}
	return f.objects
}

// of returns the answer of a provider, or nil. f may be nil.
func (f *Results) of(provider string) *providerAnswer {
	if f != nil {
		for _, a := range f.answers {
			if a.provider == provider {
				return a
			}
		}
	}
	return nil
}

// objects returns the objects without their servers; a may be nil.
func (a *providerAnswer) objects() []*config.Provided {
	if a == nil || a.content == nil {
		return nil
	}
	return a.content.objects
}

// usable reports whether there is a result to serve; a may be nil.
func (a *providerAnswer) usable() bool { return a != nil && a.content != nil && !a.expired }

// settled reports whether there is a result to serve, and this process has asked the provider; a may be nil.
func (a *providerAnswer) settled() bool { return a.usable() && !a.asked.IsZero() }

// contents returns the content of each answer; f may be nil.
func (f *Results) contents() (all []*foundObjects) {
	if f != nil {
		for _, a := range f.answers {
			if a.content != nil {
				all = append(all, a.content)
			}
		}
	}
	return all
}

// servers returns the servers of a service. known is false if the provider has changed the service itself, and its servers have to wait for
// that change. a may be nil.
func (a *providerAnswer) servers(p plan.ProvidedService) (endpoints []upstream.Endpoint, known bool) {
	if a == nil || a.content == nil {
		return nil, true
	}
	return a.content.servers(p)
}

// Servers returns the servers of a service that were found last.
func (p *Manager) Servers(of plan.ProvidedService) []upstream.Endpoint {
	endpoints, _ := p.found.Load().of(of.Provider).servers(of)
	return endpoints
}

// answered notes an answer or failure of a provider. After a failure, the last answer stays, unless this one has objects nevertheless. It may
// be called on any goroutine.
func (p *Manager) answered(plan providerPlan, items []provider.Item, refused []provider.Refusal, err error) (last, now *providerAnswer) {
	p.answering.Lock()
	defer p.answering.Unlock()
	f := p.found.Load()
	last, now = f.of(plan.name), &providerAnswer{provider: plan.name}
	if last != nil {
		*now = *last
	}
	now.endpoint, now.settings, now.exact = plan.endpoint, plan.settingsSum(), plan.exact
	now.asked, now.err = time.Now(), err
	if err != nil {
		now.failed++
	} else {
		now.ok++
		now.answered = now.asked
	}
	if err == nil || items != nil {
		now.content, now.expired = newFoundObjects(plan.name, items, refused, now.content), false
	} else if now.withheld != nil && addressesHold(now.answered, now.asked) {
		now.content = now.withheld
	}
	now.withheld = nil
	p.replace(last, now)
	return last, now
}

// replace puts an answer in the place of another one, which may be nil. The caller holds answering.
func (p *Manager) replace(last, now *providerAnswer) {
	f, next := p.found.Load(), new(Results)
	if f != nil {
		*next = *f
		next.answers = slices.Clone(f.answers)
	}
	if i := slices.Index(next.answers, last); i >= 0 {
		next.answers[i] = now
	} else {
		next.answers = append(next.answers, now)
	}
	if last == nil || last.content != now.content {
		next.join()
	}
	p.found.Store(next)
}

// keep forgets the answers of other providers.
func (p *Manager) keep(wanted func(*providerAnswer) bool) {
	p.answering.Lock()
	defer p.answering.Unlock()
	f := p.found.Load()
	if f == nil || !slices.ContainsFunc(f.answers, func(a *providerAnswer) bool { return !wanted(a) }) {
		return
	}
	next := &Results{answers: slices.DeleteFunc(slices.Clone(f.answers), func(a *providerAnswer) bool { return !wanted(a) })}
	next.join()
	p.found.Store(next)
}

// join collects the objects of all answers.
func (f *Results) join() {
	f.objects = nil
	for _, a := range f.answers {
		if a.content != nil {
			f.objects = append(f.objects, a.content.objects...)
		}
	}
	slices.SortFunc(f.objects, func(a, b *config.Provided) int { return cmp.Compare(a.Path, b.Path) })
}
