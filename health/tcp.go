package health

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
)

// tcpProber connects, and optionally sends data and waits for a response.
//
// Without data it resets the connection immediately. MySQL and MariaDB count that as an error and block the client
// after max_connect_errors; use the mysql prober for them.
type tcpProber struct {
	target   target
	exchange SendExpect
}

func newTCP(t target, p Params) (Prober, error) {
	if len(p.Exchange.Expect) > readLimit {
		return nil, fmt.Errorf("expect is longer than the %d bytes that are read", readLimit)
	}
	return tcpProber{target: t, exchange: p.Exchange}, nil
}

// newTLS returns a tcp prober with TLS: a failed handshake is a failure.
func newTLS(t target, p Params) (Prober, error) {
	if t.tls == nil {
		t.tls = new(TLS).config()
	}
	return newTCP(t, p)
}

func (p tcpProber) Probe(ctx context.Context, addr netip.AddrPort) error {
	return p.target.runTCP(ctx, addr, p.probeConn)
}

func (p tcpProber) probeConn(conn net.Conn) error {
	if len(p.exchange.Send) > 0 {
		if err := write(conn, "the request", p.exchange.Send); err != nil {
			return err
		}
	}
	if len(p.exchange.Expect) > 0 {
		if err := expect(conn, p.exchange); err != nil {
			return err
		}
		abort(conn)
		return nil
	}
	if len(p.exchange.Send) == 0 && p.target.proxy == 0 {
		abort(conn)
	}
	return nil // a reset could discard sent data
}

// errRedisAuth is returned if a Redis server requires a password, because the expected response will then never arrive.
var errRedisAuth = errors.New("the server requires a password (NOAUTH): send AUTH before the command")

// expect reads at most 64 KiB until the expected response occurs.
func expect(r io.Reader, x SendExpect) error {
	want := x.Expect
	var got []byte
	chunk := make([]byte, 4096)
	for len(got) < readLimit {
		n, err := r.Read(chunk)
		// A match can start at most len(want)-1 bytes before the new data.
		from := max(0, len(got)-len(want)+1)
		got = append(got, chunk[:n]...)
		if bytes.Contains(got[from:], want) {
			return nil
		}
		if bytes.HasPrefix(got, []byte(redisNoAuth)) && bytes.HasSuffix(got, []byte("\r\n")) {
			return errRedisAuth
		}
		if errors.Is(err, io.EOF) {
			return fmt.Errorf("closed without the expected response after sending %s", quoteResponse(got, x))
		}
		if err != nil {
			return fmt.Errorf("wait for the expected response after %s: %w", quoteResponse(got, x), reason(err))
		}
	}
	return fmt.Errorf("no expected response in the first %d bytes, which begin with %s", len(got), quoteResponse(got, x))
}
