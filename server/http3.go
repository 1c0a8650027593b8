package server

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/http3"
	"github.com/weirlb/weir/internal/telemetry/connlist"
	"github.com/weirlb/weir/l7/exchange"
)

// http3Plan says how an entrypoint serves HTTP/3.
type http3Plan struct {
	advertisedPort int // 0 = that of the entrypoint
	earlyData      bool
}

func http3PlanOf(e *config.EntryPoint) *http3Plan {
	if e.HTTP3 == nil {
		return nil
	}
	return &http3Plan{e.HTTP3.AdvertisedPort, e.HTTP3.EarlyData}
}

// http3Listeners serve HTTP/3, by entrypoint.
type http3Listeners map[string]http3Listener

// http3Listener is one of them with what it was made of.
type http3Listener struct {
	*http3.Listener
	plan     http3Plan
	addr     netip.AddrPort
	at       *exchange.Entrypoint
	counters *http3.Counters // those of the listener before, if there was one
}

// replacedHTTP3Grace is how long the requests of a listener may last when another one needs its port, at most.
const replacedHTTP3Grace = 10 * time.Second

// updateHTTP3 opens and closes listeners after a reload. One that did not change keeps its connections.
func (t *topology) updateHTTP3() {
	counters := make(map[string]*http3.Counters)
	for name, l := range t.http3 {
		counters[name] = l.counters
		if want, ok := t.wantedHTTP3(name); !ok || want.plan != l.plan || want.addr != l.addr || want.at != l.at {
			t.stopHTTP3(name, http3.EntrypointClosed, replacedHTTP3Grace)
		}
	}
	for name := range t.plan.entrypoints {
		want, ok := t.wantedHTTP3(name)
		if _, open := t.http3[name]; open || !ok {
			continue
		}
		if want.counters = counters[name]; want.counters == nil {
			want.counters = new(http3.Counters)
		}
		want.Listener = http3.Listen(http3.Options{
			Addr: want.addr, Port: want.plan.advertisedPort, EarlyData: want.plan.earlyData, Entrypoint: want.at, Limit: t.entrypoints[name].live.QUICConns(),
			Counters: want.counters, ResetKey: t.resetKey, Log: t.log,
		})
		t.http3[name] = want
	}
}

// wantedHTTP3 returns how the plan in force wants HTTP/3 to be served at an entrypoint. ok is false if it does not.
func (t *topology) wantedHTTP3(name string) (l http3Listener, ok bool) {
	p, e, at := t.plan.entrypoints[name].http3, t.entrypoints[name], t.http.entrypoints[name]
	if p == nil || e == nil || at == nil || len(e.addrs) == 0 {
		return l, false
	}
	return http3Listener{plan: *p, addr: e.addrs[0], at: at}, true
}

// stopHTTP3 stops the listener of an entrypoint, if there is one. Its requests may go on for the grace period.
func (t *topology) stopHTTP3(name string, why http3.GoAway, grace time.Duration) {
	if l, ok := t.http3[name]; ok {
		delete(t.http3, name)
		l.Stop(why, grace)
		t.stoppedHTTP3 = slices.DeleteFunc(t.stoppedHTTP3, func(l *http3.Listener) bool { return isClosed(l.Done()) })
		t.stoppedHTTP3 = append(t.stoppedHTTP3, l.Listener)
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// closeHTTP3 ends all listeners and their requests.
func (t *topology) closeHTTP3() {
	for name := range t.http3 {
		t.stopHTTP3(name, http3.Shutdown, 0)
	}
	for _, l := range t.stoppedHTTP3 {
		l.End()
	}
	for _, l := range t.stoppedHTTP3 {
		<-l.Done()
	}
	t.stoppedHTTP3 = nil
}

// http3View is the HTTP/3 part of a view.
type http3View struct {
	listeners []*http3.Listener          // those included that serve their last requests
	counters  map[string]*http3.Counters // by entrypoint
}

func (t *topology) http3View() http3View {
	v := http3View{slices.Clone(t.stoppedHTTP3), make(map[string]*http3.Counters)}
	for name, l := range t.http3 {
		v.listeners, v.counters[name] = append(v.listeners, l.Listener), l.counters
	}
	return v
}

// syncCounters updates the byte counters of open connections.
func (v *view) syncCounters() {
	v.engine.Sync()
	for _, l := range v.http3.listeners {
		l.Sync()
	}
}

// http3Loop is the number in the IDs of HTTP/3 connections. Event loops have the numbers below, and the connections of the kernel the one before.
func (v *view) http3Loop() int { return v.engine.Loops() + 1 }

// http3Conns returns the first open connections that match.
func (v *view) http3Conns(want *connlist.Filter, order connlist.Order, limit int) *connlist.First {
	first := connlist.NewFirst(want, order, limit)
	for _, l := range v.http3.listeners {
		l.List(first, v.http3Loop())
	}
	return first
}

// closeHTTP3Conns ends the open connections that match, and returns their number.
func (v *view) closeHTTP3Conns(want *connlist.Filter) (closed int) {
	for _, l := range v.http3.listeners {
		closed += l.Close(want, v.http3Loop())
	}
	return closed
}

// http3Stats returns the counters of an entrypoint, nil if it has no HTTP/3.
func (v *view) http3Stats(entrypoint string) *admin.HTTP3Stats {
	n := v.http3.counters[entrypoint]
	if n == nil {
		return nil
	}
	s := n.Stats()
	out := &admin.HTTP3Stats{
		Connections: uint64(s.Connections), Active: s.Active, Streams: uint64(s.Requests), ActiveStreams: s.ActiveRequests,
		FailedHandshakes: uint64(s.FailedHandshakes), BytesIn: uint64(s.BytesIn), BytesOut: uint64(s.BytesOut),
		PacketsSent: uint64(s.PacketsSent), PacketsLost: uint64(s.PacketsLost), GoAways: make(map[string]uint64, len(s.GoAways)),
	}
	for why, n := range s.GoAways {
		out.GoAways[string(why)] = uint64(n)
	}
	return out
}
