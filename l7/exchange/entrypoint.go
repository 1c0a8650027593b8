package exchange

import (
	"cmp"
	"crypto/tls"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/sni"
)

// EntrypointOptions are the options that may change while an entrypoint is open.
type EntrypointOptions struct {
	Limits      http1.Limits      // of request heads
	Underscores http1.Underscores // in names of request fields
	TargetHost  bool              // the host in the target of a request counts, not Host
	Paths       route.Normalizer
	KeepPaths   bool  // forward paths as they were sent, where that cannot bypass a router or a middleware
	MaxBody     int64 // bytes of a request body; 0 = no limit
	MaxStreams  int   // concurrent streams of an HTTP/2 connection; 0 = http2.DefaultStreams
	ResetRate   int   // requests per second that an HTTP/2 client may cancel without delay; 0 = http2.DefaultResetRate
	FrameRate   int   // control frames per second that an HTTP/2 client may send; 0 = http2.DefaultFrameRate
	MaxWindow   int   // receive window of an HTTP/2 or HTTP/3 request, at most; 0 = http2.DefaultMaxWindow

	HandshakeTimeout time.Duration // for the TLS handshake, in all
	ReadTimeout      time.Duration // for a request head, in all; and without progress of its body
	SendTimeout      time.Duration // while the client reads nothing; 0 = ReadTimeout, negative = no limit
	WriteTimeout     time.Duration // from the request's first byte to the end of the response, in all; 0 = no limit
	KeepAliveTimeout time.Duration // between requests
	IdleTimeout      time.Duration // without a byte either way while the backend is waited for; 0 = never
	// for the response's head, where the Transport has no timeout; 0 = IdleTimeout alone. Not for gRPC
	AnswerTimeout     time.Duration
	KeepAliveRequests int           // on one connection; 0 = no limit
	KeepAliveTime     time.Duration // of one connection, which ends with a request; 0 = no limit
	MaxAge            time.Duration // of one connection, whether it is used or not; 0 = no limit

	Trusted []netip.Prefix // peers whose X-Forwarded-* and Forwarded fields are trusted

	KeepForwardedFor bool // do not append the peer to X-Forwarded-For
	NoForwarded      bool // add neither X-Real-Ip nor X-Forwarded-* headers
	RawPaths         bool // match and forward paths as they were sent

	ReadHeaderTimeout time.Duration // replaces ReadTimeout for a request head, unless it is 0

	Observability Observability  // for requests whose router does not set it
	Series        *SeriesOptions // nil if requests are not counted by status, method and protocol
}

// HostTLS is how TLS is terminated for some server names.
type HostTLS struct {
	Name   string      // of the TLS options
	Config *tls.Config // the same pointer as long as the options do not change
}

// EntrypointSettings is all that decides about a request.
type EntrypointSettings struct {
	EntrypointOptions
	Table    *Table
	Security *sni.Table[*HostTLS] // by server name or address; the default is for clients without SNI; nil = no TLS

	// Elsewhere reports whether TLS connections to a host go to something else than HTTP routers; nil = none do. It is
	// called from any goroutine.
	Elsewhere func(host []byte) bool
}

// settings is EntrypointSettings prepared, swapped as one value.
type settings struct {
	EntrypointSettings
	trusted ipset.Set               // nil = no peer
	conns   downstreamconn.Settings // those that concern connections
}

// Entrypoint is the HTTP side of an entrypoint, and the handler of its plaintext connections.
type Entrypoint struct {
	server    *Server
	name      atomic.Pointer[string]
	settings  atomic.Pointer[settings] // written by the owner of the topology
	counters  *Counters
	latencies []entrypointLatency // by loop
	conns     *downstreamconn.Entrypoint
	http3     http3State
}

// NewEntrypoint returns the HTTP side of an entrypoint.
func (s *Server) NewEntrypoint(name string, set EntrypointSettings) *Entrypoint {
	f := &Entrypoint{
		server: s, counters: s.NewCounters(), latencies: make([]entrypointLatency, len(s.workers)),
	}
	f.SetName(name)
	f.conns = downstreamconn.NewEntrypoint((*connHandler)(f), len(s.workers))
	f.Set(set)
	return f
}

// Set replaces the settings, for open connections too.
func (f *Entrypoint) Set(set EntrypointSettings) {
	v := &settings{EntrypointSettings: set, conns: connSettings(&set.EntrypointOptions)}
	if len(set.Trusted) > 0 {
		v.trusted = ipset.New(set.Trusted)
	}
	f.settings.Store(v)
}

// Settings returns the current settings. It may be called from any goroutine.
func (f *Entrypoint) Settings() EntrypointSettings { return f.settings.Load().EntrypointSettings }

// ReaderTimeout returns how long a client may read nothing, with the default of SendTimeout applied. Zero means no
// limit.
func (o EntrypointOptions) ReaderTimeout() time.Duration {
	return max(cmp.Or(o.SendTimeout, o.ReadTimeout), 0)
}

// connSettings are the options that concern connections.
func connSettings(o *EntrypointOptions) downstreamconn.Settings {
	return downstreamconn.Settings{
		Limits: o.Limits, Underscores: o.Underscores, TargetHost: o.TargetHost, Backslashes: o.KeepPaths || o.RawPaths,
		MaxStreams: o.MaxStreams, ResetRate: o.ResetRate, FrameRate: o.FrameRate, MaxWindow: o.MaxWindow,
		SendTimeout: o.ReaderTimeout(), ReadTimeout: cmp.Or(o.ReadHeaderTimeout, o.ReadTimeout),
		HandshakeTimeout: o.HandshakeTimeout, KeepAliveTimeout: o.KeepAliveTimeout,
		KeepAliveRequests: o.KeepAliveRequests, KeepAliveTime: o.KeepAliveTime, MaxAge: o.MaxAge, Tick: tickOf(o),
	}
}

const (
	minTick = 20 * time.Millisecond
	maxTick = 15 * time.Second
	ticks   = 4 // checks in each timeout
)

// tickOf is the interval at which a connection checks its timeouts, so that moving bytes needs no look at the clock. A
// timeout is exceeded by at most a quarter.
func tickOf(o *EntrypointOptions) time.Duration {
	tick := maxTick
	for _, d := range [...]time.Duration{
		o.ReadTimeout, o.SendTimeout, o.WriteTimeout, o.KeepAliveTimeout, o.IdleTimeout, o.AnswerTimeout, o.MaxAge / 5,
		o.ReadHeaderTimeout,
	} {
		if d > 0 {
			tick = min(tick, d/ticks)
		}
	}
	return max(tick, minTick)
}

// Name is the entrypoint's name in the configuration.
func (f *Entrypoint) Name() string { return *f.name.Load() }

// SetName renames the entrypoint, also for its open connections.
func (f *Entrypoint) SetName(name string) { f.name.Store(&name) }

// Stats are the counters of all requests of the entrypoint. It may be called from any goroutine.
func (f *Entrypoint) Stats() Stats { return f.counters.Stats() }

// Retire closes idle connections at once, and the others after their current request. It is for an entrypoint that
// accepts no more, and must not be called on a loop.
func (f *Entrypoint) Retire() {
	f.server.each(func(w *worker) { w.clients.Retire(f.conns) })
}

// retireAtOnce is how many clients may be told to connect elsewhere in the same instant.
const retireAtOnce = 10

// RetireOver is Retire for many clients: they are told one after the other, over the returned time, which depends on
// their number and is at most limit. Idle connections of HTTP/1.1 are closed only if closeIdle is set, which can lose a
// request that is on its way.
func (f *Entrypoint) RetireOver(limit time.Duration, closeIdle bool) (took time.Duration) {
	all, total := make([][]downstreamconn.Retiring, len(f.server.workers)), 0
	f.server.each(func(w *worker) {
		i := w.Loop.ID()
		all[i] = w.clients.Retirees(f.conns)
		total += len(all[i])
	})
	if total > retireAtOnce {
		took = min(time.Duration(total)*downstreamconn.RetireStep, limit)
	}
	now := time.Now()
	f.server.each(func(w *worker) { w.clients.RetireUntil(all[w.Loop.ID()], now, now.Add(took), closeIdle) })
	return took
}

// Serve takes over a plaintext connection. It is called on the connection's loop.
func (f *Entrypoint) Serve(s *eventloop.Conn) { f.open(s, nil) }

// Records implements l4.SelfLogging: requests are logged here, so that l4 does not log their connections.
func (f *Entrypoint) Records() {}

// TLSEntrypoint handles TLS connections with one HostTLS.
type TLSEntrypoint struct {
	front    *Entrypoint
	security *HostTLS
	byCalled *sni.Table[*HostTLS] // for clients without SNI: by the address they have connected to
}

// Serve takes over a connection whose ClientHello is not answered yet.
func (f TLSEntrypoint) Serve(s *eventloop.Conn) { f.front.open(s, f.securityAt(s.Local().Addr())) }

// securityAt returns the TLS options for a client that has connected to an address.
func (f TLSEntrypoint) securityAt(called netip.Addr) *HostTLS {
	if f.byCalled != nil {
		if own, ok := f.byCalled.First([]byte(called.WithZone("").String())); ok {
			return own
		}
	}
	return f.security
}

// Records implements l4.SelfLogging.
func (f TLSEntrypoint) Records() {}

// wanted is the client's SNI, or else the address it has connected to.
func wanted(serverName string, s *eventloop.Conn) string {
	if serverName != "" {
		return serverName
	}
	return s.Local().Addr().WithZone("").String()
}

// HandlerFor returns the handler of TLS connections with a server name; ok is false if no router is for that name.
func (f *Entrypoint) HandlerFor(serverName []byte) (h TLSEntrypoint, ok bool) {
	set := f.settings.Load()
	if set.Security == nil || !set.Table.HasTLSHost(serverName) {
		return h, false
	}
	if len(serverName) == 0 {
		return f.Unnamed()
	}
	security, ok := set.Security.First(serverName)
	return TLSEntrypoint{front: f, security: security}, ok
}

// Unnamed returns the handler of TLS connections without SNI. They are routed by Host; requests for a host with other
// TLS options get 421.
func (f *Entrypoint) Unnamed() (h TLSEntrypoint, ok bool) {
	set := f.settings.Load()
	if set.Security == nil {
		return h, false
	}
	security, ok := set.Security.First(nil)
	return TLSEntrypoint{f, security, set.Security}, ok
}

func (f *Entrypoint) open(s *eventloop.Conn, security *HostTLS) {
	config, options := (*tls.Config)(nil), ""
	if security != nil {
		config, options = security.Config, security.Name
	}
	f.server.workers[s.Loop().ID()].clients.Open(f.conns, s, config, options)
}

// misdirects reports whether a client has sent a request for a host on its connection to another one, because the
// certificate has both names, although a connection to that host would have gone elsewhere.
func (v *settings) misdirects(host []byte, serverName string) bool {
	return v.Elsewhere != nil && serverName != "" && serverName != string(host) && v.Elsewhere(host)
}

// secures reports whether a connection with the TLS options of that name may carry a request for a host to a router. A
// host with TLS options of its own, or a router that demands some such as client certificates, needs a connection that
// has met them. A reload that changes options under their name leaves open connections alone, unless a router demands
// them.
func (v *settings) secures(host []byte, r *Router, config *tls.Config, options string) bool {
	if r.Demands != nil && r.Demands != config {
		return false
	}
	if v.Security == nil {
		return true
	}
	other, ok := v.Security.First(host)
	return !ok || other.Name == options
}

// Renew closes connections whose clients would get another certificate now, as changed says for a server name, or other
// TLS options. It is called after those have changed, and not on a loop; changed is called on loops. The connections
// close one after the other, and no request is lost.
func (f *Entrypoint) Renew(changed func(serverName string) bool) {
	f.conns.StartRenewal()
	f.server.each(func(w *worker) {
		w.clients.Renew(f.conns, func(c *downstreamconn.Info, s *eventloop.Conn) bool {
			return c.TLS != nil && f.outdated(c.TLS.Config, wanted(c.TLS.ServerName, s), changed)
		})
	})
}

// outdated reports whether the client would get other TLS options now.
func (f *Entrypoint) outdated(config *tls.Config, name string, changed func(serverName string) bool) bool {
	set := f.settings.Load()
	if config == nil || set.Security == nil { // plaintext, or nothing has changed
		return false
	}
	now, ok := set.Security.First([]byte(name))
	return (ok && now.Config != config) || changed(name)
}

// SessionStats are an entrypoint's counters of HTTP/2 connections.
type SessionStats struct {
	Begun, Active          int64
	Streams, ActiveStreams int64            // requests
	Endings                map[string]int64 // streams without a complete response, by reason
	GoAways                map[string]int64 // connections closed by weir, by reason
}

// SessionStats returns the counters of HTTP/2. It may be called from any goroutine.
func (f *Entrypoint) SessionStats() SessionStats { return SessionStats(f.conns.H2Stats()) }

// trusts reports whether the forwarded headers of a peer are trusted.
func (s *settings) trusts(peer netip.Addr) bool {
	return s.trusted != nil && s.trusted.Contains(peer.Unmap())
}
