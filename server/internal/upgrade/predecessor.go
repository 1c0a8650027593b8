package upgrade

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime/debug"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/system"
)

// offerTimeout is how long a new process waits for the sockets.
const offerTimeout = 30 * time.Second

// Predecessor is the process that this one replaces. All methods do nothing on nil.
type Predecessor struct {
	link      *handover.Link
	parcel    control.Parcel // the offer
	sockets   []offeredSocket
	clustered bool // it is a cluster node
	pid       int
	files     []int // of the offered sockets; -1 = used or closed

	reported chan struct{} // closed when its counters are known; the admin endpoint waits for them

	// Run's goroutine only.
	waitingSent bool             // this process has said what it is waiting for
	process     *replacedProcess // set when this process serves
	settled     bool             // the predecessor need not be able to serve again
	probation   *time.Timer
}

// FindPredecessor returns the process that has started this one to be replaced, nil if there is none.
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
		return nil, fmt.Errorf("take over: message %q with %d sockets and %d descriptors", m.Kind, len(p.sockets), len(p.files))
	}
	return p, nil
}

// decodeOffer reads the keys of the offer that no other part owns.
func (p *Predecessor) decodeOffer(m *handover.Message) error {
	if err := m.Decode(&p.parcel.Values); err != nil {
		return err
	}
	p.pid = os.Getppid() // early releases send none, and start their successor themselves
	p.parcel.Get("pid", &p.pid)
	p.parcel.Get("clustered", &p.clustered)
	p.parcel.Get("sockets", &p.sockets)
	return p.parcel.Err()
}

// Fail tells the predecessor why this process gives up.
func (p *Predecessor) Fail(err error) {
	if p != nil && err != nil {
		_ = p.link.Fail(err) // fails only if the predecessor has ended
	}
}

// admin returns the listener of the admin endpoint if its address is still the configured one.
func (p *Predecessor) admin(address string) (net.Listener, error) {
	if p == nil {
		return nil, nil
	}
	for i, o := range p.sockets {
		if o.Kind == "admin" && o.Address == address {
			fd := p.files[i]
			p.files[i] = -1
			return admin.InheritListener(os.NewFile(uintptr(fd), "admin"))
		}
	}
	return nil, nil
}

// Inherit takes over the predecessor's sockets, state and cluster address, if there is a predecessor. Call it when the
// topology is open, before the first plan is applied.
func (u *Upgrader) Inherit() error {
	u.memoryLimit = debug.SetMemoryLimit(-1)
	u.shareMemory()
	p := u.predecessor
	if p == nil {
		return nil
	}
	var sockets []l4.PassedSocket
	var names []string
	for i, o := range p.sockets {
		if o.Kind != "admin" {
			sockets = append(sockets, l4.PassedSocket{FD: p.files[i], UDP: o.Kind == "udp", Loop: o.Loop})
			names = append(names, o.Entrypoint)
		}
	}
	if err := errors.Join(u.importParcel(&p.parcel), u.topology.InheritSockets(sockets, names)); err != nil {
		return fmt.Errorf("take over: %w", err)
	}
	p.parcel = control.Parcel{}
	return p.takeClusterAddress()
}

// unused closes the sockets that no entrypoint uses and returns their indexes.
func (p *Predecessor) unused(engine *l4.Server) []int {
	var indexes []int
	for _, fd := range engine.DropInherited() {
		for i := range p.files {
			if p.files[i] == fd {
				indexes = append(indexes, i)
			}
		}
	}
	for i, o := range p.sockets {
		if o.Kind == "admin" {
			closeDescriptors(p.files[i : i+1])
		}
	}
	p.files = nil
	return indexes
}

// ReportWaiting tells the predecessor, once, what this process is waiting for.
func (u *Upgrader) ReportWaiting(reasons []string) {
	if p := u.predecessor; p != nil && !p.waitingSent {
		p.waitingSent = true
		_ = p.link.Send(messageWaiting, reasons) // handlePredecessor notices a broken link
	}
}

// ReportReady tells the predecessor that this process could serve.
func (u *Upgrader) ReportReady() {
	if p := u.predecessor; p != nil {
		_ = p.link.Send(messageReady, readiness{PID: os.Getpid(), Version: u.options.Version, Unused: p.unused(u.topology.Engine())})
	}
}

// AdminGate returns a channel that is closed when the admin endpoint may serve, or nil if it need not wait. The endpoint
// waits for the predecessor's counters, so that totals never appear to drop.
func (u *Upgrader) AdminGate() <-chan struct{} {
	if u.predecessor == nil {
		return nil
	}
	return u.predecessor.reported
}

// handlePredecessor handles a message of the predecessor, or its end.
func (u *Upgrader) handlePredecessor(m *handover.Message, err error) {
	p := u.predecessor
	switch {
	case p.process != nil:
		u.handleReport(p.process, m, err)
		p.openAdmin()
	case err != nil:
		u.log.Error("the process to replace has ended or given up the upgrade", "error", err)
		u.loop.SetStopping(time.Now())
		u.loop.Exit()
	case m.Kind == messageTakeOver:
		if err := u.takeOver(m); err != nil {
			p.Fail(err)
		}
	default:
		m.CloseFiles()
	}
}

// openAdmin lets the admin endpoint serve.
func (p *Predecessor) openAdmin() {
	select {
	case <-p.reported:
	default:
		close(p.reported)
	}
}

// takeOver makes this process serve.
func (u *Upgrader) takeOver(m *handover.Message) error {
	transfer := &control.Parcel{Stage: control.Transfer, Files: m.Files}
	defer func() { closeDescriptors(transfer.Files) }()
	if err := m.Decode(&transfer.Values); err != nil {
		return err
	}
	var flows map[string][]l4.PassedFlow
	var probation time.Duration
	transfer.Get("flows", &flows)
	transfer.Get("probation", &probation)
	files := make(map[string][]int)
	for _, name := range control.SortedKeys(flows) {
		files[name] = transfer.Take(len(flows[name]))
	}
	if err := u.importParcel(transfer); err != nil {
		return err // the predecessor kills this process
	}
	u.topology.EndStandby()
	for _, name := range control.SortedKeys(flows) {
		u.continueFlows(name, flows[name], files[name])
	}
	for _, e := range u.topology.Entrypoints() {
		e.Resume()
	}
	u.loop.SetRole(control.Active)
	p := u.predecessor
	old := p.pid
	p.process = u.addReplaced(p.link, report{Process: admin.OldProcess{PID: old}})
	p.probation = time.AfterFunc(probation, func() { u.loop.Call(u.Settle) })
	admin.OwnPath(u.options.Endpoint.Listener(), true)
	u.loop.Events.Info(admin.Event{Kind: "upgrade", Text: fmt.Sprintf("process %d serves instead of %d", os.Getpid(), old)})
	u.log.Info("serving instead of another process", "pid", old)
	u.awaitRestart()
	u.options.Systemd.NotifyReady()
	return p.link.Send(messageServing, nil)
}

// flowsAtOnce is how many flows are taken over between two messages to the process that waits.
const flowsAtOnce = 100

// continueFlows takes over the UDP flows of an entrypoint. files has the descriptor of each flow.
func (u *Upgrader) continueFlows(name string, flows []l4.PassedFlow, files []int) {
	e := u.topology.Entrypoint(name)
	if len(files) == 0 || e == nil || e.UDP() == nil {
		closeDescriptors(files)
		return
	}
	for i, fd := range files {
		flows[i].FD = fd
	}
	n := 0
	for chunk := range slices.Chunk(flows, flowsAtOnce) {
		n += e.UDP().Continue(chunk, u.topology.LiveBackend)
		_ = u.predecessor.link.Send(messageTaking, nil) // sending messageServing returns the same error
	}
	u.log.Debug("UDP flows taken over", "entrypoint", name, "flows", n, "of", len(flows))
}

// Settle ends the probation: the predecessor closes its sockets.
func (u *Upgrader) Settle() {
	p := u.predecessor
	if p == nil || p.settled || p.process == nil {
		return
	}
	p.settled = true
	p.probation.Stop()
	_ = p.link.Send(messageSettled, nil) // fails only if the predecessor has ended
}

// ListenAdmin opens the admin endpoint, or takes over its socket.
func (u *Upgrader) ListenAdmin(address string) (net.Listener, error) {
	u.adminAddress = address
	ln, err := u.predecessor.admin(address)
	if err == nil && ln == nil {
		ln, err = admin.Listen(address)
	}
	if addr, parseErr := netip.ParseAddrPort(address); parseErr == nil {
		err = system.ExplainListenError(err, "tcp", addr)
	}
	return ln, err
}

// clusterAddressTimeout is how long the new process waits until the address is free.
const clusterAddressTimeout = 10 * time.Second

// takeClusterAddress makes the predecessor close its node.
func (p *Predecessor) takeClusterAddress() error {
	if !p.clustered {
		return nil
	}
	if err := p.link.Send(messageCluster, nil); err != nil {
		return err
	}
	m, err := p.link.Receive(time.Now().Add(clusterAddressTimeout))
	if err != nil {
		return fmt.Errorf("take over the cluster's address: %w", err)
	}
	m.CloseFiles()
	if m.Kind != messageCluster {
		return fmt.Errorf("take over the cluster's address: message %q", m.Kind)
	}
	return nil
}
