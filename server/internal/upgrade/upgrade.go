// Package upgrade hands sockets and state to a new process.
package upgrade

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/account"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/endpoint"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/overload"
	"github.com/weirlb/weir/server/internal/providers"
	"github.com/weirlb/weir/server/internal/reload"
	"github.com/weirlb/weir/server/internal/rollout"
	"github.com/weirlb/weir/server/internal/shutdown"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/topology"
)

// An upgrade replaces the old process by a new one without closing a listening socket:
//
//  1. The old process starts the program again, and sends its state and copies of its listening sockets (offer).
//  2. The new process opens its entrypoints on these sockets without serving, and reports when it could serve (ready).
//  3. The old process stops accepting and receiving, and sends its UDP flows, connection counts and latest state (take
//     over). The new process begins to serve (serving).
//  4. During the probation, the old process keeps its sockets. If the new process dies, the old process serves again.
//  5. The new process ends the probation (settled). The old process closes its sockets, moves its relayed
//     connections to the new process (see connections.go), and exits when it has no connection left.
//
// Until step 3, the old process serves as usual.

// The kinds of messages between the two processes. They are a protocol between releases.
const (
	messageOffer    = "offer"
	messageCluster  = "cluster address" // requests the cluster node's address, or confirms that the address is free
	messageWaiting  = "waiting"         // lists what the new process is waiting for
	messageReady    = "ready"
	messageTakeOver = "take over"
	messageProgress = "taking over" // a keepalive until messageServing
	messageServing  = "serving"
	messageSettled  = "settled"
	messageReport   = "report" // carries the counters of a replaced process
)

// Options connect an upgrader to the rest of the server.
type Options struct {
	Loop      *control.Loop
	Topology  *topology.Topology
	Node      *node.Node
	Account   *account.Account
	Providers *providers.Manager
	Reload    *reload.Reloader
	Rollout   *rollout.Coordinator
	Endpoint  *endpoint.Endpoint
	Shutdown  *shutdown.Shutdown
	Systemd   *system.Systemd
	Overload  *overload.Manager
	State     func() *admin.State

	Predecessor *Predecessor // nil unless an upgrade started this process
	Restartable bool         // the command line starts another server like this one
	Version     string
}

// Upgrader hands the sockets and the state of all parts to a successor, and takes them over from a predecessor. Only
// the control goroutine may call its methods, unless a method says otherwise.
type Upgrader struct {
	control.Stateless // the first report passes on the replaced processes
	loop              *control.Loop
	log               *slog.Logger
	topology          *topology.Topology
	options           Options
	parts             []control.Part

	predecessor  *Predecessor
	successor    *successor     // nil unless the role is Upgrading or Replaced
	restartLink  *handover.Link // systemd holds the other end for the next process; nil without a supervisor
	adminAddress string         // admin.address at the start

	replaced      []*replacedProcess // the replaced processes that still have connections
	endedCounters []*admin.State     // the final counters of the replaced processes that have exited
	replacedView  atomic.Pointer[replacedView]
}

// New returns an upgrader and connects the loop's relay to the replaced processes.
func New(o Options) *Upgrader {
	u := &Upgrader{loop: o.Loop, log: o.Loop.Log, topology: o.Topology, options: o, predecessor: o.Predecessor}
	o.Loop.Relay.Connect(func(kind string, value any) {
		for _, r := range u.replaced {
			_ = r.link.Send(kind, value) // fails only if the process is exiting
		}
	})
	return u
}

// SetParts sets the parts whose state is handed over, in order.
func (u *Upgrader) SetParts(parts []control.Part) { u.parts = parts }

// Start implements control.Starter.
func (u *Upgrader) Start() {
	if u.predecessor != nil {
		u.follow(u.predecessor.link, u.handlePredecessor)
	} else {
		u.awaitRestart()
	}
}

// Reasons to refuse an upgrade.
var (
	errNotRestartable = errors.New("upgrades are not available: weir was not started by its run command")
	errPID1           = errors.New("weir is process 1 of a container, which would exit with it: " +
		"replace the container instead, and start the new container before the old one gets SIGTERM")
	errTooManyReplaced = fmt.Errorf("%d replaced processes still have connections: "+
		"see weir status, and stop some with SIGTERM", maxReplaced)
)

// Upgrade replaces this process by a new one. It returns when the new process serves, or with an error if this process
// still does. Any goroutine except the control goroutine may call it.
func (u *Upgrader) Upgrade(ctx context.Context, origin string,
	timeout, probation time.Duration) (admin.Upgraded, error) {
	return u.replace(ctx, origin, timeout, probation, u.startSuccessor)
}

// replace hands over to the successor that start returns. start runs on the control goroutine.
func (u *Upgrader) replace(
	ctx context.Context, origin string, timeout, probation time.Duration, start func() (*successor, error),
) (admin.Upgraded, error) {
	began := time.Now()
	s, err := u.begin(ctx, began.Add(timeout/2), start)
	if err != nil {
		u.log.Error("upgrade refused", "origin", origin, "error", err)
		return admin.Upgraded{}, err
	}
	u.log.Info("upgrade begun", "origin", origin, "pid", s.process.Pid, "program", s.program)
	ready, err := u.awaitReady(ctx, s, began.Add(timeout))
	if err == nil && !u.loop.Do(ctx, func() { err = u.handOver(s, ready, probation) }) {
		err = control.ErrStopping
	}
	if err != nil {
		err = errors.Join(err, ctx.Err())
		s.kill()
		u.loop.Call(u.abort)
		text := "upgrade failed; the old process keeps serving: " + err.Error()
		u.loop.Events.Warning(admin.Event{Kind: "upgrade-failed", Text: text})
		u.log.Error("upgrade failed; this process keeps serving", "origin", origin, "pid", s.process.Pid, "error", err)
		return admin.Upgraded{}, err
	}
	took := time.Since(began).Round(time.Millisecond)
	u.log.Info("upgraded; the new process serves", "pid", ready.PID, "version", ready.Version, "took", took.String())
	return admin.Upgraded{PID: ready.PID, Version: ready.Version}, nil
}

// begin waits until the deadline for a rollout to end, checks the files that the successor will load, and calls start.
func (u *Upgrader) begin(ctx context.Context, deadline time.Time,
	start func() (*successor, error)) (s *successor, err error) {
	if err := u.options.Rollout.AwaitIdle(ctx, deadline); err != nil {
		return nil, err
	}
	if err := u.options.Reload.CheckNextStart(); err != nil {
		return nil, err
	}
	u.options.Providers.Save()
	err = control.ErrStopping
	u.loop.Do(ctx, func() {
		switch phase := u.loop.Phase(); {
		case u.options.Rollout.Busy():
			err = rollout.ErrRollingOut
		case phase.Stopping():
		case phase.Role != control.Active:
			err = control.ErrUpgrading
		default:
			s, err = start()
		}
	})
	return s, err
}

// abort makes this process the active one again after its successor has failed.
func (u *Upgrader) abort() {
	u.options.Reload.SaveHistory() // the successor may have recorded its configuration as the active one
	u.setSuccessor(nil, control.Active)
	u.options.Node.Resume()
}

func (u *Upgrader) setSuccessor(s *successor, role control.Role) {
	u.successor = s
	u.loop.SetRole(role)
	u.shareMemory()
}

// sendParcel adds the state of all parts to a parcel, and sends it to the successor.
func (u *Upgrader) sendParcel(s *successor, kind string, p *control.Parcel) error {
	defer p.Close()
	for _, part := range u.parts {
		part.Export(p)
	}
	if err := p.Err(); err != nil {
		return err
	}
	return s.link.Send(kind, p.Values, p.Files...)
}

// handOver makes the successor serve, and stops accepting.
func (u *Upgrader) handOver(s *successor, ready readyMessage, probation time.Duration) error {
	if u.loop.Phase().Stopping() {
		return control.ErrStopping
	}
	s.entrypoints = make(map[string]bool)
	for i, socket := range s.sockets {
		s.entrypoints[socket.Entrypoint] = s.entrypoints[socket.Entrypoint] || !slices.Contains(ready.Unused, i)
	}
	p, flows := &control.Parcel{Stage: control.Transfer}, make(map[string][]l4.PassedFlow)
	for name, e := range u.handedOver(s) {
		flows[name] = e.Hold()
		for _, f := range flows[name] {
			p.Files = append(p.Files, f.FD) // in the order of the sorted names, before the descriptors of the parts
		}
	}
	p.Put("flows", flows)
	p.Put("probation", probation)
	err := u.sendParcel(s, messageTakeOver, p)
	if err == nil {
		err = s.awaitServing()
	}
	if err != nil {
		s.kill() // first, so that it receives no more datagrams
		for _, e := range u.handedOver(s) {
			e.Resume()
		}
		return fmt.Errorf("the new process was ready, and then failed to take over: %w", err)
	}
	s.pid = ready.PID
	u.loop.SetRole(control.Replaced)
	u.closeRestartLink() // the successor has its own
	for _, e := range u.handedOver(s) {
		e.StopAccepting()
	}
	admin.OwnPath(u.options.Endpoint.Listener(), false)
	u.options.Endpoint.Release()
	u.follow(s.link, u.handleSuccessor)
	ctx, cancel := context.WithCancel(u.loop.Context())
	s.stopReports = cancel
	u.loop.Go(func() { u.reportTo(ctx, s) })
	return nil
}

// handedOver yields the entrypoints that the successor serves, sorted by name. This process serves the other
// entrypoints until the probation ends.
func (u *Upgrader) handedOver(s *successor) iter.Seq2[string, *topology.Entrypoint] {
	return func(yield func(string, *topology.Entrypoint) bool) {
		for name, e := range u.topology.Entrypoints() {
			if used, offered := s.entrypoints[name]; (used || !offered) && !yield(name, e) {
				return
			}
		}
	}
}

// handleSuccessor handles a message from the successor after the handover, or the successor's exit.
func (u *Upgrader) handleSuccessor(m *handover.Message, err error) {
	if err != nil {
		u.rollBack(err)
		return
	}
	u.options.Account.Reporter().Receive(m)
	m.CloseFiles()
	if m.Kind == messageSettled {
		u.BeginDrain()
	} else {
		u.loop.Relay.Deliver(m.Kind, m.Decode)
	}
}

// BeginDrain ends the successor's probation. This process closes its listening sockets and begins to shut down.
func (u *Upgrader) BeginDrain() {
	s := u.successor
	if u.loop.Phase().Stopping() || s == nil {
		return
	}
	u.options.Node.Leave() // the node still runs only if the successor is in no cluster
	u.options.Systemd.PassMainPID(s.pid)
	_ = s.admin.Close()
	for _, r := range s.passed {
		_ = r.link.Close()
	}
	for _, e := range u.handedOver(s) {
		e.Release()
	}
	if u.topology.Plan().UpgradeMoves {
		moveConnections(u.loop, u.topology.Engine(), s, &u.options.Account.Reporter().Moving)
	}
	u.options.Shutdown.BeginReplaced()
	u.log.Info("replaced; waiting for open connections", "pid", s.pid, "connections", u.topology.OpenConnections())
}

// rollBack makes this process serve again if the successor has died during its probation.
func (u *Upgrader) rollBack(cause error) {
	s := u.successor
	if u.loop.Phase().Stopping() || s == nil {
		return
	}
	_ = s.process.Kill() // two processes must not serve
	<-s.exited
	s.stopReports()
	u.loop.SetRole(control.Active)
	for _, r := range s.passed {
		u.followReplaced(r)
	}
	u.publishReplaced()
	u.options.Account.RollBack()
	for _, e := range u.handedOver(s) {
		e.Resume()
	}
	u.abort()
	u.awaitRestart()
	const text = "the new process has died; the old one serves again"
	u.loop.Events.Warning(admin.Event{Kind: "upgrade-failed", Text: text})
	u.log.Error("the new process has died; this one serves again", "pid", s.process.Pid, "state", s.state(),
		"error", cause)
	ln, err := admin.InheritListener(s.admin)
	if err != nil {
		u.log.Error("cannot reopen the admin endpoint", "error", err)
		return
	}
	admin.OwnPath(ln, true)
	u.options.Endpoint.Serve(ln, u.topology.Plan(), nil)
}

// shareMemory divides the Go memory limit among the running processes.
func (u *Upgrader) shareMemory() {
	processes := 1 + len(u.replaced)
	if u.loop.Phase().Role != control.Active {
		processes++
	}
	u.options.Overload.ShareMemory(processes)
}
