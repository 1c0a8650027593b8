package server

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/upgrade/handover"
)

// offerTimeout is how long a new process waits for the sockets.
const offerTimeout = 30 * time.Second

// predecessor is the process that this one replaces. All methods do nothing on nil.
type predecessor struct {
	link  *handover.Link
	offer offer
	files []int // of the offered sockets; -1 = used or closed

	reported chan struct{} // closed when its counters are known; the admin endpoint waits for them

	// Run's goroutine only.
	announced bool             // this process has said that it is ready
	process   *replacedProcess // set when this process serves
	settled   bool             // the predecessor need not be able to serve again
	probation *time.Timer
}

// findPredecessor returns the process that has started this one to be replaced, nil if there is none.
func findPredecessor() (*predecessor, error) {
	link, err := handover.Inherited()
	if link == nil || err != nil {
		return nil, err
	}
	m, err := link.Receive(time.Now().Add(offerTimeout))
	if err != nil {
		return nil, fmt.Errorf("take over: %w", err)
	}
	if err := m.Failure(); err != nil {
		return nil, fmt.Errorf("the running process refuses to be replaced: %w", err)
	}
	p := &predecessor{link: link, files: m.Files, reported: make(chan struct{})}
	if err := m.Decode(&p.offer); err != nil {
		return nil, err
	}
	if m.Kind != messageOffer || len(p.offer.Sockets) != len(p.files) {
		return nil, fmt.Errorf("take over: message %q with %d sockets and %d descriptors", m.Kind, len(p.offer.Sockets), len(p.files))
	}
	return p, nil
}

// pid returns the predecessor's process id.
func (p *predecessor) pid() int {
	if p.offer.PID == 0 { // it is of a version before v1.6 and has started this process
		return os.Getppid()
	}
	return p.offer.PID
}

// fail tells the predecessor why this process gives up.
func (p *predecessor) fail(err error) {
	if p != nil && err != nil {
		_ = p.link.Fail(err) // fails only if the predecessor has ended
	}
}

// admin returns the listener of the admin endpoint if its address is still the configured one.
func (p *predecessor) admin(address string) (net.Listener, error) {
	if p == nil {
		return nil, nil
	}
	for i, o := range p.offer.Sockets {
		if o.Kind == "admin" && o.Address == address {
			fd := p.files[i]
			p.files[i] = -1
			return admin.InheritListener(os.NewFile(uintptr(fd), "admin"))
		}
	}
	return nil, nil
}

// passTo gives state and sockets to a topology, before its first plan. Its entrypoints wait until this process serves.
func (p *predecessor) passTo(t *topology) error {
	if p == nil {
		return nil
	}
	t.inherit(p.offer.State, time.Now())
	t.engine.Hold()
	var sockets []l4.PassedSocket
	var names []string
	for i, o := range p.offer.Sockets {
		if o.Kind != "admin" {
			sockets = append(sockets, l4.PassedSocket{FD: p.files[i], UDP: o.Kind == "udp", Loop: o.Loop})
			names = append(names, o.Entrypoint)
		}
	}
	addrs, err := t.engine.Inherit(sockets)
	if err != nil {
		return fmt.Errorf("take over: %w", err)
	}
	t.passed = make(passedAddrs)
	for i, name := range names {
		t.passed[name] = append(t.passed[name], addrs[i])
	}
	return nil
}

// passedAddrs are the addresses of the passed sockets, by entrypoint.
type passedAddrs map[string][]netip.AddrPort

// of replaces port 0 by the port that the entrypoint had in the other process, so that its address stays the same.
func (p passedAddrs) of(entrypoint string, configured []netip.AddrPort) []netip.AddrPort {
	if len(configured) != 1 || configured[0].Port() != 0 {
		return configured
	}
	for _, a := range p[entrypoint] {
		if ip := configured[0].Addr(); !ip.IsValid() || ip == a.Addr() {
			return []netip.AddrPort{netip.AddrPortFrom(ip, a.Port())}
		}
	}
	return configured
}

// unused closes the sockets that no entrypoint uses and returns their indexes.
func (p *predecessor) unused(engine *l4.Server) []int {
	var indexes []int
	for _, fd := range engine.DropInherited() {
		for i := range p.files {
			if p.files[i] == fd {
				indexes = append(indexes, i)
			}
		}
	}
	for i, o := range p.offer.Sockets {
		if o.Kind == "admin" {
			closeDescriptors(p.files[i : i+1])
		}
	}
	p.files = nil
	return indexes
}

// announce tells the predecessor that this process is ready, or what it waits for.
func (s *Server) announce() {
	p := s.predecessor
	if p == nil || p.announced {
		return
	}
	if !s.isReady {
		_ = p.link.Send(messageWaiting, s.notReadyReasons()) // followPredecessor notices an error
		return
	}
	p.announced = true
	r := readiness{PID: os.Getpid(), Version: s.options.Build.Version, Unused: p.unused(s.engine)}
	_ = p.link.Send(messageReady, r)
}

// handlePredecessor handles a message of the predecessor, or its end.
func (s *Server) handlePredecessor(m *handover.Message, err error) {
	p := s.predecessor
	switch {
	case p.process != nil:
		s.handleReport(p.process, m, err)
		p.openAdmin()
	case err != nil:
		s.log.Error("the process to replace has ended or given up the upgrade", "error", err)
		s.stop = stopping{begun: true, over: true, at: time.Now()}
	case m.Kind == messageTakeOver:
		if err := s.takeOver(m); err != nil {
			p.fail(err)
		}
	default:
		m.CloseFiles()
	}
}

// openAdmin lets the admin endpoint serve.
func (p *predecessor) openAdmin() {
	select {
	case <-p.reported:
	default:
		close(p.reported)
	}
}

// takeOver makes this process serve.
func (s *Server) takeOver(m *handover.Message) error {
	defer m.CloseFiles()
	var t takeOver
	if err := m.Decode(&t); err != nil {
		return err
	}
	p := s.predecessor
	s.inheritOrders(t.Orders)
	s.inheritHolds(t.Holds)
	s.engine.EndHold()
	s.passed = nil
	s.continueFlows(t.Flows, m)
	s.continueRoutes(t.Routes, m)
	for _, e := range s.entrypoints {
		e.resume()
	}
	old := p.pid()
	p.process = s.addReplaced(p.link, report{Process: admin.OldProcess{PID: old}})
	p.probation = time.AfterFunc(t.Probation, func() { s.do(s.lifetime, s.settle) })
	admin.OwnPath(s.adminListener, true)
	s.events.info(admin.Event{Kind: "upgrade", Text: fmt.Sprintf("process %d serves instead of %d", os.Getpid(), old)})
	s.log.Info("serving instead of another process", "pid", old)
	s.awaitRestart()
	s.startOrdering()
	s.notifyReady()
	return p.link.Send(messageServing, nil)
}

// flowsAtOnce is how many flows are taken over between two messages to the process that waits.
const flowsAtOnce = 100

// continueFlows takes over UDP flows, whose descriptors are in m.
func (s *Server) continueFlows(flows map[string][]l4.PassedFlow, m *handover.Message) {
	for _, name := range sortedKeys(flows) {
		list := flows[name]
		if len(list) == 0 || len(list) > len(m.Files) {
			continue
		}
		files := m.Files[:len(list)]
		m.Files = m.Files[len(list):]
		e := s.entrypoints[name]
		if e == nil || e.udp == nil {
			closeDescriptors(files)
			continue
		}
		for i, fd := range files {
			list[i].FD = fd
		}
		n := 0
		for part := range slices.Chunk(list, flowsAtOnce) {
			n += e.udp.Continue(part, s.livePool)
			_ = s.predecessor.link.Send(messageTaking, nil) // the last message, messageServing, returns the same error
		}
		s.log.Debug("UDP flows taken over", "entrypoint", name, "flows", n, "of", len(list))
	}
}

// settle ends the probation: the predecessor closes its sockets.
func (s *Server) settle() {
	p := s.predecessor
	if p == nil || p.settled || p.process == nil {
		return
	}
	p.settled = true
	p.probation.Stop()
	_ = p.link.Send(messageSettled, nil) // fails only if the predecessor has ended
}

// listenAdmin opens the admin endpoint, or takes over its socket.
func (s *Server) listenAdmin(address string) (net.Listener, error) {
	ln, err := s.predecessor.admin(address)
	if err == nil && ln == nil {
		ln, err = admin.Listen(address)
	}
	if addr, parseErr := netip.ParseAddrPort(address); parseErr == nil {
		err = explainListen(err, "tcp", addr)
	}
	return ln, err
}

// serveAdmin serves the admin endpoint on a goroutine. While another process still does, it waits.
func (s *Server) serveAdmin(ln net.Listener) {
	s.adminListener = ln
	server := s.admin
	s.routedAdmin.Store(server)
	s.background.Go(func() {
		if p := s.predecessor; p != nil {
			select {
			case <-p.reported:
			case <-s.lifetime.Done():
				_ = ln.Close()
				return
			}
		}
		if err := server.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
			s.log.Error("admin endpoint failed", "error", err)
		}
	})
}
