package topology

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// failoverLog reports when the primary or the active server of a pool changes.
type failoverLog struct {
	loop   *control.Loop
	last   *upstream.Backend // nil until the pool has had a primary
	lostAt time.Time         // since when the pool has had none, or zero
}

// observe is called whenever the pool's primary may have changed.
func (f *failoverLog) observe(p *Pool, now time.Time) {
	title, current := primariesOf(p)
	switch {
	case title == "":
		f.last = nil
	case len(current) == 1:
		if f.last != nil && f.last.Addr() != current[0].live.Addr() {
			f.report(title, current[0], now.Sub(cmp.Or(f.lostAt, now)).Round(time.Millisecond))
		}
		f.last, f.lostAt = current[0].live, time.Time{}
	case len(current) == 0 && f.last != nil && f.lostAt.IsZero():
		f.lostAt = control.Earlier(now, f.last.SuspendedAt())
	}
}

func (f *failoverLog) report(title string, next *Backend, waited time.Duration) {
	from, to := upstream.Show(f.last.Addr()), upstream.Show(next.live.Addr())
	f.loop.Log.Warn(title+" changed", "service", next.service.Name, "from", from, "to", to, "waited", waited)
	text := fmt.Sprintf("%s changed from %s to %s; clients waited up to %v", title, from, to, waited)
	f.loop.Events.Warning(backendEvent("primary-changed", next, text))
}

// primariesOf returns the servers that act as a pool's primary, and what to call them. title is empty if the pool
// balances between its servers.
func primariesOf(p *Pool) (title string, servers []*Backend) {
	if o := p.Options(); o.ActiveStandby {
		i := slices.IndexFunc(p.backends, func(b *Backend) bool { return b.live == o.Active })
		if i >= 0 && !o.Switching && o.Active.Health() != upstream.Down && !o.Active.Status().Ejected() {
			servers = p.backends[i : i+1]
		}
		return "active server", servers
	}
	if !p.wantsPrimary || p.peers.MultiWriter() {
		return "", nil
	}
	for _, b := range p.backends {
		if b.live.Health() == upstream.Up {
			servers = append(servers, b)
		}
	}
	return "primary", servers
}
