package http3

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/connlist"
	"github.com/weirlb/weir/l7/exchange"
)

// Limits of a listener, and of each connection.
const (
	defaultMaxConns  = 10_000
	maxHandshakes    = 256 // in progress, before clients must prove their address by another round trip
	controlStreams   = 8
	bindInterval     = 250 * time.Millisecond
	announcedSeconds = 24 * 60 * 60
)

// Options of a Listener do not change.
type Options struct {
	Addr       netip.AddrPort       // an invalid address with a port = all IPv4 and IPv6 addresses
	Port       int                  // that clients are told; 0 = that of Addr
	EarlyData  bool                 // accept requests of clients that come back before their handshake has ended
	Entrypoint *exchange.Entrypoint // serves the requests, with its settings at the time of each connection
	Limit      Limit
	Counters   *Counters // of the entrypoint, also for the listeners before this one
	ResetKey   [32]byte  // with which clients learn that this process has forgotten their connection; the same after a restart, if possible
	Log        *slog.Logger
}

// Limit bounds the connections of an entrypoint, those over TCP included. It is called from any goroutine.
type Limit interface {
	// Admit counts a new connection. It returns false if there are too many. most is the limit of HTTP/3 connections where the entrypoint has none.
	Admit(most int) bool
	// Leave is called at the end of an admitted connection.
	Leave(client netip.Addr, why accesslog.Reason)
}

// Listener serves HTTP/3 at a port. It is an interface so that importers do not compile quic-go's generic types again.
type Listener interface {
	Stop(why GoAway, grace time.Duration)
	End()
	Done() <-chan struct{}
	Renew(changed func(serverName string) bool)
	Sync()
	List(to *connlist.First, loop int)
	Close(want *connlist.Filter, loop int) (closed int)
}

type listener struct {
	options Options
	open    atomic.Int64 // connections, those in their handshake included
	served  atomic.Int64 // connections after it
	hurried atomic.Bool  // requests must end now
	stop    context.CancelFunc
	done    chan struct{}
	grace   time.Duration // set before stop, as is why
	why     GoAway
	blocked blockedUploads
	queue   atomic.Pointer[quic.EarlyListener] // nil until the listener serves

	mutex sync.Mutex
	conns map[*conn]struct{}
}

// Listen serves HTTP/3 from the moment on when the port is free: a process that this one replaces may still have it. Until then, and after
// Stop, clients are not told of HTTP/3. If the port is free now, the listener serves when Listen returns.
//
//go:noinline
func Listen(o Options) Listener {
	ctx, cancel := context.WithCancel(context.Background())
	l := &listener{options: o, stop: cancel, done: make(chan struct{}), conns: make(map[*conn]struct{})}
	tried := make(chan struct{})
	go l.run(ctx, sync.OnceFunc(func() { close(tried) }))
	<-tried
	return l
}

// Stop tells the clients to connect elsewhere, lets their requests end for up to grace, and frees the port. It does not wait for that; Done
// does. It must be called once.
func (l *listener) Stop(why GoAway, grace time.Duration) {
	l.why, l.grace = why, grace
	l.options.Entrypoint.AnnounceHTTP3("")
	l.stop()
}

// End ends the requests that go on after Stop.
func (l *listener) End() { l.hurried.Store(true) }

// Done is closed when the port is free.
func (l *listener) Done() <-chan struct{} { return l.done }

// run calls tried once it serves, or has to wait for the port.
func (l *listener) run(ctx context.Context, tried func()) {
	defer tried()
	defer close(l.done)
	socket := l.bind(ctx, tried)
	if socket == nil {
		return
	}
	defer socket.Close()
	resets, tokens := quic.StatelessResetKey(l.options.ResetKey), quic.TokenGeneratorKey(sha256.Sum256(l.options.ResetKey[:]))
	tr := &quic.Transport{
		Conn: socket, ConnectionIDLength: 8, StatelessResetKey: &resets, TokenGeneratorKey: &tokens, ConnContext: l.begin,
		VerifySourceAddress: func(net.Addr) bool { return l.open.Load()-l.served.Load() > maxHandshakes },
	}
	defer tr.Close()
	ln, err := tr.ListenEarly(&tls.Config{GetConfigForClient: l.tlsFor, MinVersion: tls.VersionTLS13}, &quic.Config{GetConfigForClient: l.configFor})
	if err != nil {
		l.options.Log.Error("cannot serve HTTP/3", "entrypoint", l.options.Entrypoint.Name(), "error", err)
		return
	}
	port := l.options.Port
	if port == 0 {
		port = int(addrPort(socket.LocalAddr()).Port())
	}
	l.options.Entrypoint.AnnounceHTTP3(fmt.Sprintf(`h3=":%d"; ma=%d`, port, announcedSeconds))
	l.queue.Store(ln)
	tried()
	go l.shed(ctx)
	for l.accept(ctx) {
	}
	l.options.Entrypoint.AnnounceHTTP3("")
	_ = ln.Close()
	l.drain()
}

// accept starts to serve the next connection. It returns false if ctx ends first, or if the listener does not serve.
func (l *listener) accept(ctx context.Context) bool {
	queue := l.queue.Load()
	if queue == nil {
		return false
	}
	conn, err := queue.Accept(ctx)
	if err != nil {
		return false
	}
	go l.serve(conn)
	return true
}

// bind waits for the port, and calls failed after each failed attempt. It returns nil after Stop.
func (l *listener) bind(ctx context.Context, failed func()) *net.UDPConn {
	// Otherwise the library prints a line if the kernel's buffers are small, which weir has checked itself.
	_ = os.Setenv("QUIC_GO_DISABLE_RECEIVE_BUFFER_WARNING", "true")
	addr := net.UDPAddr{Port: int(l.options.Addr.Port())}
	if ip := l.options.Addr.Addr(); ip.IsValid() {
		addr.IP, addr.Zone = ip.AsSlice(), ip.Zone()
	}
	for told := false; ; told = true {
		socket, err := net.ListenUDP("udp", &addr)
		if err == nil {
			return socket
		}
		if !told {
			l.options.Log.Info("HTTP/3 waits for its port; clients use HTTP/2 until then", "entrypoint", l.options.Entrypoint.Name(), "error", err)
		}
		failed()
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(bindInterval):
		}
	}
}

func (l *listener) add(c *conn) {
	l.served.Add(1)
	l.options.Counters.opened.Add(1)
	l.mutex.Lock()
	l.conns[c] = struct{}{}
	l.mutex.Unlock()
}

func (l *listener) remove(c *conn) {
	l.mutex.Lock()
	c.countTraffic()
	delete(l.conns, c)
	l.mutex.Unlock()
	l.options.Counters.ended.Add(1)
	l.served.Add(-1)
}

// each calls do for every connection.
func (l *listener) each(do func(*conn)) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for c := range l.conns {
		do(c)
	}
}

// drain ends the connections after their requests, or after the grace period.
func (l *listener) drain() {
	const poll = 20 * time.Millisecond
	l.each(func(c *conn) { c.retire(l.why) })
	for began := time.Now(); l.served.Load() > 0; time.Sleep(poll) {
		if l.hurried.Load() || time.Since(began) >= l.grace {
			l.each(func(c *conn) { c.end(accesslog.Shutdown) })
		}
	}
}

// Renew ends connections whose clients would get other TLS settings or another certificate now, as changed says for a server name, after their
// requests. They end one after the other, so that not all clients come back at once.
func (l *listener) Renew(changed func(serverName string) bool) {
	var outdated []*conn
	l.each(func(c *conn) {
		name, was := strings.ToLower(c.quic.ConnectionState().TLS.ServerName), handshakeOf(c.quic.Context())
		now, ok := l.options.Entrypoint.HostTLS(name, was.called.Addr())
		if name == "" {
			name = was.called.Addr().WithZone("").String()
		}
		if (ok && now.Config != was.security.Config) || changed(name) {
			outdated = append(outdated, c)
		}
	})
	pace := exchange.RenewalPace(len(outdated))
	for i, c := range outdated {
		time.AfterFunc(time.Duration(i)*pace, func() { c.retire(goAwayCertificate) })
	}
}
