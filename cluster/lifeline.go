package cluster

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

// A lifeline is an idle TCP connection to another node's cluster port. A node that stops, or hands over to another
// process, sends a byte before it closes its lifelines. A FIN without that byte comes from the kernel of a process that
// has died. Resets and ICMP errors mean nothing, because firewalls send them too.

const (
	// lifelineMark opens, confirms and ends a lifeline. No message of memberlist begins with it.
	lifelineMark = 'L'
	// lifelineInterval is how often missing lifelines are opened.
	lifelineInterval = 500 * time.Millisecond
)

var errLifeline = errors.New("the connection was a lifeline")

// lifelines holds the lifelines of other nodes. It is safe for concurrent use.
type lifelines struct {
	mu     sync.Mutex
	conns  map[net.Conn]bool
	closed bool
}

// serve keeps a lifeline until either side ends it.
func (l *lifelines) serve(conn net.Conn) {
	if !l.add(conn) {
		return
	}
	_, _ = conn.Read(make([]byte, 1)) // TCP keepalive ends it if the other host dies
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, conn)
}

func (l *lifelines) add(conn net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || len(l.conns) >= maxPeers || conn.SetDeadline(time.Time{}) != nil {
		return false
	}
	if l.conns == nil {
		l.conns = make(map[net.Conn]bool)
	}
	l.conns[conn] = true
	_, _ = conn.Write([]byte{lifelineMark}) // after an error, the read fails too
	return true
}

func (l *lifelines) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for conn := range l.conns {
		_, _ = conn.Write([]byte{lifelineMark}) // the buffer is empty, so this does not block
		_ = conn.Close()
	}
}

// WatchCrashes calls crashed, on any goroutine, when the process of a member seems to have died on a running host. It
// returns when this node stops. The evidence is not authenticated, so act on it only if the member also falls silent.
func (n *Node) WatchCrashes(crashed func(name string)) {
	type watch struct {
		boot uint64
		ctx  context.Context
		stop context.CancelFunc
	}
	var running sync.WaitGroup
	defer running.Wait()
	watches := make(map[string]watch)
	for backoff.Sleep(n.ctx, n.grid.Adjust(lifelineInterval)) == nil {
		before := watches
		watches = make(map[string]watch)
		for _, p := range n.members.snapshot() {
			name := p.node.Name
			switch w, found := before[name]; {
			case p.state != MemberAlive || !p.meta.lifelines:
			case found && w.boot == p.meta.boot && w.ctx.Err() == nil:
				watches[name] = w
				delete(before, name)
			default:
				ctx, stop := context.WithCancel(n.ctx)
				watches[name] = watch{p.meta.boot, ctx, stop}
				running.Go(func() {
					defer stop()
					if awaitCrash(ctx, addrOf(&p.node).String(), n.timing.stream) {
						crashed(name)
					}
				})
			}
		}
		for _, w := range before {
			w.stop()
		}
	}
}

// awaitCrash opens a lifeline, and reports whether it has ended with the other process.
func awaitCrash(ctx context.Context, addr string, timeout time.Duration) bool {
	conn, err := (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, _ = conn.Write([]byte{lifelineMark}) // after an error, the read fails too
	received, err := io.ReadAll(io.LimitReader(conn, 2))
	return err == nil && string(received) == string(lifelineMark)
}
