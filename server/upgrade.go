package server

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/network/bgp"
	"github.com/weirlb/weir/l4"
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
	messageReopen   = "reopen logs"
	messageReport   = "report" // of a replaced process
	messageOrders   = "orders" // of operators, for a replaced process
	messageHold     = "hold"   // of a service, or its release, for a replaced process
	messageReloaded = "reloaded"
)

// takeOverTimeout is how long the new process may be silent in step 3. Clients wait meanwhile.
const takeOverTimeout = 5 * time.Second

// offer is what the new process gets first. Its descriptors are those of Sockets.
type offer struct {
	Sockets   []offeredSocket `json:"sockets"`
	State     inheritedState  `json:"state"`
	Clustered bool            `json:"clustered,omitempty"` // this process is a node of a cluster
	PID       int             `json:"pid,omitempty"`       // of this process; 0 = the parent
	Addresses addressHandover `json:"addresses,omitzero"`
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

// takeOver makes the new process serve.
type takeOver struct {
	Orders    []cluster.OperatorOrder    `json:"orders"`
	Holds     []heldState                `json:"holds,omitempty"`
	Flows     map[string][]l4.PassedFlow `json:"flows"`            // by entrypoint; the descriptors are in the order of the sorted names
	Routes    []bgp.Passed               `json:"routes,omitempty"` // sessions with routers; their descriptors come next
	Probation time.Duration              `json:"probation"`
}

// Reasons to refuse an upgrade.
var (
	errUpgrading    = errors.New("an upgrade is under way already: wait for its end")
	errNotStartable = errors.New("upgrades are not available: weir was not started by its run command")
	errPID1         = errors.New("weir is process 1 of a container, which ends with it: replace the container instead, " +
		"and start the new one before the old one gets SIGTERM")
	errTooMany = fmt.Errorf("%d replaced processes still have connections: see weir status, and end some with SIGTERM", maxReplaced)
)

// upgrade replaces this process. It returns when the new process serves, or an error if this one still does.
func (s *Server) upgrade(ctx context.Context, origin string, timeout, probation time.Duration) (admin.Upgraded, error) {
	return s.replace(ctx, origin, timeout, probation, s.startSuccessor)
}

// replace makes the process that start returns serve instead of this one.
func (s *Server) replace(ctx context.Context, origin string, timeout, probation time.Duration, start func() (*successor, error)) (admin.Upgraded, error) {
	began := time.Now()
	var n *successor
	err := s.rollouts.awaitIdle(ctx, began.Add(timeout/2))
	if err == nil {
		err = s.checkNextStart() // the new process would start with these files
	}
	if err == nil {
		s.saveProviders(s.providersFile(), s.providers.found.Load())
		err = errStopping
		s.do(ctx, func() {
			if err = errRollingOut; !s.rollouts.working() {
				n, err = start()
			}
		})
	}
	if err != nil {
		s.log.Error("upgrade refused", "origin", origin, "error", err)
		return admin.Upgraded{}, err
	}
	s.log.Info("upgrade begun", "origin", origin, "pid", n.process.Pid, "program", n.program)
	ready, err := s.awaitReady(ctx, n, began.Add(timeout))
	if err == nil {
		err = errStopping
		s.do(ctx, func() { err = s.handOver(n, ready, probation) })
	}
	if err != nil {
		err = errors.Join(err, ctx.Err())
		n.kill()
		s.do(s.lifetime, s.endUpgrade)
		s.events.warning(admin.Event{Kind: "upgrade-failed", Text: "upgrade failed; the old process goes on: " + err.Error()})
		s.log.Error("upgrade failed; this process goes on", "origin", origin, "pid", n.process.Pid, "error", err)
		return admin.Upgraded{}, err
	}
	s.log.Info("upgraded; the new process serves", "pid", ready.PID, "version", ready.Version, "took", time.Since(began).Round(time.Millisecond).String())
	return admin.Upgraded{PID: ready.PID, Version: ready.Version}, nil
}

// endUpgrade lets this process go on after the new one has failed.
func (s *Server) endUpgrade() {
	s.successor = nil
	s.shareMemory()
	s.resumeCluster()
	if s.reload.missed {
		s.reload.missed = false
		s.requestReload("file change during an upgrade", false, nil)
	}
}

// handOver makes the new process serve and stops accepting.
func (s *Server) handOver(n *successor, r readiness, probation time.Duration) error {
	if s.stop.begun {
		return errStopping
	}
	n.unused = unusedEntrypoints(n.sockets, r.Unused)
	t, files := takeOver{Orders: s.orders.All(), Holds: s.holdStates(), Flows: make(map[string][]l4.PassedFlow), Probation: probation}, []int(nil)
	s.eachHandedOver(n, func(name string, e *entrypoint) {
		t.Flows[name] = e.holdDatagrams()
		for _, f := range t.Flows[name] {
			files = append(files, f.FD)
		}
	})
	var sessions []int
	t.Routes, sessions = s.passRoutes()
	err := n.link.Send(messageTakeOver, t, append(files, sessions...)...)
	for _, p := range t.Routes {
		_ = p.File.Close()
	}
	if err == nil {
		err = n.awaitServing()
	}
	if err != nil {
		n.kill() // first: it must not receive any more
		s.eachHandedOver(n, func(_ string, e *entrypoint) { e.resumeDatagrams() })
		return fmt.Errorf("the new process was ready, and then failed to take over: %w", err)
	}
	n.serving, n.pid = true, r.PID
	s.stopOrdering()
	s.endRestartLink() // the new process has its own
	s.eachHandedOver(n, func(_ string, e *entrypoint) { e.replaced() })
	admin.OwnPath(s.adminListener, false)
	s.admin.Release()
	s.background.Go(func() { s.followSuccessor(n) })
	s.background.Go(func() { s.reportTo(n) })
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
func (s *Server) eachHandedOver(n *successor, do func(name string, e *entrypoint)) {
	for _, name := range sortedKeys(s.entrypoints) {
		if !n.unused[name] {
			do(name, s.entrypoints[name])
		}
	}
}

// replaced reports whether the new process serves.
func (s *Server) replaced() bool { return s.successor != nil && s.successor.serving }

// serves reports whether clients get to this process, and not to one that it is to replace or that has replaced it.
func (s *Server) serves() bool {
	return !s.replaced() && (s.predecessor == nil || s.predecessor.process != nil)
}

// takeBack makes this process serve again if the new one has died during its probation.
func (s *Server) takeBack(cause error) {
	if s.stop.begun || s.successor == nil {
		return
	}
	n := s.successor
	_ = n.process.Kill() // two processes must not serve
	<-n.exited
	s.eachHandedOver(n, func(_ string, e *entrypoint) { e.resume() })
	s.endUpgrade()
	s.awaitRestart()
	s.startOrdering()
	s.events.warning(admin.Event{Kind: "upgrade-failed", Text: "the new process has died; the old one serves again"})
	s.log.Error("the new process has died; this one serves again", "pid", n.process.Pid, "state", n.state(), "error", cause)
	ln, err := admin.InheritListener(n.admin)
	if err != nil {
		s.log.Error("the admin endpoint is gone", "error", err)
		return
	}
	admin.OwnPath(ln, true)
	s.admin = admin.New(s.adminOptions(s.plan.access.access()))
	s.admin.SetMetrics(s.plan.metrics)
	s.serveAdmin(ln)
	s.publish()
}

// shareMemory divides the Go memory limit, which comes from the cgroup's, among the processes that run.
func (s *Server) shareMemory() {
	processes := 1 + len(s.replacedProcesses)
	if s.successor != nil || s.predecessor != nil && s.predecessor.process == nil {
		processes++
	}
	debug.SetMemoryLimit(s.memoryLimit / int64(processes))
}
