package demo

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
)

// spreadConfig has one TCP service with two servers.
const spreadConfig = `admin: { address: "%s" }

entryPoints:
  chat: { address: "%s" }

tcp:
  routers:
    chat: { entryPoints: [chat], rule: "HostSNI(` + "`*`" + `)", service: chat }
  services:
    chat: { loadBalancer: { slowStart: 0s, rebalance: %s, servers: [ { address: "%s" }, { address: "%s" } ] } }
`

// pollInterval is how often the scene counts the connections of a server.
const pollInterval = 250 * time.Millisecond

// spreadScene drains a server twice, first at once and then gradually, and then rebalances clients onto it.
type spreadScene struct {
	Options
	clients  int
	over     time.Duration // duration of the gradual drain and of the rebalancing
	interval time.Duration // column width of the histograms
	admin    *admin.Client
	chat     string // the entrypoint's address
}

func runSpreadScene(ctx context.Context, o Options) error {
	s := &spreadScene{Options: o, clients: 2000, over: 20 * time.Second, interval: time.Second}
	_, err := s.run(ctx)
	return err
}

// run returns a histogram of reconnects for each of the three steps.
func (s *spreadScene) run(ctx context.Context) (parts [3]histogram, err error) {
	dir, err := os.MkdirTemp("", "weir-demo-")
	if err != nil {
		return parts, err
	}
	defer os.RemoveAll(dir)
	servers := newBackends()
	defer servers.close()
	var addrs [2]string
	for i, name := range [...]string{"one", "two"} {
		if addrs[i], err = servers.echo(name); err != nil {
			return parts, err
		}
	}
	free, err := freeAddresses(2)
	if err != nil {
		return parts, err
	}
	file := filepath.Join(dir, "weir.yaml")
	text := fmt.Appendf(nil, spreadConfig, free[0], free[1], s.over, addrs[0], addrs[1])
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return parts, err
	}
	if s.admin, err = admin.NewClient(free[0]); err != nil {
		return parts, err
	}
	s.chat = free[1]
	err = runNodes(ctx, []string{file}, s.Options, func(ctx context.Context) error {
		fmt.Fprintf(s.Out, "%d clients keep a connection to one of two servers, "+
			"and reconnect as soon as it ends.\n\n", s.clients)
		if parts[0], err = s.empty(ctx, addrs[0], 0); err != nil {
			return err
		}
		if parts[1], err = s.empty(ctx, addrs[0], s.over); err != nil {
			return err
		}
		parts[2], err = s.refill(ctx, addrs[0])
		return err
	})
	return parts, err
}

// empty drains a server and returns the histogram of reconnects.
func (s *spreadScene) empty(ctx context.Context, server string, over time.Duration) (histogram, error) {
	clients, err := startLongLivedClients(ctx, s.chat, s.clients)
	if err != nil {
		return histogram{}, err
	}
	defer clients.stop()
	initial, err := s.active(ctx, server)
	if err != nil {
		return histogram{}, err
	}
	start := time.Now()
	if err := s.drain(ctx, server, true, over); err != nil {
		return histogram{}, err
	}
	if over == 0 {
		fmt.Fprintf(s.Out, "weir drain %s, and all its connections are closed at once:\n\n", server)
		filter := admin.ConnectionFilter{Backend: server}
		if _, err := s.admin.CloseConnections(ctx, admin.CloseConnections{ConnectionFilter: filter}); err != nil {
			return histogram{}, err
		}
	} else {
		fmt.Fprintf(s.Out, "weir drain %s --over %v --wait:\n\n", server, over)
	}
	reconnects, err := s.watch(ctx, clients, start, server, func(active int64) bool {
		return active == 0 && clients.ended() >= initial
	})
	if err != nil {
		return histogram{}, err
	}
	fmt.Fprintf(s.Out, "The server is empty.\n\n")
	return reconnects, s.drain(ctx, server, false, 0)
}

// refill undrains a server while all clients are connected to the other server.
func (s *spreadScene) refill(ctx context.Context, server string) (histogram, error) {
	if err := s.drain(ctx, server, true, 0); err != nil {
		return histogram{}, err
	}
	clients, err := startLongLivedClients(ctx, s.chat, s.clients)
	if err != nil {
		return histogram{}, err
	}
	defer clients.stop()
	start := time.Now()
	if err := s.drain(ctx, server, false, 0); err != nil {
		return histogram{}, err
	}
	fmt.Fprintf(s.Out, "weir undrain %s, with rebalance: %v:\n\n", server, s.over)
	reconnects, err := s.watch(ctx, clients, start, server, func(active int64) bool {
		return active >= int64(s.clients)*99/200
	})
	if err == nil {
		fmt.Fprintf(s.Out, "Both servers have as many clients.\n\n")
	}
	return reconnects, err
}

// watch waits until reached accepts the server's number of connections. Then it stops the clients and prints the
// histogram of reconnects.
func (s *spreadScene) watch(ctx context.Context, clients *longLivedClients, start time.Time, server string,
	reached func(active int64) bool) (histogram, error) {
	for done := false; !done; {
		if err := backoff.Sleep(ctx, pollInterval); err != nil {
			return histogram{}, err
		}
		active, err := s.active(ctx, server)
		if err != nil {
			return histogram{}, err
		}
		done = reached(active)
	}
	if err := backoff.Sleep(ctx, pollInterval); err != nil { // let the last clients reconnect
		return histogram{}, err
	}
	reconnects := newHistogram(start, s.interval)
	for _, at := range clients.stop() {
		reconnects.add(at)
	}
	fmt.Fprintf(s.Out, "%s\nMost reconnects in %v: %d of %d. ", reconnects.draw("reconnects"), s.interval,
		slices.Max(append(reconnects.counts, 0)), reconnects.total())
	return reconnects, nil
}

// active returns the number of connections to a server.
func (s *spreadScene) active(ctx context.Context, server string) (int64, error) {
	backends, err := s.admin.Backends(ctx, "chat", "tcp")
	if err != nil {
		return 0, err
	}
	return backends[slices.IndexFunc(backends, func(b admin.Backend) bool { return b.Address == server })].Active, nil
}

func (s *spreadScene) drain(ctx context.Context, server string, on bool, over time.Duration) error {
	_, err := s.admin.Order(ctx, admin.Order{Service: "chat", Backend: server, Drain: &on, Over: over})
	return err
}

// longLivedClients each keep one connection open, and reconnect when it closes.
type longLivedClients struct {
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu         sync.Mutex
	reconnects []time.Time
}

// startLongLivedClients returns once all clients are connected.
func startLongLivedClients(ctx context.Context, addr string, count int) (*longLivedClients, error) {
	ctx, cancel := context.WithCancel(ctx)
	c := &longLivedClients{cancel: cancel}
	connected := make(chan error, count)
	for range count {
		conn, err := c.connect(ctx, addr)
		connected <- err
		if err != nil {
			break
		}
		c.running.Go(func() {
			for err := error(nil); err == nil; {
				stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
				_, _ = io.Copy(io.Discard, conn) // any error means that the connection has closed
				stop()
				_ = conn.Close()
				if ctx.Err() != nil {
					return
				}
				c.mu.Lock()
				c.reconnects = append(c.reconnects, time.Now())
				c.mu.Unlock()
				conn, err = c.connect(ctx, addr)
			}
		})
	}
	close(connected)
	for err := range connected {
		if err != nil {
			c.stop()
			return nil, err
		}
	}
	return c, nil
}

// connect returns a connection on which a server has responded.
func (c *longLivedClients) connect(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: 10 * time.Second}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	if _, err = io.WriteString(conn, "hello\n"); err == nil {
		_, err = conn.Read(make([]byte, 64))
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// ended returns how many connections have closed.
func (c *longLivedClients) ended() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return int64(len(c.reconnects))
}

// stop disconnects the clients and returns the times of all reconnects.
func (c *longLivedClients) stop() []time.Time {
	c.cancel()
	c.running.Wait()
	return c.reconnects
}
