package admin

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"
)

func TestConnectionLimitFollowsOpenFiles(t *testing.T) {
	for files, want := range map[uint64]int{16: 4, 256: 16, 1024: 64, 4096: 256, math.MaxUint64: 256} {
		if got := connLimit(files); got != want {
			t.Errorf("%d open files allow %d connections, want %d", files, got, want)
		}
	}
}

func TestVictim(t *testing.T) {
	// conn returns a connection that was accepted when its activity began.
	conn := func(a activity, age time.Duration) *limitedConn {
		return &limitedConn{activity: a, accepted: start.Add(-age), since: start.Add(-age)}
	}
	idle, fresh := conn(awaitingClient, time.Second), conn(awaitingClient, requestGrace-1)
	query, young, command := conn(servingQuery, time.Minute), conn(servingQuery, responseGrace-1), conn(servingCommand, time.Hour)
	for name, tt := range map[string]struct {
		conns []*limitedConn
		want  int // index; -1 for none
	}{
		"the longest idle":            {[]*limitedConn{idle, conn(awaitingClient, time.Minute), fresh}, 1},
		"idle before older requests":  {[]*limitedConn{command, query, query, query, idle}, 4},
		"not before its first read":   {[]*limitedConn{fresh, fresh}, -1},
		"no scrape during a flood":    {[]*limitedConn{query, fresh, fresh}, -1},
		"the oldest of many queries":  {[]*limitedConn{young, query, fresh}, 1},
		"no query that has just come": {[]*limitedConn{young, young}, -1},
		"never a command":             {[]*limitedConn{command, command}, -1},
	} {
		l := &limited{conns: tt.conns}
		if got := slices.Index(tt.conns, l.victim(start)); got != tt.want {
			t.Errorf("%s: connection %d is evicted, want %d", name, got, tt.want)
		}
	}
}

// serveOn serves a listener until the test ends.
func serveOn(t *testing.T, ln net.Listener, s *Server) {
	done := make(chan error, 1)
	go func() { done <- s.Serve(ln) }()
	t.Cleanup(func() {
		_ = s.Close()
		<-done
	})
}

func TestStalledConnectionsDoNotBlockProbes(t *testing.T) {
	const head = " HTTP/1.1\r\nHost: localhost\r\n"
	for name, sent := range map[string]string{
		"silent":             "",
		"idle":               "GET /livez" + head + "\r\n",
		"unfinished headers": "GET /livez" + head,
		"unfinished body":    "POST /api/v1/log-level" + head + "Content-Length: 100\r\n\r\n{",
		"probe with a body":  "GET /livez" + head + "Content-Length: 100\r\n\r\n{",
		"endless query":      "GET /api/v1/config" + head + "\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ln, err := Listen("127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			const most = 4
			ln.(*limited).max = most
			s := New(Options{Weir: &fixed{}, Config: func(ctx context.Context) ([]byte, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			}})
			s.http.ReadHeaderTimeout, s.http.ReadTimeout, s.http.IdleTimeout = 0, 0, 0 // only eviction makes room
			serveOn(t, ln, s)
			for range 2 * most {
				if _, err := io.WriteString(dial(t, ln), sent); err != nil {
					t.Fatal(err)
				}
			}
			ask(t, dial(t, ln))
			l := ln.(*limited)
			l.mu.Lock()
			defer l.mu.Unlock()
			if len(l.conns) > most {
				t.Errorf("%d connections are open", len(l.conns))
			}
		})
	}
}

func TestCommandIsNotEvicted(t *testing.T) {
	ln, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ln.(*limited).max = 2
	begun, finish := make(chan struct{}), make(chan struct{})
	serveOn(t, ln, New(Options{Weir: &fixed{}, SetLogLevel: func(string) error {
		close(begun)
		<-finish
		return nil
	}}))
	command := dial(t, ln)
	const body = `{"level": "info"}`
	fmt.Fprintf(command, "POST /api/v1/log-level HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	<-begun
	for range 3 {
		ask(t, dial(t, ln))
	}
	close(finish)
	if resp, err := http.ReadResponse(bufio.NewReader(command), nil); err != nil || resp.StatusCode != http.StatusOK {
		t.Errorf("%v, %v", resp, err)
	}
}

// exhaustedListener fails like a process without descriptors, as long as the spare descriptor is open.
type exhaustedListener struct {
	*net.TCPListener
	limited *limited
}

func (e *exhaustedListener) Accept() (net.Conn, error) {
	e.limited.mu.Lock()
	full := e.limited.spare != nil
	e.limited.mu.Unlock()
	if full {
		return nil, &net.OpError{Op: "accept", Err: syscall.EMFILE}
	}
	return e.TCPListener.Accept()
}

func TestSpareDescriptorServesAProbe(t *testing.T) {
	ln, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := ln.(*limited)
	l.Listener = &exhaustedListener{l.Listener.(*net.TCPListener), l}
	serveOn(t, ln, New(Options{Weir: &fixed{}}))
	ask(t, dial(t, ln))
}

// hookedListener calls a function between accepting a connection and returning it.
type hookedListener struct {
	net.Listener
	accepted func()
}

func (h *hookedListener) Accept() (net.Conn, error) {
	conn, err := h.Listener.Accept()
	if err == nil {
		h.accepted()
	}
	return conn, err
}

// An upgrade releases the listener while clients keep connecting.
func TestReleaseServesAcceptedConnection(t *testing.T) {
	ln, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := New(Options{Weir: &fixed{}})
	l := ln.(*limited)
	l.Listener = &hookedListener{l.Listener, s.Release}
	serveOn(t, ln, s)
	ask(t, dial(t, ln))
}
