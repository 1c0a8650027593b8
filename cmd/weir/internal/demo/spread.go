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

// spreadConfig is the configuration of the scene: one service with two TCP servers.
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

// spreadScene empties a server twice, at once and over a time, and gives it clients again.
type spreadScene struct {
	Options
	clients int
	over    time.Duration // of the second time, and of the way back
	every   time.Duration // column of the curves
	admin   *admin.Client
	chat    string // address
}

func runSpreadScene(ctx context.Context, o Options) error {
	s := &spreadScene{Options: o, clients: 2000, over: 20 * time.Second, every: time.Second}
	_, err := s.run(ctx)
	return err
}

// run runs the scene and returns, for each of its parts, when clients have connected anew.
func (s *spreadScene) run(ctx context.Context) (parts [3]curve, err error) {
	dir, err := os.MkdirTemp("", "weir-demo-")
	if err != nil {
		return parts, err
	}
	defer os.RemoveAll(dir)
	servers := newDemoBackends()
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
	if err := os.WriteFile(file, fmt.Appendf(nil, spreadConfig, free[0], free[1], s.over, addrs[0], addrs[1]), 0o600); err != nil {
		return parts, err
	}
	if s.admin, err = admin.NewClient(free[0]); err != nil {
		return parts, err
	}
	s.chat = free[1]
	err = runNodes(ctx, []string{file}, s.Options, func(ctx context.Context) error {
		fmt.Fprintf(s.Out, "%d clients keep a connection to one of two servers, and connect anew as soon as it ends.\n\n", s.clients)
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

// empty drains a server and returns when its clients have connected anew.
func (s *spreadScene) empty(ctx context.Context, server string, over time.Duration) (curve, error) {
	clients, err := startLastingClients(ctx, s.chat, s.clients)
	if err != nil {
		return curve{}, err
	}
	defer clients.stop()
	had, err := s.active(ctx, server)
	if err != nil {
		return curve{}, err
	}
	begun := time.Now()
	if err := s.drain(ctx, server, true, over); err != nil {
		return curve{}, err
	}
	if over == 0 {
		fmt.Fprintf(s.Out, "weir drain %s, and all its connections are closed at once:\n\n", server)
		if _, err := s.admin.CloseConnections(ctx, admin.CloseConnections{ConnectionFilter: admin.ConnectionFilter{Backend: server}}); err != nil {
			return curve{}, err
		}
	} else {
		fmt.Fprintf(s.Out, "weir drain %s --over %v --wait:\n\n", server, over)
	}
	reconnects, err := s.watch(ctx, clients, begun, server, func(active int64) bool { return active == 0 && clients.ended() >= had })
	if err != nil {
		return curve{}, err
	}
	fmt.Fprintf(s.Out, "The server is empty.\n\n")
	return reconnects, s.drain(ctx, server, false, 0)
}

// refill puts a drained server back into service, while all clients are at the other one.
func (s *spreadScene) refill(ctx context.Context, server string) (curve, error) {
	if err := s.drain(ctx, server, true, 0); err != nil {
		return curve{}, err
	}
	clients, err := startLastingClients(ctx, s.chat, s.clients)
	if err != nil {
		return curve{}, err
	}
	defer clients.stop()
	begun := time.Now()
	if err := s.drain(ctx, server, false, 0); err != nil {
		return curve{}, err
	}
	fmt.Fprintf(s.Out, "weir undrain %s, with rebalance: %v:\n\n", server, s.over)
	reconnects, err := s.watch(ctx, clients, begun, server, func(active int64) bool { return active >= int64(s.clients)*99/200 })
	if err == nil {
		fmt.Fprintf(s.Out, "Both servers have as many clients.\n\n")
	}
	return reconnects, err
}

// watch waits until a server has the right number of connections. It stops the clients, and shows when they have connected anew.
func (s *spreadScene) watch(ctx context.Context, clients *lastingClients, begun time.Time, server string, right func(active int64) bool) (curve, error) {
	for done := false; !done; {
		if err := backoff.Sleep(ctx, pollInterval); err != nil {
			return curve{}, err
		}
		active, err := s.active(ctx, server)
		if err != nil {
			return curve{}, err
		}
		done = right(active)
	}
	if err := backoff.Sleep(ctx, pollInterval); err != nil { // for the last clients
		return curve{}, err
	}
	reconnects := newCurve(begun, s.every)
	for _, at := range clients.stop() {
		reconnects.add(at)
	}
	fmt.Fprintf(s.Out, "%s\nMost reconnects in %v: %d of %d. ", reconnects.draw("reconnects"), s.every, slices.Max(append(reconnects.counts, 0)), reconnects.total())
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

// lastingClients keep a connection each, and connect anew when it ends.
type lastingClients struct {
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu         sync.Mutex
	reconnects []time.Time
}

// startLastingClients returns when all clients are connected.
func startLastingClients(ctx context.Context, addr string, count int) (*lastingClients, error) {
	ctx, cancel := context.WithCancel(ctx)
	c := &lastingClients{cancel: cancel}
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
				_, _ = io.Copy(io.Discard, conn) // until it ends, in whatever way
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

// connect returns a connection that a server has answered on.
func (c *lastingClients) connect(ctx context.Context, addr string) (net.Conn, error) {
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

// ended returns how often a client has seen its connection end.
func (c *lastingClients) ended() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return int64(len(c.reconnects))
}

// stop disconnects the clients and returns when each has connected anew.
func (c *lastingClients) stop() []time.Time {
	c.cancel()
	c.running.Wait()
	return c.reconnects
}
