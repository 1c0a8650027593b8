package load

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// TLS configures a TLSClient. It uses TLS 1.3 with one key exchange, so that every balancer does the same cryptography.
type TLS struct {
	Name        string // server name (SNI)
	Certificate []byte // expected certificate, DER
	// Resume makes each connection of a slot resume the session of the previous one (RFC 8446, 2.2). Otherwise every
	// handshake is a full one.
	Resume bool
	// PostQuantum selects the key exchange X25519MLKEM768 instead of X25519.
	PostQuantum bool
}

// TLSClient is a closed loop of HTTP exchanges over TLS connections, with a goroutine for each. A handshake costs the client
// as much as the balancer, so an epoll loop would gain nothing.
type TLSClient struct {
	spec     ClientSpec
	requests []*message
	next     atomic.Uint64 // index into requests
	answer   []byte
	tally    *tally
	slots    sync.WaitGroup
	closed   context.Context
	close    context.CancelFunc
}

// NewTLSClient validates spec. It supports HTTP exchanges with small answers, without Hold. It does not connect yet.
func NewTLSClient(spec ClientSpec) (*TLSClient, error) {
	if err := spec.check(); err != nil {
		return nil, err
	}
	if spec.TLS == nil || !spec.Exchange.HTTP || spec.Exchange.Answer > small || spec.Hold {
		return nil, errors.New("TLS requires HTTP exchanges with small answers, without Hold")
	}
	requests, err := spec.requests()
	if err != nil {
		return nil, err
	}
	s := &TLSClient{
		spec: spec, requests: requests, answer: pattern(spec.Exchange.Answer), tally: newTally(spec.Connections),
	}
	s.closed, s.close = context.WithCancel(context.Background())
	return s, nil
}

// Run opens the connections and generates the load. It calls measuring after the warm-up. The connections stay open and idle
// until Close.
func (s *TLSClient) Run(stop *atomic.Bool, measuring func()) (Result, error) {
	for slot := range s.spec.Connections {
		s.slots.Go(func() { s.runSlot(slot) })
	}
	return s.tally.measure(stop, s.spec.Warm, s.spec.Duration, measuring)
}

// Close closes every connection.
func (s *TLSClient) Close() {
	s.close()
	s.slots.Wait()
}

// runSlot keeps one connection open, or one after another, until Close.
func (s *TLSClient) runSlot(slot int) {
	config := s.spec.TLS.config("http/1.1")
	for s.closed.Err() == nil {
		err := s.connection(slot, config)
		if err != nil && s.closed.Err() == nil {
			s.tally.fault(err)
			// Do not retry in a busy loop if the balancer has failed.
			select {
			case <-s.closed.Done():
			case <-time.After(time.Millisecond):
			}
		}
	}
}

// config returns the TLS configuration of one slot, with its own session cache.
func (t *TLS) config(protocol string) *tls.Config {
	config := &tls.Config{
		ServerName: t.Name, MinVersion: tls.VersionTLS13, CurvePreferences: []tls.CurveID{tls.X25519},
		NextProtos: []string{protocol},
		// The certificate is known, so it is compared instead of verified. The handshake still proves that the balancer has
		// its key.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			if !bytes.Equal(state.PeerCertificates[0].Raw, t.Certificate) {
				return fmt.Errorf("%w: unexpected certificate", errWrong)
			}
			return nil
		},
	}
	if t.PostQuantum {
		config.CurvePreferences = []tls.CurveID{tls.X25519MLKEM768}
	}
	if t.Resume {
		config.ClientSessionCache = &session{}
	}
	return config
}

// session is the cache of one slot: the last session, used once.
type session struct{ last *tls.ClientSessionState }

func (s *session) Get(string) (*tls.ClientSessionState, bool) {
	last := s.last
	s.last = nil
	return last, last != nil
}

func (s *session) Put(_ string, state *tls.ClientSessionState) { s.last = state }

// connection opens a connection and does exchanges on it until it is closed.
func (s *TLSClient) connection(slot int, config *tls.Config) error {
	begun := time.Now()
	var dialer net.Dialer
	plain, err := dialer.DialContext(s.closed, "tcp", s.spec.Addr)
	if err != nil {
		return err
	}
	defer plain.Close()
	defer context.AfterFunc(s.closed, func() { plain.Close() })()
	c := tls.Client(plain, config)
	cache, _ := config.ClientSessionCache.(*session)
	expected := cache != nil && cache.last != nil
	if err := c.Handshake(); err != nil {
		return fmt.Errorf("handshake: %w", err)
	}
	if resumed := c.ConnectionState().DidResume; resumed != expected {
		return fmt.Errorf("%w: session resumed: %v, expected: %v", errWrong, resumed, expected)
	}
	for buf := make([]byte, small); ; {
		if err := s.exchange(c, buf); err != nil {
			return err
		}
		now := time.Now()
		if !s.tally.count(slot, now.Sub(begun), len(s.answer)) {
			<-s.closed.Done()
			return nil
		}
		if s.spec.Exchange.Close {
			return s.resumable(cache)
		}
		begun = now
	}
}

// resumable returns an error if sessions are to be resumed and the connection left no ticket.
func (s *TLSClient) resumable(cache *session) error {
	if cache != nil && cache.last == nil {
		return fmt.Errorf("%w: no session ticket", errWrong)
	}
	return nil
}

// exchange sends a request and reads the answer. With Close it reads to the end of the stream, so that the balancer closes
// first.
func (s *TLSClient) exchange(c *tls.Conn, buf []byte) error {
	request := s.requests[int(s.next.Add(1)-1)%len(s.requests)]
	for sent := 0; sent < request.size; {
		n, err := c.Write(request.from(sent))
		if err != nil {
			return fmt.Errorf("write: %w", err)
		}
		sent += n
	}
	var a clientConn
	for a.got < len(s.answer) || s.spec.Exchange.Close {
		n, err := c.Read(buf)
		if n > 0 {
			if wrong := s.take(&a, buf[:n]); wrong != nil {
				return wrong
			}
		}
		switch {
		case err == nil:
		case errors.Is(err, io.EOF) && s.spec.Exchange.Close && a.got == len(s.answer):
			return nil
		case a.got > 0 || a.inBody:
			return fmt.Errorf("%w: %w after %d of %d bytes", errWrong, err, a.got, len(s.answer))
		default:
			return fmt.Errorf("read: %w", err)
		}
	}
	return nil
}

// take compares answer bytes.
func (s *TLSClient) take(a *clientConn, b []byte) error {
	if !a.inBody {
		var err error
		if b, err = a.head(b, len(s.answer)); err != nil {
			return err
		}
	}
	if a.got+len(b) > len(s.answer) {
		return fmt.Errorf("%w: %d bytes too many", errWrong, a.got+len(b)-len(s.answer))
	}
	if !bytes.Equal(b, s.answer[a.got:a.got+len(b)]) {
		return errWrong
	}
	a.got += len(b)
	return nil
}
