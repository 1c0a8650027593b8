package wan

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
)

// Protocol is what a client speaks.
type Protocol uint8

// The protocols. All but Plain use TLS.
const (
	Plain Protocol = iota // HTTP/1.1 without TLS
	HTTP1
	HTTP2
	GRPC
	HTTP3
)

// browserConns is how many HTTP/1.1 connections a browser opens to one host.
const browserConns = 6

// Work is what a client transfers. The first request is alone, and the others follow together, as for a web page.
type Work struct {
	Requests int
	Up, Down int64 // body bytes of each request and each response; a multiple of 32 KiB for valid gRPC messages
}

// Client describes how to reach an Origin through a balancer.
type Client struct {
	Protocol Protocol
	Addr     string
	TLS      *tls.Config
	Origin   *Origin
	Enter    func(open func() error) error // opens a socket in the client's network namespace
}

var transfers atomic.Int64 // the last ID

// Run does the work on new connections, and returns the throughput in body bytes per second, handshakes included. If
// the work is not done within limit, the bytes that have arrived by then count.
func (c Client) Run(ctx context.Context, w Work, limit time.Duration) (float64, error) {
	transport, done, err := c.transport()
	if err != nil {
		return 0, err
	}
	defer done()
	id := strconv.FormatInt(transfers.Add(1), 10)
	moved, began := c.Origin.counter(id), time.Now()
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	errs := make([]error, w.Requests)
	if errs[0] = c.request(limited, transport, id, w); errs[0] == nil {
		var others sync.WaitGroup
		for i := 1; i < w.Requests; i++ {
			others.Go(func() { errs[i] = c.request(limited, transport, id, w) })
		}
		others.Wait()
	}
	rate := float64(moved.Load()) / time.Since(began).Seconds()
	if limited.Err() != nil {
		return rate, ctx.Err()
	}
	return rate, errors.Join(errs...)
}

func (c Client) request(ctx context.Context, transport http.RoundTripper, id string, w Work) error {
	scheme := "https"
	if c.Protocol == Plain {
		scheme = "http"
	}
	url := fmt.Sprintf("%s://%s/%s/%d", scheme, c.TLS.ServerName, id, w.Down)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	if w.Up > 0 || c.Protocol == GRPC {
		req.Method, req.Body, req.ContentLength = http.MethodPost, io.NopCloser(&messages{left: w.Up}), w.Up
	}
	if c.Protocol == GRPC {
		req.ContentLength, req.Header = -1, http.Header{"Content-Type": {grpcType}, "Te": {"trailers"}}
	}
	res, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	n, err := io.Copy(counter{c.Origin.counter(id)}, res.Body)
	switch {
	case err != nil:
		return err
	case res.StatusCode != http.StatusOK || n != w.Down:
		return fmt.Errorf("the response is %s with %d of %d bytes", res.Status, n, w.Down)
	case c.Protocol == GRPC && res.Trailer.Get("Grpc-Status") != "0":
		return errors.New("the response has no gRPC status")
	}
	return nil
}

// transport returns a transport without connections, and a function that closes all that it has opened.
func (c Client) transport() (_ http.RoundTripper, done func(), err error) {
	if c.Protocol == HTTP3 {
		return c.quicTransport()
	}
	open, closeAll := context.WithCancel(context.Background())
	t := &http.Transport{
		TLSClientConfig: c.TLS.Clone(), Protocols: new(http.Protocols), DisableCompression: true,
		MaxConnsPerHost: browserConns, MaxIdleConnsPerHost: browserConns,
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: window},
		DialContext: func(ctx context.Context, network, _ string) (conn net.Conn, err error) {
			err = c.Enter(func() (err error) {
				conn, err = new(net.Dialer).DialContext(ctx, network, c.Addr)
				return err
			})
			if err == nil {
				_ = conn.(*net.TCPConn).SetLinger(0) // unsent bytes must not disturb the next transfer
				context.AfterFunc(open, func() { _ = conn.Close() })
			}
			return conn, err
		},
	}
	t.Protocols.SetHTTP1(c.Protocol <= HTTP1)
	t.Protocols.SetHTTP2(c.Protocol > HTTP1)
	return t, closeAll, nil
}

func (c Client) quicTransport() (_ http.RoundTripper, done func(), err error) {
	to, err := net.ResolveUDPAddr("udp4", c.Addr)
	if err != nil {
		return nil, nil, err
	}
	socket := new(quic.Transport)
	if err := c.Enter(func() (err error) {
		socket.Conn, err = net.ListenUDP("udp4", nil)
		return err
	}); err != nil {
		return nil, nil, err
	}
	t := &http3.Transport{
		TLSClientConfig: c.TLS.Clone(), DisableCompression: true,
		QUICConfig: &quic.Config{
			InitialStreamReceiveWindow: window, MaxStreamReceiveWindow: window,
			InitialConnectionReceiveWindow: window, MaxConnectionReceiveWindow: window,
		},
		Dial: func(ctx context.Context, _ string, secure *tls.Config, config *quic.Config) (*quic.Conn, error) {
			return socket.DialEarly(ctx, to, secure, config)
		},
	}
	return t, func() { _, _, _ = t.Close(), socket.Close(), socket.Conn.Close() }, nil
}
