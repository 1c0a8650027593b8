package haproxy

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/endpoint"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	checkInterval  = 2 * time.Second        // how often missing sockets are opened again
	acceptPause    = 100 * time.Millisecond // after an error
	maxClients     = 10                     // served at a time on each socket; the others wait
	maxInput       = 16 << 10               // bytes
	readTimeout    = 10 * time.Second
	sessionTimeout = time.Minute
)

// Sockets is the part of the server that runs admin.haproxySockets. During an upgrade, clients wait in the kernel's
// queue, which the successor inherits: most scripts would not notice a refused command.
type Sockets struct {
	loop     *control.Loop
	topology *topology.Topology
	endpoint *endpoint.Endpoint
	adapter  *Adapter

	wanted   []config.HAProxySocket
	open     map[config.HAProxySocket]*socket
	next     time.Time                         // of the next check
	failures atomic.Pointer[map[string]string] // by path
}

// NewSockets returns the part. It must come after all other parts that pass descriptors in an upgrade.
func NewSockets(loop *control.Loop, t *topology.Topology, e *endpoint.Endpoint, a *Adapter) *Sockets {
	s := &Sockets{loop: loop, topology: t, endpoint: e, adapter: a, open: make(map[config.HAProxySocket]*socket)}
	s.failures.Store(new(map[string]string))
	return s
}

// Reconcile implements control.Reconciler.
func (s *Sockets) Reconcile(now time.Time) (next time.Time) {
	switch phase, wanted := s.loop.Phase(), s.topology.Plan().HAProxySockets; {
	case phase.Stopping():
		s.closeExcept(nil)
		s.next = time.Time{}
	case phase.Role != control.Active:
		for _, open := range s.open {
			open.pause()
		}
		s.next = time.Time{}
	case !now.Before(s.next) || !slices.Equal(wanted, s.wanted):
		s.wanted, s.next = wanted, now.Add(checkInterval)
		s.closeExcept(wanted)
		s.serveWanted()
	}
	if len(s.wanted) == 0 {
		return time.Time{}
	}
	return s.next
}

// closeExcept closes the sockets that are not wanted, or whose files are gone.
func (s *Sockets) closeExcept(wanted []config.HAProxySocket) {
	for c, open := range s.open {
		present := open.isAt(c.Path)
		if present && slices.Contains(wanted, c) {
			continue
		}
		if present && !s.loop.Phase().Replaced() {
			_ = os.Remove(c.Path) // otherwise, it is replaced as a stale socket
		}
		open.pause()
		_ = open.file.Close()
		delete(s.open, c)
	}
}

func (s *Sockets) serveWanted() {
	before, failures := *s.failures.Load(), make(map[string]string)
	for _, c := range s.wanted {
		err := s.serve(c)
		if err == nil {
			continue
		}
		failures[c.Path] = err.Error()
		if before[c.Path] != err.Error() {
			s.loop.Log.Error("cannot open the HAProxy socket; retrying", "path", c.Path, "error", err)
		}
	}
	s.failures.Store(&failures)
}

// serve makes sure that a socket is open and accepts clients.
func (s *Sockets) serve(c config.HAProxySocket) error {
	if s.open[c] == nil {
		opened, err := openSocket(c)
		if err != nil {
			return err
		}
		s.open[c] = opened
	}
	open := s.open[c]
	if open.stop != nil {
		return nil
	}
	ln, err := net.FileListener(open.file) // a copy of the descriptor
	if err != nil {
		return err
	}
	open.stop = func() { _ = ln.Close() }
	for range maxClients {
		s.loop.Go(func() { s.accept(ln, c.Level) })
	}
	return nil
}

// accept serves one client at a time, until the listener is closed.
func (s *Sockets) accept(ln net.Listener, level string) {
	stop := context.AfterFunc(s.loop.Context(), func() { _ = ln.Close() })
	defer stop()
	for {
		conn, err := ln.Accept()
		if err == nil {
			// Call logs a panic. Other errors concern only the client.
			_ = panics.Call("HAProxy socket", ln.Addr(), func() error { return s.serveClient(conn, level) })
		} else if errors.Is(err, net.ErrClosed) || backoff.Sleep(s.loop.Context(), acceptPause) != nil {
			return
		}
	}
}

func (s *Sockets) serveClient(conn net.Conn, level string) error {
	ctx, cancel := context.WithTimeout(s.loop.Context(), sessionTimeout)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	if err := conn.SetReadDeadline(time.Now().Add(readTimeout)); err != nil {
		return err
	}
	input, err := readInput(conn)
	if err != nil {
		fmt.Fprintf(conn, "Cannot read the command: %v\n\n", err)
		return err
	}
	role := admin.RoleReadOnly
	if level == "admin" {
		role = admin.RoleFull
	}
	audit := func(command string, err error) { s.endpoint.Routed.Load().Audit(conn, role, "haproxy", command, err) }
	out := bufio.NewWriter(conn)
	client := session{Adapter: s.adapter, ctx: ctx, level: level, out: out, audit: audit}
	client.runAll(input)
	return out.Flush()
}

// readInput reads until the input ends, or its last byte is a line break.
func readInput(r io.Reader) (string, error) {
	input := make([]byte, maxInput)
	for length := 0; length < maxInput; {
		n, err := r.Read(input[length:])
		length += n
		if errors.Is(err, io.EOF) || (n > 0 && input[length-1] == '\n') {
			return string(input[:length]), nil
		}
		if err != nil {
			return "", err
		}
	}
	return "", fmt.Errorf("it is longer than %d bytes", maxInput)
}

// handover is the state that a process passes to its successor.
type handover struct {
	Sockets     []config.HAProxySocket `json:"sockets"` // one for each descriptor
	Maintenance []string               `json:"maintenance"`
}

// Export implements control.Part.
func (s *Sockets) Export(p *control.Parcel) {
	if p.Stage != control.Transfer {
		return
	}
	h := handover{Maintenance: s.adapter.inMaintenance()}
	for c, open := range s.open {
		if fd, err := control.DescriptorOf(open.file); err == nil && open.isAt(c.Path) {
			h.Sockets = append(h.Sockets, c)
			p.Files = append(p.Files, fd)
		}
	}
	p.Put("haproxy", h)
}

// Import implements control.Part.
func (s *Sockets) Import(p *control.Parcel) {
	var h handover
	p.Get("haproxy", &h)
	for i, fd := range p.Take(len(h.Sockets)) {
		c := h.Sockets[i]
		s.open[c] = newSocket(os.NewFile(uintptr(fd), c.Path), c.Path)
	}
	for _, path := range h.Maintenance {
		s.adapter.setMaintenance(path, true)
	}
}

// Diagnose implements problem.Source.
func (s *Sockets) Diagnose(l *problem.List) {
	for path, cause := range *s.failures.Load() {
		l.Add(problem.SocketFailed, "HAProxy socket "+path, cause)
	}
}
