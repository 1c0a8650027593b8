package admin

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/localsocket"
)

// Options configures a Server. Weir is required. For a function that is nil, the response has status 501.
type Options struct {
	Weir  StateSource
	Log   *slog.Logger // nil = no logging
	Pprof bool         // serve /debug/pprof/

	// Config returns the effective configuration as JSON. It may block.
	Config func(context.Context) ([]byte, error)
	// ConfigView replaces Config if it is set. It lets a request for one object avoid reading the rest.
	ConfigView func() (ConfigView, error)
	// Certificates returns the certificates for clients, sorted by expiry.
	Certificates func() []Certificate
	// RenewCertificates starts renewals and returns the current certificates. It fails with the same errors as
	// Commands.
	RenewCertificates func(context.Context, RenewCertificates) ([]Certificate, error)
	// Explain returns the routes that a request would take. An error says what is wrong with the question.
	Explain func(Question) ([]Explanation, error)
	// ExplainAddress explains the virtual IPs and servers with an address or a name, or the servers of a service.
	ExplainAddress func(name string) []ExplainedAddress
	// Reload reloads the configuration and returns when it is in effect, or an error. It may block.
	Reload func(context.Context) error
	// ReloadBy replaces Reload if it is set.
	ReloadBy func(context.Context, ReloadOptions) error
	// SetLogLevel sets the log level: debug, info, warn or error.
	SetLogLevel func(level string) error
	// SetLogLevelFor is like SetLogLevel, but restores the configured level after a time.
	SetLogLevelFor func(level string, d time.Duration) error

	// Upgrade replaces this process by a new one.
	Upgrade UpgradeFunc
	// ConfirmSources removes the servers that the latest discovery results omit, and returns their number.
	ConfirmSources func(ConfirmSources) (int, error)

	// HAProxyStats serves the routed requests for haproxyStats, after their authorization.
	HAProxyStats http.HandlerFunc

	Commands       // overrides and cluster keys
	Configurations // history, apply and rollback
	Holds
	Addresses

	Access  Access           // who may use the endpoint; SetAccess replaces it
	Metrics MetricsSelection // SetMetrics replaces it
	Live                     // current and recent activity
}

// Timeouts and limits of the admin endpoint. writeTimeout is long enough for a CPU profile of 30 seconds.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 10 * time.Second
	writeTimeout      = 60 * time.Second
	idleTimeout       = 60 * time.Second
	maxHeaderBytes    = 16 << 10
	maxBodyBytes      = 4 << 10
)

// Server is the admin endpoint.
type Server struct {
	o        Options
	http     *http.Server
	metrics  http.Handler
	routed   http.Handler // for ServeRouted
	access   atomic.Pointer[access]
	failures failures
	dumps    gate // for the configuration and Traefik's lists
	lists    gate // for the other lists, which need not wait for dumps

	localName string                           // of the local socket
	selection atomic.Pointer[MetricsSelection] // of metrics

	mu       sync.Mutex
	listener net.Listener // set by Serve
	released bool
}

// New returns a server. Call Serve to start it.
func New(o Options) *Server {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &Server{o: o, dumps: make(gate, gateWidth), lists: make(gate, gateWidth), localName: localsocket.NewName()}
	s.metrics = newMetricsHandler(s.snapshot, func(err error) { o.Log.Warn("cannot write metrics", "error", err) })
	s.SetMetrics(o.Metrics)
	s.SetAccess(o.Access)
	s.routed = s.handler(s.identifyRouted)
	s.http = &http.Server{
		Handler:           s.Handler(),
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		Protocols:         &http.Protocols{},
		ConnContext:       withPeer,
		ErrorLog:          slog.NewLogLogger(o.Log.Handler(), slog.LevelDebug),
	}
	s.http.Protocols.SetHTTP1(true)
	return s
}

// Serve handles requests until the listener fails. It returns http.ErrServerClosed after Release, Shutdown or Close.
func (s *Server) Serve(ln net.Listener) error {
	s.mu.Lock()
	released := s.released
	s.listener = ln
	s.mu.Unlock()
	if released {
		_ = ln.Close()
		return http.ErrServerClosed
	}
	if isMarked() {
		defer s.serveLocal()()
	}
	err := s.http.Serve(&tlsListener{ln, s.access.Load})
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.released {
		return http.ErrServerClosed
	}
	return err
}

// Release closes the listener, so that another process can use the address. Current requests are completed, and
// connections close after them.
func (s *Server) Release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.released = true
	if s.listener != nil {
		_ = s.listener.Close()
	}
	s.http.SetKeepAlivesEnabled(false)
}

// Shutdown closes the listener and waits until current requests are complete or ctx ends.
func (s *Server) Shutdown(ctx context.Context) error { return s.http.Shutdown(ctx) }

// Close closes the listener and all connections immediately.
func (s *Server) Close() error { return s.http.Close() }

// Handler returns the handler for all paths, with the checks for users, cross-origin requests and host names.
func (s *Server) Handler() http.Handler { return s.handler(s.identify) }

func (s *Server) handler(identify identifier) http.Handler {
	routes := s.routes()
	if s.o.Pprof {
		routes = append(routes, profileRoutes...)
	}
	m := newRouter(routes)
	crossOrigin := http.NewCrossOriginProtection()
	crossOrigin.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		replyError(w, http.StatusForbidden, "cross-origin request refused")
	}))
	authorized := m.authorize(crossOrigin.Handler(m.trackActivity(hidePaths(m))))
	return guard(s.contain(m.authenticate(identify, s.audit(m.ServeMux, authorized))))
}

// guard checks every request: it rejects CONNECT and, on loopback, host names other than localhost. It also disables
// caching.
func guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Cache-Control", "no-store")
		h.Set("X-Content-Type-Options", "nosniff")
		if r.Method == http.MethodConnect {
			h.Set("Connection", "close")
			replyError(w, http.StatusMethodNotAllowed, "CONNECT is not served")
			return
		}
		local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
		if isLoopback(local) && !isLocalName(r.Host) {
			replyError(w, http.StatusMisdirectedRequest, "invalid Host: use localhost or an IP address")
			return
		}
		limit := int64(maxBodyBytes)
		if r.URL.Path == applyPath {
			limit = maxApplyBytes
		}
		r.Body = http.MaxBytesReader(w, r.Body, limit)
		next.ServeHTTP(w, r)
	})
}

func isLoopback(a net.Addr) bool {
	tcp, ok := a.(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}

// isLocalName reports whether a Host header has localhost or an IP address, which DNS rebinding cannot use.
func isLocalName(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.Trim(strings.ToLower(host), "[]")
	if host == "" || host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return true
	}
	_, err := netip.ParseAddr(host)
	return err == nil
}
