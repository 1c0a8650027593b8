package weirtest

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Behaviour is how a backend handles a connection. It runs on a goroutine for each connection, which is closed when it
// returns or when the test ends.
type Behaviour func(conn net.Conn)

// Backend is a TCP server in the test process. Its methods are safe from any goroutine.
type Backend struct {
	Addr string // host:port; Refuse and Accept do not change it

	t        testing.TB
	listen   func(addr string) (net.Listener, error)
	accepted atomic.Int64
	wg       sync.WaitGroup

	mu       sync.Mutex
	behave   Behaviour
	listener net.Listener // nil after Refuse
	conns    map[net.Conn]struct{}
	stopped  bool
	encrypt  *tls.Config // nil: no TLS
}

// Serve starts a backend that handles every connection with b.
func Serve(t testing.TB, b Behaviour) *Backend {
	t.Helper()
	return ServeAt(t, FreeAddr(t), b) // the port stays reserved after Refuse
}

// ServeAt is Serve on the given address, such as one from FreeAddr or [::1]:0. Port 0 selects a FreePort.
func ServeAt(t testing.TB, addr string, b Behaviour) *Backend {
	t.Helper()
	if host, ok := strings.CutSuffix(addr, ":0"); ok {
		addr = fmt.Sprint(host, ":", FreePort(t))
	}
	on := func(addr string) (l net.Listener, err error) {
		here(t, func() { l, err = listen(addr) })
		return l, err
	}
	return serve(t, on, addr, nil, b)
}

// Serve starts a backend on a host; port 0 selects a free port.
func (h *Host) Serve(port int, b Behaviour) *Backend {
	h.t.Helper()
	return serve(h.t, h.Listen, netip.AddrPortFrom(h.Addr, uint16(port)).String(), nil, b)
}

// ServeTLS is Serve with TLS: b gets a *tls.Conn after its handshake. next are the ALPN protocols to offer.
func ServeTLS(t testing.TB, c *Certificate, b Behaviour, next ...string) *Backend {
	t.Helper()
	return serve(t, listen, loopback(FreePort(t)), &tls.Config{Certificates: []tls.Certificate{c.TLS}, NextProtos: next}, b)
}

func serve(t testing.TB, listen func(string) (net.Listener, error), addr string, encrypt *tls.Config, b Behaviour) *Backend {
	t.Helper()
	s := &Backend{t: t, listen: listen, Addr: addr, behave: b, encrypt: encrypt, conns: make(map[net.Conn]struct{})}
	s.Accept()
	t.Cleanup(s.Stop)
	return s
}

// AddrPort returns Addr parsed.
func (s *Backend) AddrPort() netip.AddrPort { return netip.MustParseAddrPort(s.Addr) }

// Accepted returns how many connections were accepted.
func (s *Backend) Accepted() int { return int(s.accepted.Load()) }

// Active returns how many connections are open.
func (s *Backend) Active() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// Behave replaces the behaviour for connections accepted from now on.
func (s *Backend) Behave(b Behaviour) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.behave = b
}

// Accept ends the effect of Refuse.
func (s *Backend) Accept() {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listener != nil || s.stopped {
		return
	}
	l, err := s.listen(s.Addr)
	if err != nil {
		s.t.Fatalf("listen on %s: %v", s.Addr, err)
	}
	s.listener, s.Addr = l, l.Addr().String()
	s.wg.Go(func() { s.acceptAll(l) })
}

// Refuse closes the listening socket: new connections are refused, open ones continue.
func (s *Backend) Refuse() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listener != nil {
		s.listener.Close()
		s.listener = nil
	}
}

// ResetAll resets all open connections.
func (s *Backend) ResetAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for conn := range s.conns {
		Reset(conn)
	}
}

// Kill is Refuse and ResetAll, as if the server process had died.
func (s *Backend) Kill() {
	s.Refuse()
	s.ResetAll()
}

// Stop ends the backend and waits for its goroutines.
func (s *Backend) Stop() {
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	s.Refuse()
	s.mu.Lock()
	for conn := range s.conns {
		conn.Close()
	}
	s.mu.Unlock()
	s.wg.Wait()
}

func (s *Backend) acceptAll(l net.Listener) {
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue // the connection failed in the queue, or no descriptor was left
		}
		s.accepted.Add(1)
		s.take(conn)
	}
}

func (s *Backend) take(conn net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		conn.Close()
		return
	}
	behave := s.behave
	s.conns[conn] = struct{}{}
	s.wg.Go(func() {
		defer s.forget(conn)
		inner := conn
		if s.encrypt != nil {
			secure := tls.Server(conn, s.encrypt)
			if secure.Handshake() != nil {
				return
			}
			inner = secure
		}
		behave(inner)
		inner.Close()
	})
}

func (s *Backend) forget(conn net.Conn) {
	conn.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, conn)
}

// Reset closes a connection with a TCP reset and drops unsent data. TLS sends no alert.
func Reset(conn net.Conn) {
	for {
		inner, ok := conn.(interface{ NetConn() net.Conn })
		if !ok {
			break
		}
		conn = inner.NetConn()
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	conn.Close()
}

// closeWrite half-closes a plain or TLS connection.
func closeWrite(conn net.Conn) error {
	half, ok := conn.(interface{ CloseWrite() error })
	if !ok {
		return fmt.Errorf("%T has no CloseWrite", conn)
	}
	return half.CloseWrite()
}

// Echo sends back everything it receives, and half-closes after the peer has.
func Echo(conn net.Conn) {
	_, _ = io.Copy(conn, conn)
	_ = closeWrite(conn)
}

// Who sends name and a newline as soon as it accepts, like protocols in which the server sends first. Then it echoes.
func Who(name string) Behaviour {
	return func(conn net.Conn) {
		if _, err := io.WriteString(conn, name+"\n"); err == nil {
			Echo(conn)
		}
	}
}

// WhoWhenAsked responds to every line with name and a newline.
func WhoWhenAsked(name string) Behaviour {
	return func(conn net.Conn) {
		lines := bufio.NewScanner(conn)
		for lines.Scan() {
			if _, err := io.WriteString(conn, name+"\n"); err != nil {
				return
			}
		}
	}
}

// Answer reads once, sends text and closes.
func Answer(text string) Behaviour {
	return func(conn net.Conn) {
		if readSome(conn) {
			_, _ = io.WriteString(conn, text)
		}
	}
}

// Greet sends text at once, then reads until EOF.
func Greet(text string) Behaviour {
	return func(conn net.Conn) {
		_, _ = io.WriteString(conn, text)
		discard(conn)
	}
}

// Discard reads until EOF and sends nothing.
func Discard(conn net.Conn) { discard(conn) }

// AnswerAfterEOF reads until the client half-closes. After wait it sends the number of bytes and their SHA-256 as "<bytes>
// <hex>\n". A proxy that closes both directions at the first FIN loses this response.
func AnswerAfterEOF(wait time.Duration) Behaviour {
	return func(conn net.Conn) {
		sum := sha256.New()
		n, err := io.Copy(sum, conn)
		if err != nil {
			return
		}
		time.Sleep(wait)
		_, _ = fmt.Fprintf(conn, "%d %x\n", n, sum.Sum(nil))
	}
}

// CheckHalfClose sends a request and a FIN, and checks that the response arrives afterwards. The backend has to use
// AnswerAfterEOF. It closes conn.
func CheckHalfClose(t testing.TB, conn net.Conn, request []byte) {
	t.Helper()
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatalf("set a deadline: %v", err)
	}
	if _, err := conn.Write(request); err != nil {
		t.Fatalf("send %d bytes: %v", len(request), err)
	}
	if err := closeWrite(conn); err != nil {
		t.Fatalf("end the request: %v", err)
	}
	got, err := io.ReadAll(conn)
	if err != nil {
		t.Fatalf("read the answer after the end of the request: %v", err)
	}
	want := fmt.Sprintf("%d %x\n", len(request), sha256.Sum256(request))
	if !bytes.Equal(got, []byte(want)) {
		t.Fatalf("answer after the end of the request: %q, want %q", got, want)
	}
}

// EndFirst sends text and half-closes at once. What the client sends until its EOF goes to got, which must not block. A
// proxy that closes both directions at the server's FIN loses it.
func EndFirst(text string, got chan<- []byte) Behaviour {
	return func(conn net.Conn) {
		_, _ = io.WriteString(conn, text)
		_ = closeWrite(conn)
		all, _ := io.ReadAll(conn)
		got <- all
	}
}

// readSome waits for data and reports whether there was any.
func readSome(conn net.Conn) bool {
	var b [4096]byte
	n, _ := conn.Read(b[:])
	return n > 0
}

func discard(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }
