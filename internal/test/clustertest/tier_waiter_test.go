//go:build system && !race

package clustertest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// waiter is a connection to a stand-in on which both ends only wait, without keepalive.
type waiter struct {
	net.Conn
	name    string // its first command, by which the stand-in recognizes it
	opened  time.Time
	replies chan struct{} // closed with the client's end

	server                       atomic.Pointer[net.TCPConn]
	greeted, clientOpen          atomic.Bool
	clientExcused, serverExcused atomic.Bool // no node can close that end
}

// target is where waiters connect.
type target struct {
	to    netip.AddrPort
	login func(*session) error
}

// waiters checks that nothing is left behind. The zero value is ready to use.
type waiters struct {
	extra    []target  // besides the services at the common address
	upgraded time.Time // when a process was last replaced
	byName   sync.Map
	count    atomic.Int64
	reading  sync.WaitGroup

	mu   sync.Mutex
	open []*waiter
}

func (all *waiters) named(name string) *waiter {
	found, _ := all.byName.Load(name)
	w, _ := found.(*waiter)
	return w
}

func (all *waiters) list() []*waiter {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.open = slices.DeleteFunc(all.open, func(w *waiter) bool { return !w.clientOpen.Load() && !w.serverOpen() })
	return slices.Clone(all.open)
}

func (all *waiters) close() {
	for _, w := range all.list() {
		_ = w.Close()
	}
	all.reading.Wait()
}

// hostDies excuses the servers, and the clients that no other node knows.
func (all *waiters) hostDies(hasPeers bool) {
	for _, w := range all.list() {
		w.serverExcused.Store(true)
		if !hasPeers || time.Since(w.opened) < timeLimit(listingTime+slack, 2*listingTime) {
			w.clientExcused.Store(true)
		}
	}
}

// excuseReplaced excuses the servers of connections that a replaced process may have. It cannot report to other nodes.
func (all *waiters) excuseReplaced() {
	for _, w := range all.list() {
		if w.opened.Before(all.upgraded) {
			w.serverExcused.Store(true)
		}
	}
}

func (c *tier) targets() []target {
	all := []target{{netip.AddrPortFrom(c.site.address, c.app.port), c.app.protocol.login}}
	if c.database == "standIn" {
		all = append(all, target{netip.AddrPortFrom(c.site.address, c.db.port), c.db.protocol.login})
	}
	return all
}

// openWaiter returns nil if it cannot connect.
func (c *tier) openWaiter(ctx context.Context, t target) *waiter {
	all := &c.waiters
	w := &waiter{name: fmt.Sprint("WAITER", all.count.Add(1)), opened: time.Now(), replies: make(chan struct{}, 1)}
	var err error
	d := net.Dialer{KeepAlive: -1, Timeout: patience}
	c.site.client.Do(func() { w.Conn, err = d.DialContext(ctx, "tcp", t.to.String()) })
	if err != nil {
		return nil
	}
	w.clientOpen.Store(true)
	all.byName.Store(w.name, w)
	all.mu.Lock()
	defer all.mu.Unlock()
	all.open = append(all.open, w)
	all.reading.Go(func() { w.read(t.login) })
	return w
}

func (w *waiter) read(login func(*session) error) {
	defer close(w.replies)
	defer w.clientOpen.Store(false)
	defer w.Close()
	s := &session{Conn: w, r: bufio.NewReader(w)}
	if login(s) != nil {
		return
	}
	_, _ = io.WriteString(w, w.name+"\r\n") // after an error, the read fails too
	for _, err := s.r.ReadString('\n'); err == nil; _, err = s.r.ReadString('\n') {
		if w.greeted.Swap(true) {
			w.replies <- struct{}{}
		}
	}
}

// serverOpen asks the kernel, because a stand-in that hangs does not read.
func (w *waiter) serverOpen() (open bool) {
	conn := w.server.Load()
	if conn == nil {
		return false
	}
	raw, _ := conn.SyscallConn()       // fails only for nil
	_ = raw.Control(func(fd uintptr) { // fails after Close
		const established = 1
		info, _ := syscall.GetsockoptInet4Addr(int(fd), syscall.IPPROTO_TCP, syscall.TCP_INFO) // the first four bytes
		open = info[0] == established
	})
	return open
}

// works sends a request. That also closes the client's end of a lost connection.
func (w *waiter) works() bool {
	_, _ = io.WriteString(w, "PING\r\n") // after an error, the read fails too
	select {
	case _, replied := <-w.replies:
		return replied
	case <-time.After(patience):
		_ = w.Close()
		return false
	}
}

func (w *waiter) String() string {
	return fmt.Sprintf("the idle connection from %v to %v, opened %v ago,", w.LocalAddr(), w.RemoteAddr(),
		time.Since(w.opened).Round(time.Millisecond))
}

// greeted opens a waiter, and returns it once its server has replied, or nil.
func (c *tier) greeted(t target) *waiter {
	w := c.openWaiter(c.Context(), t)
	if w == nil {
		return nil
	}
	weirtest.Poll(patience, func() bool { return w.greeted.Load() || !w.clientOpen.Load() })
	if !w.greeted.Load() {
		return nil
	}
	return w
}

// openWaiters connects to every address and service of a settled tier.
func (c *tier) openWaiters() (opened []*waiter) {
	for _, t := range append(slices.Repeat(c.targets(), 3), c.waiters.extra...) {
		c.expect(reactionTimeout, func() (guarantee, problem string) {
			w := c.greeted(t)
			if w == nil {
				return liveness, fmt.Sprintf("no request to %v succeeds", t.to)
			}
			opened = append(opened, w)
			return "", ""
		})
	}
	return opened
}

// withWaiters runs a step while waiters keep connecting. Those from before must survive a step that is invisible.
func (c *tier) withWaiters(s *step, run func()) {
	began := time.Now()
	before := c.openWaiters()
	started := time.Now()
	ctx, cancel := context.WithCancel(c.Context())
	var dialing sync.WaitGroup
	dialing.Go(func() {
		targets := c.targets()
		for i := 0; ctx.Err() == nil; i++ {
			w := c.openWaiter(ctx, targets[i%len(targets)])
			if w != nil && slices.ContainsFunc(s.events, func(e *event) bool { return e.name == "power failure" }) {
				w.clientExcused.Store(true)
				w.serverExcused.Store(true)
			}
			time.Sleep(2 * requestInterval)
		}
	})
	run()
	cancel()
	dialing.Wait()
	if s.has(processChange) {
		c.waiters.upgraded = time.Now()
	}
	if s.has(nodeFault) && c.keepClient && c.uses(drainingUpgrades) {
		c.waiters.excuseReplaced()
	}
	if c.keepsConnections(s) {
		for _, w := range before {
			if !w.works() && !c.stalledSince(began.Add(-deadProcessTime)) {
				c.violate(invisible, "%v was lost", w)
			}
		}
	} else if s.keepsSessions.Load() {
		c.checkKept(s, before, started)
	}
}

// checkKept requires waiters to survive a fault that must lose no session. The history has only the owners of the
// common address, so the waiters of other addresses count only in a brief fault.
func (c *tier) checkKept(s *step, before []*waiter, started time.Time) {
	if !s.isBrief() || !c.handsOn() {
		before = before[:max(0, len(before)-len(c.waiters.extra))]
	}
	for _, w := range before {
		opened := attempt{client: w.LocalAddr().String(), start: w.opened, end: started}
		excused := func() bool { return c.isExcused(loss{opened, attempt{start: started, end: time.Now()}}) }
		if !excused() && !w.works() && !excused() { // the machine can stall during the request
			c.violate(sessionsKept, "%v was lost", w)
		}
	}
}

func (c *tier) keepsConnections(s *step) bool {
	if s.has(addressChange) && !c.bgp {
		return c.handsOn() && !s.overlaps()
	}
	return !s.has(nodeFault) && !s.has(serverFault) && !s.has(databaseFault) && !s.has(exclusive)
}

// checkWaiters requires each waiter to work, or to be closed at both ends. It reports whether that is so.
func (c *tier) checkWaiters() bool {
	limit := timeLimit(closeTime, 2*closeTime) // shorter than weir's own keepalive
	deadline := time.Now().Add(limit)
	all := c.waiters.list()
	if c.bgp { // no node learns which connections a failed node has lost
		c.record(func() {
			all = slices.DeleteFunc(all, func(w *waiter) bool { return slices.ContainsFunc(c.reroutes, w.opened.Before) })
		})
	}
	waits := func(w *waiter) bool { return w.clientOpen.Load() && !w.clientExcused.Load() }
	// Only a request shows whether a connection works. After one has failed, the other clients get the full time.
	for i, w := range all {
		weirtest.Poll(time.Until(deadline), func() bool { return !waits(w) || (w.greeted.Load() && w.serverOpen()) })
		late := !time.Now().Before(deadline)
		switch {
		case !waits(w) || w.works():
		case late:
			c.violate(nothingLeft, "%v is lost, but its client still waits", w)
			return false
		default:
			c.note("%v was lost before its client knew", w)
			next := slices.IndexFunc(all[i+1:], waits)
			weirtest.Poll(time.Until(deadline), func() bool { return next < 0 || !waits(all[i+1+next]) })
		}
	}
	deadline = time.Now().Add(limit)
	for i, w := range all {
		if i%2 == 1 {
			_ = w.Close()
		} else if w.clientOpen.Load() {
			continue
		}
		closed := func() bool { return !w.serverOpen() || w.serverExcused.Load() }
		if !weirtest.Poll(time.Until(deadline), closed) {
			c.violate(nothingLeft, "%v is closed, but its server still waits%s", w, c.remainsOf(w))
			return false
		}
	}
	return true
}

// remainsOf lists the nodes' sockets and conntrack entries that have a source port of a waiter.
func (c *tier) remainsOf(w *waiter) string {
	source := w.server.Load().RemoteAddr().(*net.TCPAddr)
	list := fmt.Sprintf("(ss -Htan; cat /proc/net/nf_conntrack) | grep -w -e %d -e %d; true",
		w.LocalAddr().(*net.TCPAddr).Port, source.Port)
	text := fmt.Sprintf(" for %v", source)
	for _, n := range c.nodes {
		text += fmt.Sprintf("\n%s has: %s", n.name, c.on(n.host, "", "sh", "-c", list))
	}
	return text
}
