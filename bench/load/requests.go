package load

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
)

// RequestsSpec configures Requests.
type RequestsSpec struct {
	Version     int // of HTTP: 2 or 3
	Addr        string
	TLS         TLS
	Connections int
	Streams     int  // concurrent requests per connection
	Answer      int  // bytes of each body
	Close       bool // a connection for each request
	Warm        time.Duration
	Duration    time.Duration
	Hold        bool // as in ClientSpec
}

// Requests is a closed loop on each stream over HTTP/2 or HTTP/3, by net/http and quic-go. It is the same program for both, so that costs of a
// balancer can be compared.
type Requests struct {
	spec   RequestsSpec
	answer []byte // a chunk, which is repeated
	tally  *tally
	slots  sync.WaitGroup
	closed context.Context
	close  context.CancelFunc
	socket *quic.Transport // of all connections; nil = HTTP/2
}

// NewRequests validates spec. It does not connect yet.
func NewRequests(spec RequestsSpec) (*Requests, error) {
	if spec.Connections <= 0 || spec.Streams <= 0 || spec.Answer <= 0 || (spec.Version != 2 && spec.Version != 3) {
		return nil, fmt.Errorf("HTTP/%d, %d connections with %d streams and answers of %d bytes", spec.Version, spec.Connections, spec.Streams, spec.Answer)
	}
	s := &Requests{spec: spec, answer: pattern(spec.Answer), tally: newTally(spec.Connections * spec.Streams)}
	s.closed, s.close = context.WithCancel(context.Background())
	if spec.Version == 3 {
		socket, err := net.ListenUDP("udp4", nil)
		if err != nil {
			return nil, err
		}
		s.socket = &quic.Transport{Conn: socket}
	}
	return s, nil
}

// Run opens the connections and generates the load. It calls measuring after the warm-up. The connections stay open until Close.
func (s *Requests) Run(stop *atomic.Bool, measuring func()) (Result, error) {
	var shared requestsConn
	for slot := range s.spec.Connections * s.spec.Streams {
		if slot%s.spec.Streams == 0 || s.spec.Close { // who closes a connection has it alone
			shared = s.newConn()
		}
		c := shared
		s.slots.Go(func() { s.runSlot(slot, c) })
	}
	return s.tally.measure(stop, s.spec.Warm, s.spec.Duration, measuring)
}

// Close closes every connection.
func (s *Requests) Close() {
	s.close()
	s.slots.Wait()
	if s.socket != nil {
		s.socket.Close()
		s.socket.Conn.Close()
	}
}

// Hold does one exchange on each connection, and keeps them open until stop is set.
func (s *Requests) Hold(stop *atomic.Bool, limit time.Duration, holding func()) error {
	ctx, cancel := context.WithTimeout(s.closed, limit)
	defer cancel()
	conns, failed := make(chan struct{}, window), make(chan error, s.spec.Connections)
	for range s.spec.Connections {
		conns <- struct{}{}
		s.slots.Go(func() {
			c := s.newConn()
			failed <- s.exchange(ctx, c, make([]byte, small))
			<-conns
			<-s.closed.Done()
			c.close()
		})
	}
	for range s.spec.Connections {
		if err := <-failed; err != nil {
			return err
		}
	}
	holding()
	for !stop.Load() {
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

// requestsConn is a connection, which begins with its first request.
type requestsConn struct {
	http.RoundTripper
	close func()
}

func (s *Requests) newConn() requestsConn {
	if s.spec.Version == 2 {
		t := &http.Transport{
			TLSClientConfig: s.spec.TLS.config("h2"), ForceAttemptHTTP2: true, DisableCompression: true, MaxConnsPerHost: 1,
			DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, s.spec.Addr)
			},
		}
		return requestsConn{t, t.CloseIdleConnections}
	}
	t := &http3.Transport{
		TLSClientConfig: s.spec.TLS.config(http3.NextProtoH3), DisableCompression: true, QUICConfig: &quic.Config{HandshakeIdleTimeout: 20 * time.Second, MaxIdleTimeout: 10 * time.Minute},
		Dial: func(ctx context.Context, _ string, secure *tls.Config, config *quic.Config) (*quic.Conn, error) {
			to, err := net.ResolveUDPAddr("udp4", s.spec.Addr)
			if err != nil {
				return nil, err
			}
			return s.socket.DialEarly(ctx, to, secure, config)
		},
	}
	return requestsConn{t, func() { t.Close() }}
}

// runSlot sends one request after the other, until Close.
func (s *Requests) runSlot(slot int, c requestsConn) {
	defer func() { c.close() }()
	for buf := make([]byte, 64<<10); s.closed.Err() == nil; {
		begun := time.Now()
		err := s.exchange(s.closed, c, buf)
		switch {
		case err == nil:
			if !s.tally.count(slot, time.Since(begun), s.spec.Answer) {
				<-s.closed.Done()
				return
			}
		case s.closed.Err() == nil:
			s.tally.fault(err)
			time.Sleep(time.Millisecond) // no busy loop if the balancer has failed
		}
		if s.spec.Close {
			c.close()
			c = s.newConn()
		}
	}
}

// exchange sends a request and compares the answer.
func (s *Requests) exchange(ctx context.Context, c requestsConn, buf []byte) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+s.spec.TLS.Name+"/", nil)
	if err != nil {
		return err
	}
	res, err := c.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK || res.ProtoMajor != s.spec.Version {
		return fmt.Errorf("%w: %s %s", errWrong, res.Proto, res.Status)
	}
	for got := 0; ; {
		n, err := res.Body.Read(buf)
		if got+n > s.spec.Answer || !s.matches(got, buf[:n]) {
			return errWrong
		}
		got += n
		switch {
		case errors.Is(err, io.EOF) && got == s.spec.Answer:
			return nil
		case err != nil:
			return fmt.Errorf("%w: %w after %d of %d bytes", errWrong, err, got, s.spec.Answer)
		}
	}
}

// matches reports whether the answer has b after its first got bytes.
func (s *Requests) matches(got int, b []byte) bool {
	for len(b) > 0 {
		expected := s.answer[got%len(s.answer):]
		n := min(len(expected), len(b))
		if !bytes.Equal(b[:n], expected[:n]) {
			return false
		}
		got, b = got+n, b[n:]
	}
	return true
}
