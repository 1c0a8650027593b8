//go:build scale

package e2e_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// bystanders are the well-behaved clients during an overload.
type bystanders struct {
	clients     []*bystander
	connections atomic.Int64
	stop        func()
}

type bystander struct {
	name      string
	transport *http.Transport
	body      []byte // of both the request and the response

	requests atomic.Int64
	failures int
	slowest  time.Duration
}

func startBystanders(t *testing.T, addr string) *bystanders {
	var h2c http.Protocols
	h2c.SetUnencryptedHTTP2(true)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	all := &bystanders{stop: func() { cancel(); running.Wait() }, clients: []*bystander{
		{name: "new connections", transport: &http.Transport{DisableKeepAlives: true}},
		{name: "HTTP/1.1 keep-alive", transport: &http.Transport{}, body: endlessPiece[:100_000]},
		{name: "HTTP/2", transport: &http.Transport{Protocols: &h2c}, body: endlessPiece[:100_000]},
	}}
	t.Cleanup(all.stop)
	for _, b := range all.clients {
		b.transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
			defer all.connections.Add(1)
			return new(net.Dialer).DialContext(ctx, network, addr)
		}
		running.Go(func() { b.run(ctx, t, "http://"+addr) })
	}
	return all
}

func (b *bystander) run(ctx context.Context, t *testing.T, url string) {
	defer b.transport.CloseIdleConnections()
	for pace := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-pace {
		began := time.Now()
		if err := b.request(url); err != nil {
			if b.failures++; b.failures == 1 {
				t.Errorf("a well-behaved client failed: %v (%s)", err, b.name)
			}
		}
		b.requests.Add(1)
		b.slowest = max(b.slowest, time.Since(began))
	}
}

// request uses POST, which neither the client nor weir repeats after a failure.
func (b *bystander) request(url string) error {
	client := http.Client{Transport: b.transport, Timeout: 2 * soon}
	resp, err := client.Post(url, "application/octet-stream", bytes.NewReader(b.body))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && (resp.StatusCode != http.StatusOK || !bytes.Equal(body, b.body)) {
		return fmt.Errorf("%s with %d bytes", resp.Status, len(body))
	}
	return err
}

// finish stops the clients after the first one has sent 400 more requests.
func (all *bystanders) finish(t *testing.T) {
	requests := &all.clients[0].requests
	enough := requests.Load() + 400
	weirtest.Eventually(t, soon, func() bool { return requests.Load() >= enough }, "the well-behaved clients continue")
	all.stop()
}

// String summarizes the results after finish.
func (all *bystanders) String() string {
	var requests int64
	var failures int
	var slowest time.Duration
	for _, b := range all.clients {
		requests, failures, slowest = requests+b.requests.Load(), failures+b.failures, max(slowest, b.slowest)
	}
	return fmt.Sprintf("%d of %d requests failed, the slowest took %s", failures, requests, slowest.Round(time.Millisecond))
}
