package e2e_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// herd is a number of clients that keep a connection open, and connect anew at once when it ends.
type herd struct {
	t       *testing.T
	mu      sync.Mutex
	ends    []time.Time // of connections
	errs    []string
	closing bool
	conns   []net.Conn
	clients sync.WaitGroup
}

// startHerd returns when all clients are connected. use makes a client's first request.
func startHerd(t *testing.T, connect func(addr string) (net.Conn, error), clients int, addr func() string, use func(net.Conn) error) *herd {
	t.Helper()
	h := &herd{t: t, conns: make([]net.Conn, clients)}
	connected := make(chan struct{}, clients)
	dialling := make(chan struct{}, 100)
	for i := range clients {
		h.clients.Go(func() {
			for first := true; h.keep(i, nil); first = false {
				dialling <- struct{}{}
				conn, err := connect(addr())
				if err == nil {
					if !h.keep(i, conn) {
						_ = conn.Close()
					}
					err = use(conn)
				}
				<-dialling
				if first {
					connected <- struct{}{}
				}
				if err != nil {
					h.fail(err)
					return
				}
				_, _ = io.Copy(io.Discard, conn) // until it ends, in whatever way
				_ = conn.Close()
				h.ended()
			}
		})
	}
	for range clients {
		<-connected
	}
	t.Cleanup(h.stop)
	return h
}

func (h *herd) keep(i int, conn net.Conn) (goOn bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if conn != nil {
		h.conns[i] = conn
	}
	return !h.closing
}

func (h *herd) ended() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.closing {
		h.ends = append(h.ends, time.Now())
	}
}

func (h *herd) fail(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.closing {
		h.errs = append(h.errs, err.Error())
	}
}

// stop disconnects the clients.
func (h *herd) stop() {
	h.mu.Lock()
	h.closing = true
	for _, c := range h.conns {
		if c != nil {
			_ = c.Close()
		}
	}
	h.mu.Unlock()
	h.clients.Wait()
}

// check stops the clients once enough connections have ended, and fails unless there are from least to most of them, evenly over the time.
func (h *herd) check(begun time.Time, over time.Duration, least, most int) {
	h.t.Helper()
	weirtest.Eventually(h.t, soon, func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return len(h.ends) >= least || len(h.errs) > 0
	}, fmt.Sprintf("%d connections have ended", least))
	h.stop()
	if len(h.errs) > 0 {
		h.t.Errorf("%d clients could not connect anew: %s", len(h.errs), h.errs[0])
	}
	var tenths [10]int
	for _, at := range h.ends {
		tenths[min(max(int(at.Sub(begun)*10/over), 0), 9)]++
	}
	h.t.Logf("%d connections have ended, in each tenth of %v: %v", len(h.ends), over, tenths)
	if n := len(h.ends); n < least || n > most {
		h.t.Errorf("%d connections have ended, not %d to %d", n, least, most)
	}
	weirtest.CheckEven(h.t, tenths[:], most)
}

// oneByte makes an echo server answer.
func oneByte(c net.Conn) error {
	var b [1]byte
	_, err := c.Write(b[:])
	if err == nil {
		_, err = io.ReadFull(c, b[:])
	}
	return err
}

// answerAll answers requests over HTTP/1.1 that have no body.
func answerAll(c net.Conn) {
	r := bufio.NewReader(c)
	for {
		if _, err := http.ReadRequest(r); err != nil {
			return
		}
		if _, err := io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi"); err != nil {
			return
		}
	}
}
