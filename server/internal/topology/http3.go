package topology

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/http3"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/plan"
)

// http3State holds the HTTP/3 listeners.
type http3State struct {
	topology     *Topology
	listeners    map[string]http3Listener // by entrypoint
	stoppedHTTP3 []*http3.Listener        // may still be serving their last requests
	resetKey     [32]byte                 // for stateless resets
}

// http3Listener is one of them with what it was made of.
type http3Listener struct {
	*http3.Listener
	plan     plan.HTTP3
	addr     netip.AddrPort
	at       *exchange.Entrypoint
	counters *http3.Counters // those of the listener before, if there was one
}

// ReplacedHTTP3Grace is how long the requests of a listener may last when another one needs its port, at most.
const ReplacedHTTP3Grace = 10 * time.Second

// updateHTTP3 opens and closes listeners after a reload. One that did not change keeps its connections.
func (h *http3State) updateHTTP3() {
	counters := make(map[string]*http3.Counters)
	for name, l := range h.listeners {
		counters[name] = l.counters
		if want, ok := h.wantedHTTP3(name); !ok || want.plan != l.plan || want.addr != l.addr || want.at != l.at {
			h.stopHTTP3(name, http3.EntrypointClosed, ReplacedHTTP3Grace)
		}
	}
	for name := range h.topology.plan.Entrypoints {
		want, ok := h.wantedHTTP3(name)
		if _, open := h.listeners[name]; open || !ok {
			continue
		}
		if want.counters = counters[name]; want.counters == nil {
			want.counters = new(http3.Counters)
		}
		want.Listener = http3.Listen(http3.Options{
			Addr: want.addr, Port: want.plan.AdvertisedPort, EarlyData: want.plan.EarlyData, Entrypoint: want.at, Limit: h.topology.entrypoints[name].live.QUICConns(),
			Counters: want.counters, ResetKey: h.resetKey, Log: h.topology.log,
		})
		h.listeners[name] = want
	}
}

// wantedHTTP3 returns how the plan in force wants HTTP/3 to be served at an entrypoint. ok is false if it does not.
func (h *http3State) wantedHTTP3(name string) (l http3Listener, ok bool) {
	p, e, at := h.topology.plan.Entrypoints[name].HTTP3, h.topology.entrypoints[name], h.topology.http.entrypoints[name]
	if p == nil || e == nil || at == nil || len(e.addrs) == 0 {
		return l, false
	}
	return http3Listener{plan: *p, addr: e.addrs[0], at: at}, true
}

// stopHTTP3 stops the listener of an entrypoint, if there is one. Its requests may go on for the grace period.
func (h *http3State) stopHTTP3(name string, why http3.GoAway, grace time.Duration) {
	if l, ok := h.listeners[name]; ok {
		delete(h.listeners, name)
		l.Stop(why, grace)
		h.stoppedHTTP3 = slices.DeleteFunc(h.stoppedHTTP3, func(l *http3.Listener) bool { return isClosed(l.Done()) })
		h.stoppedHTTP3 = append(h.stoppedHTTP3, l.Listener)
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
func (h *http3State) closeHTTP3() {
	for name := range h.listeners {
		h.stopHTTP3(name, http3.Shutdown, 0)
	}
	for _, l := range h.stoppedHTTP3 {
		l.End()
	}
	for _, l := range h.stoppedHTTP3 {
		<-l.Done()
	}
	h.stoppedHTTP3 = nil
}

// HTTP3View is the HTTP/3 part of a view.
type HTTP3View struct {
	Listeners []*http3.Listener          // those included that serve their last requests
	Counters  map[string]*http3.Counters // by entrypoint
}

func (h *http3State) http3View() HTTP3View {
	v := HTTP3View{slices.Clone(h.stoppedHTTP3), make(map[string]*http3.Counters)}
	for name, l := range h.listeners {
		v.Listeners, v.Counters[name] = append(v.Listeners, l.Listener), l.counters
	}
	return v
}
