package upgrade

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	offerTimeout          = 30 * time.Second // how long a new process waits for the sockets
	clusterAddressTimeout = 10 * time.Second // how long it waits until the cluster node's address is free
	flowBatch             = 100              // how many UDP flows it takes over between two progress messages
)

// Predecessor is the process that this one replaces.
type Predecessor struct {
	link      *handover.Link
	offer     control.Parcel
	sockets   []offeredSocket
	files     []int // the descriptors of the offered sockets; -1 for a socket that the admin endpoint has taken
	clustered bool  // the predecessor is a cluster node
	pid       int
	reported  chan struct{} // closed when the predecessor's counters are known, or it has exited

	// Only the control goroutine uses the remaining fields.
	waitingSent bool             // this process has sent messageWaiting
	process     *replacedProcess // nil until this process serves
	probation   *time.Timer      // nil unless this process is on probation
}

// FindPredecessor receives the offer of the process that this one is to replace. It returns nil if there is none.
func FindPredecessor() (*Predecessor, error) {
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
	p := &Predecessor{link: link, files: m.Files, reported: make(chan struct{})}
	if err := p.decodeOffer(m); err != nil {
		return nil, fmt.Errorf("take over: %w", err)
	}
	if m.Kind != messageOffer || len(p.sockets) != len(p.files) {
		return nil, fmt.Errorf("take over: message %q with %d sockets and %d descriptors",
			m.Kind, len(p.sockets), len(p.files))
	}
	return p, nil
}

// decodeOffer reads the keys of the offer that no other part owns.
func (p *Predecessor) decodeOffer(m *handover.Message) error {
	if err := m.Decode(&p.offer.Values); err != nil {
		return err
	}
	p.offer.Get("pid", &p.pid)
	p.offer.Get("clustered", &p.clustered)
	p.offer.Get("sockets", &p.sockets)
	return p.offer.Err()
}

// PID returns the predecessor's process ID.
func (p *Predecessor) PID() int { return p.pid }

// Fail sends the predecessor the reason why this process gives up. It does nothing if p or err is nil.
func (p *Predecessor) Fail(err error) {
	if p != nil && err != nil {
		_ = p.link.Fail(err) // fails only if the predecessor has exited
	}
}

// ListenAdmin opens the admin endpoint's socket. It takes over the predecessor's socket if the address is unchanged.
// If the port is in use, it tries as many of the following ports as spare says.
func (u *Upgrader) ListenAdmin(address string, spare int) (ln net.Listener, err error) {
	u.adminAddress = address
	p, i := u.predecessor, -1
	if p != nil {
		i = slices.IndexFunc(p.sockets, func(s offeredSocket) bool { return s.Kind == "admin" })
	}
	if i >= 0 && p.sockets[i].Address == address {
		ln, err = admin.InheritListener(os.NewFile(uintptr(p.files[i]), "admin"))
		p.files[i] = -1
	} else {
		ln, err = admin.Listen(address)
	}
	if i >= 0 && errors.Is(err, syscall.EADDRINUSE) {
		ln, err = system.ListenBeside(p.files[i], address)
	}
	addr, parseErr := netip.ParseAddrPort(address)
	if parseErr != nil {
		return ln, err
	}
	if !errors.Is(err, syscall.EADDRINUSE) {
		return ln, system.ExplainListenError(err, "tcp", addr)
	}
	for port := int(addr.Port()) + 1; port <= min(int(addr.Port())+spare, math.MaxUint16); port++ {
		next := netip.AddrPortFrom(addr.Addr(), uint16(port)).String()
		if ln, err := admin.Listen(next); err == nil {
			u.log.Warn("the admin endpoint uses another port, because "+address+" is in use", "admin", next,
				"remedy", "name this instance in commands, as in: weir status --admin "+next)
			return ln, nil
		}
	}
	return nil, fmt.Errorf("%w; a second weir needs its own admin endpoint, as in --admin 127.0.0.1:%d",
		system.ExplainListenError(err, "tcp", addr), addr.Port()+1)
}

// AdminGate returns a channel that is closed when the admin endpoint may serve, or nil if it need not wait. The
// endpoint waits for the predecessor's counters, so that totals never appear to drop.
func (u *Upgrader) AdminGate() <-chan struct{} {
	if u.predecessor == nil {
		return nil
	}
	return u.predecessor.reported
}

// Inherit takes over the predecessor's sockets, state and cluster address, if there is a predecessor. Call it when the
// topology is open, before the first plan is applied.
func (u *Upgrader) Inherit() error {
	u.shareMemory()
	p := u.predecessor
	if p == nil {
		return nil
	}
	var sockets []l4.PassedSocket
	var names []string
	for i, s := range p.sockets {
		if s.Kind != "admin" {
			sockets = append(sockets, l4.PassedSocket{FD: p.files[i], UDP: s.Kind == "udp", Loop: s.Loop})
			names = append(names, s.Entrypoint)
		}
	}
	if err := errors.Join(u.importParcel(&p.offer), u.topology.InheritSockets(sockets, names)); err != nil {
		return fmt.Errorf("take over: %w", err)
	}
	p.offer = control.Parcel{} // frees the memory
	last, err := p.requestClusterAddress()
	for _, part := range u.parts {
		if suspended, ok := part.(control.SuspendedPart); ok {
			suspended.ImportSuspended(&last)
		}
	}
	return errors.Join(err, last.Err())
}

// importParcel gives each part its state from the predecessor.
func (u *Upgrader) importParcel(p *control.Parcel) error {
	for _, part := range u.parts {
		part.Import(p)
	}
	return p.Err()
}

// requestClusterAddress makes the predecessor close its cluster node, and returns the state at that time.
func (p *Predecessor) requestClusterAddress() (last control.Parcel, err error) {
	if !p.clustered {
		return last, nil
	}
	if err := p.link.Send(messageCluster, nil); err != nil {
		return last, err
	}
	m, err := p.link.Receive(time.Now().Add(clusterAddressTimeout))
	if err != nil {
		return last, fmt.Errorf("take over the cluster's address: %w", err)
	}
	m.CloseFiles()
	if m.Kind != messageCluster {
		return last, fmt.Errorf("take over the cluster's address: message %q", m.Kind)
	}
	err = m.Decode(&last.Values)
	return last, err
}

// ReportWaiting sends the predecessor, once, what this process is waiting for.
func (u *Upgrader) ReportWaiting(reasons []string) {
	if p := u.predecessor; p != nil && !p.waitingSent {
		p.waitingSent = true
		_ = p.link.Send(messageWaiting, reasons) // handlePredecessor notices a broken link
	}
}

// ReportReady closes the offered sockets that this process does not use, and notifies the predecessor that this process
// could serve.
func (u *Upgrader) ReportReady() {
	p := u.predecessor
	if p == nil {
		return
	}
	ready := readyMessage{PID: os.Getpid(), Version: u.options.Version}
	dropped := u.topology.Engine().DropInherited()
	for i, fd := range p.files {
		if p.sockets[i].Kind == "admin" {
			closeDescriptors(fd)
		} else if slices.Contains(dropped, fd) {
			ready.Unused = append(ready.Unused, i)
		}
	}
	p.files = nil
	_ = p.link.Send(messageReady, ready) // handlePredecessor notices a broken link
}

// handlePredecessor handles a message from the predecessor, or the predecessor's exit.
func (u *Upgrader) handlePredecessor(m *handover.Message, err error) {
	p := u.predecessor
	switch {
	case p.process != nil:
		u.handleReport(p.process, m, err)
		select {
		case <-p.reported:
		default:
			if err != nil || m.Kind == messageReport {
				close(p.reported)
			}
		}
	case err != nil:
		u.log.Error("the old process has exited or aborted the upgrade", "error", err)
		u.loop.SetStopping(time.Now())
		u.loop.Exit()
	case m.Kind == messageTakeOver:
		p.Fail(u.takeOver(m)) // after an error, the predecessor kills this process
	default:
		m.CloseFiles()
	}
}

// takeOver makes this process serve.
func (u *Upgrader) takeOver(m *handover.Message) error {
	transfer := &control.Parcel{Stage: control.Transfer, Files: m.Files}
	defer func() { closeDescriptors(transfer.Files...) }()
	if err := m.Decode(&transfer.Values); err != nil {
		return err
	}
	var flows map[string][]l4.PassedFlow
	var probation time.Duration
	transfer.Get("flows", &flows)
	transfer.Get("probation", &probation)
	names, files := control.SortedKeys(flows), make(map[string][]int)
	for _, name := range names {
		files[name] = transfer.Take(len(flows[name]))
	}
	if err := u.importParcel(transfer); err != nil {
		return err
	}
	u.topology.EndStandby()
	for _, name := range names {
		u.continueFlows(name, flows[name], files[name])
	}
	for _, e := range u.topology.Entrypoints() {
		e.Resume()
	}
	u.loop.SetRole(control.Active)
	u.topology.Drains().Reschedule(time.Now())
	p := u.predecessor
	p.process = &replacedProcess{p.link, report{Process: admin.OldProcess{PID: p.pid}}}
	u.replaced = append(u.replaced, p.process)
	p.probation = time.AfterFunc(probation, func() { u.loop.Call(u.EndProbation) })
	admin.OwnPath(u.options.Endpoint.Listener(), true)
	text := fmt.Sprintf("upgraded: process %d serves instead of %d", os.Getpid(), p.pid)
	u.loop.Events.Info(admin.Event{Kind: "upgrade", Text: text})
	u.log.Info("serving instead of another process", "pid", p.pid)
	u.awaitRestart()
	u.options.Systemd.NotifyReady()
	return p.link.Send(messageServing, nil)
}

// continueFlows takes over the UDP flows of an entrypoint. files has the descriptor of each flow.
func (u *Upgrader) continueFlows(name string, flows []l4.PassedFlow, files []int) {
	if len(files) == 0 {
		return
	}
	e, find := topology.FlowTargets(u.topology, name, flows[0].Key.Local)
	if e == nil || e.UDP() == nil {
		closeDescriptors(files...)
		return
	}
	for i, fd := range files {
		flows[i].FD = fd
	}
	n := 0
	for batch := range slices.Chunk(flows, flowBatch) {
		n += e.UDP().Continue(batch, find)
		_ = u.predecessor.link.Send(messageProgress, nil) // sending messageServing returns the same error
	}
	u.log.Debug("UDP flows taken over", "entrypoint", name, "flows", n, "of", len(flows))
}

// BeforeApply ends the probation if a plan closes listening sockets. The predecessor's copies would otherwise keep getting
// clients, and serve none.
func (u *Upgrader) BeforeApply(to *plan.Plan) {
	if u.predecessor == nil || u.predecessor.probation == nil {
		return
	}
	socketsOf := func(e plan.Entrypoint) string { return fmt.Sprint(e.Network(), e.Addrs, e.PrivatePort) }
	kept := make(map[string]bool)
	for _, e := range to.Entrypoints {
		kept[socketsOf(e)] = true
	}
	for _, e := range u.topology.Plan().Entrypoints {
		if !kept[socketsOf(e)] {
			u.EndProbation()
		}
	}
}

// EndProbation ends the probation of this process, if there is one. The predecessor then closes its sockets.
func (u *Upgrader) EndProbation() {
	if p := u.predecessor; p != nil && p.probation != nil {
		p.probation.Stop()
		p.probation = nil
		_ = p.link.Send(messageSettled, nil) // fails only if the predecessor has exited
	}
}

// closeDescriptors closes inherited descriptors, and skips negative numbers.
func closeDescriptors(files ...int) {
	for _, fd := range files {
		if fd >= 0 {
			_ = syscall.Close(fd)
		}
	}
}
