package topology

import (
	"cmp"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/http3"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/plan"
)

// http3State holds the HTTP/3 listeners.
type http3State struct {
	log       *slog.Logger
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
	tcp        *l4.Entrypoint  // limits the connections
	counters   *http3.Counters // carried over from the previous listener
}

// ReplacedHTTP3Grace limits how long the requests of a listener may continue when another listener needs its port.
const ReplacedHTTP3Grace = 10 * time.Second

// update opens and closes listeners after a reload. An unchanged listener keeps its connections.
func (h *http3State) update(wanted map[string]http3Listener) {
	counters := make(map[string]*http3.Counters)
	for name, l := range h.listeners {
		counters[name] = l.counters
		want, ok := wanted[name]
		if !ok || want.plan != l.plan || want.addr != l.addr || want.entrypoint != l.entrypoint {
			h.stop(name, http3.EntrypointClosed, ReplacedHTTP3Grace)
		}
	}
	for name, want := range wanted {
		if _, open := h.listeners[name]; open {
			continue
		}
		want.counters = cmp.Or(counters[name], new(http3.Counters))
		want.Listener = http3.Listen(http3.Options{
			Addr: want.addr, Port: want.plan.AdvertisedPort, EarlyData: want.plan.EarlyData,
			Entrypoint: want.entrypoint, Limit: want.tcp.QUICConns(),
			Counters: want.counters, ResetKey: h.resetKey, Log: h.log,
		})
		h.listeners[name] = want
	}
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
