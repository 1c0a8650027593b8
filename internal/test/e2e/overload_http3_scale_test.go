//go:build scale

package e2e_test

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
)

// http3Stalls returns stalls whose connections are HTTP/3 streams.
func http3Stalls() []stall {
	const (
		get   = "\x01\x11\x00\x00\xd1\xd7\x50\x01a\x51\x08/endless" // HEADERS frames
		post  = "\x01\x11\x00\x00\xd4\xd7\x50\x01a\x51\x08/ignored"
		large = "\x80\x01\x00\x00" // a frame length of 64 KiB
	)
	data := "\x00" + large + strings.Repeat("x", 64<<10)
	return []stall{
		{"unfinished HTTP/3 headers", "quic", sends("\x01" + large + strings.Repeat("x", 60_000))},
		{"unread HTTP/3 streams", "quic", func(c net.Conn) { sends(get)(c); _ = c.Close() }},
		{"blocked HTTP/3 uploads", "quic", sends(post + strings.Repeat(data, 100))},
	}
}

// stallHTTP3 opens a connection with n stalled streams, and returns a function that closes the connection.
func stallHTTP3(t *testing.T, addr string, kind stall, n int) (end func()) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	conn, err := quic.DialAddr(ctx, addr, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h3"}},
		&quic.Config{InitialStreamReceiveWindow: 4096})
	if err != nil {
		time.Sleep(50 * time.Millisecond) // or one moment of refusals would use up all clients
		return func() {}
	}
	for range n {
		if s, err := conn.OpenStream(); err == nil {
			go kind.begin(streamConn{stream: s})
		}
	}
	return func() { _ = conn.CloseWithError(0, "") }
}

// streamConn is a net.Conn that can only write and close.
type streamConn struct {
	net.Conn
	stream io.WriteCloser
}

func (c streamConn) Write(p []byte) (int, error) { return c.stream.Write(p) }
func (c streamConn) Close() error                { return c.stream.Close() }
