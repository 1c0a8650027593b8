// Package upgrade hands sockets and state to a new process.
package upgrade

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/endpoint"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/providers"
	"github.com/weirlb/weir/server/internal/reload"
	"github.com/weirlb/weir/server/internal/rollout"
	"github.com/weirlb/weir/server/internal/shutdown"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/topology"
)

// An upgrade replaces this process by another one without closing a listening socket:
//
//  1. This process starts the program again and passes copies of its listening sockets, and its state (offer).
//  2. The new process opens its entrypoints on them but serves nobody. When it is ready, it says so (ready).
//  3. This process stops receiving datagrams and passes what has changed since (takeOver). The new one serves (serving), and
//     this one stops accepting.
//  4. For the time of the probation, this process keeps its sockets. If the new one dies, this one serves again.
//  5. The new process ends the probation (settled). This one closes its sockets and exits once its connections have ended.
//
// Until step 3, this process serves as if nothing had happened.

// The kinds of messages between the two processes.
const (
	messageOffer    = "offer"
	messageCluster  = "cluster address" // asked for, and free
	messageWaiting  = "waiting"         // what the new process waits for
	messageReady    = "ready"
	messageTakeOver = "take over"
	messageTaking   = "taking over" // goes on; sent now and then before the next
	messageServing  = "serving"
	messageSettled  = "settled"
	messageReport   = "report" // of a replaced process
)

// takeOverTimeout is how long the new process may be silent in step 3. Clients wait meanwhile.
const takeOverTimeout = 5 * time.Second

// Options connect an upgrader to the rest of the server.
type Options struct {
	Loop      *control.Loop
	Topology  *topology.Topology
	Node      *node.Node
	Providers *providers.Manager
	Reload    *reload.Reloader
	Rollout   *rollout.Coordinator
	Endpoint  *endpoint.Endpoint
	Stop      *shutdown.Shutdown
	Systemd   *system.Systemd
	State     func() *admin.State

	Predecessor *Predecessor // nil unless an upgrade started this process
	Restartable bool         // the command line starts another server like this one
	Version     string
}

// Upgrader hands the sockets and the state of all parts to a successor, and takes them over from a predecessor. Only the
// control goroutine may call its methods, unless a method says otherwise.
type Upgrader struct {
	control.Stateless // replaced processes are passed on in the first report
	loop              *control.Loop
	log               *slog.Logger
	topology          *topology.Topology
	options           Options
	parts             []control.Part

	predecessor  *Predecessor
	successor    *successor     // nil unless the phase is Upgrading or Replaced
	restartLink  *handover.Link // systemd holds the other end for the next process; nil without a supervisor
	adminAddress string         // admin.address at the start
	memoryLimit  int64          // the runtime's limit if this is the only process

	replacedProcesses []*replacedProcess // those that still have connections
	endedCounters     []*admin.State     // last counters of the replaced processes that have ended
	replacedView      atomic.Pointer[replacedView]
}

// New returns an upgrader and connects the loop's relay to the replaced processes.
func New(o Options) *Upgrader {
	u := &Upgrader{loop: o.Loop, log: o.Loop.Log, topology: o.Topology, options: o, predecessor: o.Predecessor}
	o.Loop.Relay.Connect(func(kind string, value any) {
		for _, r := range u.replacedProcesses {
			_ = r.link.Send(kind, value) // fails only if the process is ending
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

// sendParcel adds the state of all parts to a parcel, and sends it to the successor.
func (u *Upgrader) sendParcel(n *successor, kind string, p *control.Parcel) error {
	defer p.Close()
	for _, part := range u.parts {
		part.Export(p)
	}
	if err := p.Err(); err != nil {
		return err
	}
	return n.link.Send(kind, p.Values, p.Files...)
}

// importParcel gives all parts their state from the predecessor.
func (u *Upgrader) importParcel(p *control.Parcel) error {
	for _, part := range u.parts {
		part.Import(p)
	}
	return p.Err()
}

// offeredSocket is a listening socket.
type offeredSocket struct {
	Kind       string `json:"kind"`                 // tcp, udp or admin
	Entrypoint string `json:"entrypoint,omitempty"` // name in the old configuration
	Loop       int    `json:"loop,omitempty"`
	Address    string `json:"address,omitempty"` // admin.address in the old configuration
}

// readiness is what the new process says when it could serve.
type readiness struct {
	PID     int    `json:"pid"`
	Version string `json:"version"`
	Unused  []int  `json:"unused,omitempty"` // indexes of sockets that its configuration does not have
}

// Reasons to refuse an upgrade.
var (
	errNotStartable = errors.New("upgrades are not available: weir was not started by its run command")
	errPID1         = errors.New("weir is process 1 of a container, which ends with it: replace the container instead, " +
		"and start the new one before the old one gets SIGTERM")
	errTooMany = fmt.Errorf("%d replaced processes still have connections: see weir status, and end some with SIGTERM", maxReplaced)
)

// Upgrade replaces this process. It returns when the new process serves, or an error if this one still does.
func (u *Upgrader) Upgrade(ctx context.Context, origin string, timeout, probation time.Duration) (admin.Upgraded, error) {
	return u.replace(ctx, origin, timeout, probation, u.startSuccessor)
}

// replace makes the process that start returns serve instead of this one.
func (u *Upgrader) replace(ctx context.Context, origin string, timeout, probation time.Duration, start func() (*successor, error)) (admin.Upgraded, error) {
	began := time.Now()
	var n *successor
	err := u.options.Rollout.AwaitIdle(ctx, began.Add(timeout/2))
	if err == nil {
		err = u.options.Reload.CheckNextStart() // the new process would start with these files
	}
	if err == nil {
		u.options.Providers.Save()
		err = control.ErrStopping
		u.loop.Do(ctx, func() {
			if err = rollout.ErrRollingOut; !u.options.Rollout.Busy() {
				n, err = start()
			}
		})
	}
	if err != nil {
		u.log.Error("upgrade refused", "origin", origin, "error", err)
		return admin.Upgraded{}, err
	}
	u.log.Info("upgrade begun", "origin", origin, "pid", n.process.Pid, "program", n.program)
	ready, err := u.awaitReady(ctx, n, began.Add(timeout))
	if err == nil {
		err = control.ErrStopping
		u.loop.Do(ctx, func() { err = u.handOver(n, ready, probation) })
	}
	if err != nil {
		err = errors.Join(err, ctx.Err())
		n.kill()
		u.loop.Call(u.endUpgrade)
		u.loop.Events.Warning(admin.Event{Kind: "upgrade-failed", Text: "upgrade failed; the old process goes on: " + err.Error()})
		u.log.Error("upgrade failed; this process goes on", "origin", origin, "pid", n.process.Pid, "error", err)
		return admin.Upgraded{}, err
	}
	u.log.Info("upgraded; the new process serves", "pid", ready.PID, "version", ready.Version, "took", time.Since(began).Round(time.Millisecond).String())
	return admin.Upgraded{PID: ready.PID, Version: ready.Version}, nil
}

// endUpgrade lets this process continue after its successor has failed.
func (u *Upgrader) endUpgrade() {
	u.setSuccessor(nil, control.Active)
	u.options.Node.Resume()
}

func (u *Upgrader) setSuccessor(n *successor, role control.Role) {
	u.successor = n
	u.loop.SetRole(role)
	u.shareMemory()
}

// BeginDrain ends the probation of the successor: this process closes its listening sockets for good and begins to shut down.
func (u *Upgrader) BeginDrain() {
	n := u.successor
	if u.loop.Phase().Stopping() || n == nil {
		return
	}
	u.options.Node.Leave() // the node still runs only if the successor is in no cluster
	u.options.Systemd.PassMainPID(n.pid)
	_ = n.admin.Close()
	u.eachHandedOver(n, func(_ string, e *topology.Entrypoint) { e.Release() })
	u.options.Stop.BeginReplaced()
	u.log.Info("replaced; waiting for open connections", "pid", n.pid, "connections", u.topology.OpenConnections())
}

// handOver makes the new process serve and stops accepting.
func (u *Upgrader) handOver(n *successor, r readiness, probation time.Duration) error {
	if u.loop.Phase().Stopping() {
		return control.ErrStopping
	}
	n.unused = unusedEntrypoints(n.sockets, r.Unused)
	p, flows := &control.Parcel{Stage: control.Transfer}, make(map[string][]l4.PassedFlow)
	u.eachHandedOver(n, func(name string, e *topology.Entrypoint) {
		flows[name] = e.HoldDatagrams()
		for _, f := range flows[name] {
			p.Files = append(p.Files, f.FD) // in the order of the sorted names, before the descriptors of the parts
		}
	})
	p.Put("flows", flows)
	p.Put("probation", probation)
	err := u.sendParcel(n, messageTakeOver, p)
	if err == nil {
		err = n.awaitServing()
	}
	if err != nil {
		n.kill() // first: it must not receive any more
		u.eachHandedOver(n, func(_ string, e *topology.Entrypoint) { e.ResumeDatagrams() })
		return fmt.Errorf("the new process was ready, and then failed to take over: %w", err)
	}
	n.pid = r.PID
	u.loop.SetRole(control.Replaced)
	u.endRestartLink() // the new process has its own
	u.eachHandedOver(n, func(_ string, e *topology.Entrypoint) { e.StopAccepting() })
	admin.OwnPath(u.options.Endpoint.Listener(), false)
	u.options.Endpoint.Release()
	u.loop.Go(func() { u.followSuccessor(n) })
	u.loop.Go(func() { u.reportTo(n) })
	return nil
}

// unusedEntrypoints returns the entrypoints of which the new process uses no socket.
func unusedEntrypoints(offered []offeredSocket, unused []int) map[string]bool {
	names := make(map[string]bool)
	for _, i := range unused {
		if i >= 0 && i < len(offered) && offered[i].Entrypoint != "" {
			names[offered[i].Entrypoint] = true
		}
	}
	for i, o := range offered {
		if !slices.Contains(unused, i) {
			delete(names, o.Entrypoint)
		}
	}
	return names
}

// eachHandedOver calls do for the entrypoints that the new process serves. The others go on until the end of the probation.
func (u *Upgrader) eachHandedOver(n *successor, do func(name string, e *topology.Entrypoint)) {
	for name, e := range u.topology.Entrypoints() {
		if !n.unused[name] {
			do(name, e)
		}
	}
}

// takeBack makes this process serve again if the new one has died during its probation.
func (u *Upgrader) takeBack(cause error) {
	if u.loop.Phase().Stopping() || u.successor == nil {
		return
	}
	n := u.successor
	_ = n.process.Kill() // two processes must not serve
	<-n.exited
	u.eachHandedOver(n, func(_ string, e *topology.Entrypoint) { e.Resume() })
	u.endUpgrade()
	u.awaitRestart()
	u.loop.Events.Warning(admin.Event{Kind: "upgrade-failed", Text: "the new process has died; the old one serves again"})
	u.log.Error("the new process has died; this one serves again", "pid", n.process.Pid, "state", n.state(), "error", cause)
	ln, err := admin.InheritListener(n.admin)
	if err != nil {
		u.log.Error("the admin endpoint is gone", "error", err)
		return
	}
	admin.OwnPath(ln, true)
	u.options.Endpoint.Serve(ln, u.topology.Plan(), nil)
}

// shareMemory divides the Go memory limit, which comes from the cgroup's, among the processes that run.
func (u *Upgrader) shareMemory() {
	processes := 1 + len(u.replacedProcesses)
	if u.loop.Phase().Role != control.Active {
		processes++
	}
	debug.SetMemoryLimit(u.memoryLimit / int64(processes))
}
