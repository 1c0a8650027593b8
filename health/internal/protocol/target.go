package protocol

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"time"

	proxyproto "github.com/pires/go-proxyproto"

	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/internal/simulated"
	"github.com/weirlb/weir/upstream"
)

// readLimit is the maximum number of bytes that a probe reads.
const readLimit = 64 << 10

// A target is how all kinds of probers connect to a server and disconnect.
type target struct {
	port  uint16         // 0 = the backend's
	proxy int            // version of the PROXY header; 0 = none
	tls   *tls.Config    // nil = plain
	local netip.AddrPort // source address; zero = chosen by the kernel

	skipName    bool             // see TLS.SkipNameVerify
	certificate *tls.Certificate // see Login.Certificate

	secret secret // hidden in the errors of conversations
}

// same reports whether connections to both are the same.
func (t target) same(o target) bool {
	if t.port != o.port || t.proxy != o.proxy || t.local != o.local || (t.tls == nil) != (o.tls == nil) {
		return false
	}
	if t.skipName != o.skipName || (t.certificate == nil) != (o.certificate == nil) ||
		(t.certificate != nil && !sameCertificate(*t.certificate, *o.certificate)) {
		return false
	}
	return t.tls == nil || (t.tls.ServerName == o.tls.ServerName && t.tls.InsecureSkipVerify == o.tls.InsecureSkipVerify &&
		t.tls.RootCAs.Equal(o.tls.RootCAs) &&
		slices.EqualFunc(t.tls.Certificates, o.tls.Certificates, sameCertificate))
}

func sameCertificate(a, b tls.Certificate) bool {
	return slices.EqualFunc(a.Certificate, b.Certificate, bytes.Equal)
}

func newTarget(p Params) (target, error) {
	if p.ProxyProtocol < 0 || p.ProxyProtocol > 2 {
		return target{}, fmt.Errorf("PROXY protocol version %d is not 1 or 2", p.ProxyProtocol)
	}
	t := target{port: p.Port, proxy: p.ProxyProtocol, local: netip.AddrPortFrom(p.Source, 0)}
	t.secret = secretOf(cmp.Or(p.Login.User, defaultUser), p.Login.Password)
	t.certificate = p.Login.Certificate
	if p.TLS != nil {
		t.tls, t.skipName = p.TLS.config(), p.TLS.SkipNameVerify
	}
	return t, nil
}

func (o *TLS) config() *tls.Config {
	return &tls.Config{
		ServerName:         o.ServerName,
		RootCAs:            o.RootCAs,
		InsecureSkipVerify: o.InsecureSkipVerify || (!o.Verify && o.RootCAs == nil),
		Certificates:       o.Certificates,
		NextProtos:         o.NextProtos,
	}
}

// proxyHeader returns the PROXY header for a connection of the proxy itself. It has the addresses of the connection,
// because some servers, such as Postfix, reject UNKNOWN. Version 2 uses the LOCAL command, by which servers can
// distinguish probes from clients (PROXY protocol, section 2.2).
func proxyHeader(version int, conn net.Conn) ([]byte, error) {
	h := proxyproto.HeaderProxyFromAddrs(byte(version), conn.LocalAddr(), conn.RemoteAddr())
	if h.TransportProtocol.IsUnix() {
		h.TransportProtocol = proxyproto.UNSPEC // the client side of a Unix socket has no path
	}
	if version == 2 {
		h.Command = proxyproto.LOCAL
	}
	return h.Format()
}

// probeAddr returns the address to probe for the backend at addr.
func (t target) probeAddr(addr netip.AddrPort) netip.AddrPort {
	if t.port == 0 {
		return addr
	}
	return netip.AddrPortFrom(addr.Addr(), t.port)
}

// runTCP connects, sends the PROXY header, performs the TLS handshake and calls probe, all before ctx ends. Afterwards
// the connection is closed normally unless probe has called abort. After an error it is reset, so that the socket does
// not linger if the server never acknowledges.
func (t target) runTCP(ctx context.Context, req Request, probe func(conn net.Conn) error) (err error) {
	raw, err := t.dial(ctx, req)
	if err != nil {
		return fmt.Errorf("%w: %w", failure.ErrConnect, failure.Reason(err))
	}
	defer func() { req.close(raw, err) }()
	release, err := applyContext(ctx, raw)
	if err != nil {
		return err
	}
	defer release()
	if err := t.handshake(raw, req, probe); err != nil {
		abort(raw)
		return err
	}
	return nil
}

// plaintext returns the target without TLS, for protocols that negotiate TLS themselves.
func (t target) plaintext() target {
	t.tls = nil
	return t
}

func (t target) dial(ctx context.Context, req Request) (net.Conn, error) {
	addr := t.probeAddr(req.Addr)
	dialer := net.Dialer{KeepAlive: -1} // not needed for short connections; saves system calls
	dialer.Timeout, dialer.Deadline = req.ConnectTimeout, req.ConnectedBy
	if path, ok := upstream.UnixPath(addr); ok {
		return dialer.DialContext(ctx, "unix", path)
	}
	if upstream.SourceFor(t.local.Addr(), addr).IsValid() {
		dialer.LocalAddr = net.TCPAddrFromAddrPort(t.local)
	}
	// Not DialTCP: it always binds the socket first, which makes the kernel search for a free port.
	return simulated.Dial(ctx, dialer, "tcp", addr.String())
}

// withHalfTime returns a context that ends halfway to the deadline of ctx.
func withHalfTime(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, limited := ctx.Deadline(); limited {
		return context.WithTimeout(ctx, time.Until(deadline)/2)
	}
	return context.WithCancel(ctx)
}

// applyContext makes reads and writes on conn fail when ctx ends, until release is called.
func applyContext(ctx context.Context, conn net.Conn) (release func() bool, err error) {
	if deadline, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(deadline); err != nil {
			return nil, err
		}
	}
	return context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) }), nil
}

// converse connects, sends the PROXY header and calls begin, all before ctx ends. After that, the connection has no
// deadline.
func (t target) converse(ctx context.Context, req Request, begin func(conn net.Conn) (*conversation, error)) (*conversation, error) {
	raw, err := t.dial(ctx, req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", failure.ErrConnect, failure.Reason(err))
	}
	release, err := applyContext(ctx, raw)
	if err != nil {
		raw.Close()
		return nil, err
	}
	var c *conversation
	if err = t.greet(raw); err == nil {
		c, err = begin(raw)
	}
	if !release() {
		err = ctx.Err()
		abort(raw)
	}
	if err == nil {
		err = raw.SetDeadline(time.Time{})
	}
	if err != nil {
		req.close(raw, err)
		return nil, t.secret.hide(err)
	}
	t.secret.guard(c)
	return c, nil
}

// greet sends the PROXY header, if there is one to send.
func (t target) greet(raw net.Conn) error {
	if t.proxy == 0 {
		return nil
	}
	header, err := proxyHeader(t.proxy, raw)
	if err != nil {
		return fmt.Errorf("create the PROXY header: %w", err)
	}
	return write(raw, "the PROXY header", header)
}

// encrypt performs the TLS handshake with the server at addr.
func encrypt(raw net.Conn, config *tls.Config, addr netip.AddrPort) (*tls.Conn, error) {
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName = addr.Addr().WithZone("").String() // for verification only: SNI does not allow addresses (RFC 6066, section 3)
	}
	conn := tls.Client(raw, config)
	if err := conn.Handshake(); err != nil {
		return nil, fmt.Errorf("tls handshake: %w", failure.Reason(err))
	}
	return conn, nil
}

// encryptInTime is like encrypt, but fails at req.ConnectedBy.
func (t target) encryptInTime(raw net.Conn, req Request) (*tls.Conn, error) {
	addr := t.probeAddr(req.Addr)
	if req.ConnectedBy.IsZero() {
		return encrypt(raw, t.tls, addr)
	}
	expiry := time.AfterFunc(time.Until(req.ConnectedBy), func() { _ = raw.SetDeadline(time.Unix(1, 0)) })
	defer expiry.Stop()
	return encrypt(raw, t.tls, addr)
}

func (t target) handshake(raw net.Conn, req Request, probe func(conn net.Conn) error) error {
	if err := t.greet(raw); err != nil {
		return err
	}
	if t.tls == nil {
		return probe(raw)
	}
	conn, err := t.encryptInTime(raw, req)
	if err != nil {
		return err
	}
	if err := probe(conn); err != nil {
		return err
	}
	conn.Close() // sends close_notify
	return nil
}

// encrypted is a connection with TLS.
type encrypted interface {
	ConnectionState() tls.ConnectionState
}

// abort makes Close reset the connection, which avoids a socket in TIME_WAIT. Data that is not acknowledged yet is
// lost, so call it only after the server has responded to everything.
func abort(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
}

// drain closes the sending side and waits until the server closes too, up to 64 KiB of data and until the deadline. If
// the server has closed, it then calls abort: nothing can be lost any more, and TIME_WAIT is avoided.
func drain(conn net.Conn) {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
	if _, err := io.CopyN(io.Discard, conn, readLimit); err == io.EOF {
		abort(conn)
	}
}

// write sends b. what describes it in errors.
func write(conn net.Conn, what string, b []byte) error {
	if _, err := conn.Write(b); err != nil {
		return fmt.Errorf("send %s: %w", what, failure.Reason(err))
	}
	return nil
}
