package topology

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/http3"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/plan"
)

// http3State holds the HTTP/3 listeners.
type http3State struct {
	topology  *Topology
	listeners map[string]http3Listener // by entrypoint
	stopped   []http3.Listener         // may still be serving their last requests
	resetKey  [32]byte                 // for stateless resets
}

// http3Listener is a listener with the settings that it was opened with.
type http3Listener struct {
	http3.Listener
	plan       plan.HTTP3
	addr       netip.AddrPort
	entrypoint *exchange.Entrypoint
	counters   *http3.Counters // carried over from the previous listener
}

// ReplacedHTTP3Grace limits how long the requests of a listener may continue when another listener needs its port.
const ReplacedHTTP3Grace = 10 * time.Second

// update opens and closes listeners after a reload. An unchanged listener keeps its connections.
func (h *http3State) update() {
	counters := make(map[string]*http3.Counters)
	for name, l := range h.listeners {
		counters[name] = l.counters
		want, ok := h.wanted(name)
		if !ok || want.plan != l.plan || want.addr != l.addr || want.entrypoint != l.entrypoint {
			h.stop(name, http3.EntrypointClosed, ReplacedHTTP3Grace)
		}
	}
	for name := range h.topology.plan.Entrypoints {
		want, ok := h.wanted(name)
		if _, open := h.listeners[name]; open || !ok {
			continue
		}
		want.counters = cmp.Or(counters[name], new(http3.Counters))
		want.Listener = http3.Listen(http3.Options{
			Addr: want.addr, Port: want.plan.AdvertisedPort, EarlyData: want.plan.EarlyData,
			Entrypoint: want.entrypoint, Limit: h.topology.entrypoints[name].live.QUICConns(),
			Counters: want.counters, ResetKey: h.resetKey, Log: h.topology.log,
		})
		h.listeners[name] = want
	}
}

// wanted returns the HTTP/3 settings of an entrypoint in the active plan. ok is false if it does not serve HTTP/3.
func (h *http3State) wanted(name string) (l http3Listener, ok bool) {
	t := h.topology
	p, e, http := t.plan.Entrypoints[name].HTTP3, t.entrypoints[name], t.http.entrypoints[name]
	if p == nil || e == nil || http == nil || len(e.addrs) == 0 {
		return l, false
	}
	return http3Listener{plan: *p, addr: e.addrs[0], entrypoint: http}, true
}

// stop stops an entrypoint's listener, if any. Requests in flight have the grace period to finish.
func (h *http3State) stop(name string, why http3.GoAway, grace time.Duration) {
	if l, ok := h.listeners[name]; ok {
		delete(h.listeners, name)
		l.Stop(why, grace)
		h.stopped = slices.DeleteFunc(h.stopped, func(l http3.Listener) bool {
			select {
			case <-l.Done():
				return true
			default:
				return false
			}
		})
		h.stopped = append(h.stopped, l.Listener)
	}
}

// close ends all listeners and their requests.
func (h *http3State) close() {
	for name := range h.listeners {
		h.stop(name, http3.Shutdown, 0)
	}
	for _, l := range h.stopped {
		l.End()
	}
	for _, l := range h.stopped {
		<-l.Done()
	}
	h.stopped = nil
}

// HTTP3View is the HTTP/3 part of a view.
type HTTP3View struct {
	Listeners []http3.Listener           // includes stopped listeners with requests in flight
	Counters  map[string]*http3.Counters // by entrypoint
}

func (h *http3State) view() HTTP3View {
	v := HTTP3View{slices.Clone(h.stopped), make(map[string]*http3.Counters)}
	for name, l := range h.listeners {
		v.Listeners, v.Counters[name] = append(v.Listeners, l.Listener), l.counters
	}
	return v
}
