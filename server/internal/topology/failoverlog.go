package topology

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// failoverLog reports when the primary or the active server of a pool changes.
type failoverLog struct {
	loop   *control.Loop
	last   *upstream.Backend // nil until the pool has had a primary
	lostAt time.Time         // since when the pool has had none, or zero
	cause  string            // what the last primary did when the pool lost it; may be empty
	queued int64             // the clients that waited before the pool's latest update

	unserved   func() unserved // reads the counters of the pool's service
	beforeLoss unserved        // the counters when the pool lost its primary
	outage     string          // the impact of the outage, if the latest update has brought the same primary back

	history atomic.Pointer[PrimaryHistory]
	record  atomic.Pointer[health.PrimaryRecord] // its time outlasts restarts, and is the same on all nodes
}

// unserved counts the TCP connections that have got no server.
type unserved struct{ timedOut, refused int64 }

func (t *Topology) unservedOf(p *Pool) unserved {
	service := t.View().Services[p.service]
	if service == nil {
		return unserved{}
	}
	ended := service.Stats().Ended
	return unserved{ended[accesslog.QueueTimeout], ended[accesslog.NoBackend] + ended[accesslog.QueueFull]}
}

// PrimaryHistory is the past of a pool's primary or active server.
type PrimaryHistory struct {
	Addr     netip.AddrPort `json:"address"`
	Since    time.Time      `json:"since"`
	Changes  int64          `json:"changes"`
	Previous string         `json:"previous"` // see ShowServer
}

// read is safe on any goroutine.
func (f *failoverLog) read() PrimaryHistory {
	h := valueOf(f.history.Load())
	if r := f.record.Load(); r != nil && r.Addr == h.Addr && r.Since != 0 {
		h.Since = time.UnixMilli(r.Since)
	}
	return h
}

// inherit continues the history of the previous process, which may have missed the latest change.
func (f *failoverLog) inherit(h PrimaryHistory) {
	if own := f.read(); own.Addr.IsValid() && own.Addr != h.Addr {
		own.Changes += h.Changes
		h = own
	}
	f.history.Store(&h)
}

func (f *failoverLog) addToHistory(next *upstream.Backend, now time.Time) {
	h := f.read()
	if h.Addr == next.Addr() {
		return
	}
	if h.Addr.IsValid() {
		h.Changes++
		h.Previous = upstream.Show(h.Addr)
	}
	if f.last != nil {
		h.Previous = ShowServer(f.last.Endpoint())
	}
	f.history.Store(&PrimaryHistory{next.Addr(), now, h.Changes, h.Previous})
}

// changeAddress continues with another address of the same primary.
func (f *failoverLog) changeAddress(next *upstream.Backend) {
	if h := f.read(); h.Addr != next.Addr() {
		h.Addr = next.Addr()
		f.history.Store(&h)
	}
	f.last = next
}

// observe is called whenever the pool's primary may have changed.
func (f *failoverLog) observe(p *Pool, now time.Time) {
	title, current := primariesOf(p)
	f.outage = ""
	switch {
	case title == "":
		f.last = nil
	case len(current) == 1:
		if f.last != nil && p.leadsToPrimary(current[0]) && p.peers.IsPrimary(f.last.Addr()) {
			f.changeAddress(current[0].live)
		}
		f.addToHistory(current[0].live, now)
		gap := now.Sub(cmp.Or(f.lostAt, now)).Round(time.Millisecond)
		if f.last != nil && f.last.Addr() != current[0].live.Addr() {
			f.cause = cmp.Or(f.cause, lossOf(p.find(f.last.Addr())))
			f.report(title, current[0], gap)
		} else if f.last != nil && !f.lostAt.IsZero() {
			f.outage = fmt.Sprintf("no %s for %v%s", title, gap, f.describeClients())
		}
		f.last, f.lostAt, f.cause = current[0].live, time.Time{}, ""
	case len(current) == 0 && f.last != nil && f.lostAt.IsZero():
		f.lostAt = control.Earlier(now, f.last.SuspendedAt())
		f.cause, f.beforeLoss = lossOf(p.find(f.last.Addr())), f.unserved()
	}
}

func (f *failoverLog) report(title string, next *Backend, waited time.Duration) {
	from, to := upstream.Show(f.last.Addr()), upstream.Show(next.live.Addr())
	f.loop.Log.Warn(title+" changed", "service", next.service.Name, "from", from, "to", to, "waited", waited)
	text := fmt.Sprintf("%s changed from %s to %s", title, ShowServer(f.last.Endpoint()), ShowServer(next.live.Endpoint()))
	if f.cause != "" {
		text += ": the former " + f.cause
	}
	e := backendEvent("primary-changed", next, text)
	e.Impact = fmt.Sprintf("%v without one%s", waited, f.describeClients())
	f.loop.Events.Warning(e)
}

// describeClients lists the clients that an ending outage has affected. Each figure follows a comma.
func (f *failoverLog) describeClients() (text string) {
	add := func(n int64, what string) {
		if n > 0 {
			text += ", " + counted(n, "client") + " " + what
		}
	}
	add(f.queued, "waited")
	if !f.lostAt.IsZero() {
		now := f.unserved()
		add(now.timedOut-f.beforeLoss.timedOut, "timed out")
		add(now.refused-f.beforeLoss.refused, "refused")
	}
	return text
}

// impactOfReturn returns the impact of the outage that a backend has just ended, or "".
func (f *failoverLog) impactOfReturn(b *Backend) string {
	if f.last != b.live {
		return ""
	}
	return f.outage
}

// primariesOf returns the servers that act as a pool's primary, each by one address, and what to call them. title is
// empty if the pool balances between its servers.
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
		if b.live.Health() != upstream.Up {
			continue
		}
		switch i := slices.IndexFunc(servers, p.leadsToPrimary); {
		case i < 0 || !p.leadsToPrimary(b):
			servers = append(servers, b)
		case b.live.Addr() == p.peers.PrimaryAddr():
			servers[i] = b
		}
	}
	return "primary", servers
}
