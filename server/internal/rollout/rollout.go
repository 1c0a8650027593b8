// Package rollout agrees on a new configuration with the other nodes of the cluster.
package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/announce"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/packed"
	"github.com/weirlb/weir/server/internal/reload"
	"github.com/weirlb/weir/server/internal/status"
	"github.com/weirlb/weir/server/internal/topology"
)

// A rollout activates a configuration on all nodes. The node that has received the configuration leads it:
//
//  1. The leader and its peers compile the configuration (offer). If any node refuses it, nothing changes.
//  2. The nodes that have clients, usually one, activate it for a trial (try). If clients get worse outcomes than
//     before, these nodes roll it back (drop).
//  3. All nodes activate it permanently (take). A node that misses this step fetches it later; see catchup.go.
//
// If the leader dies before step 3, all nodes keep or restore their previous configuration.

// Coordinator agrees with the other nodes on a new configuration. Its methods are safe on any goroutine except the
// control goroutine, unless a method says otherwise.
type Coordinator struct {
	control.Stateless // an upgrade waits for the end of a rollout that this node leads or tries
	loop              *control.Loop
	log               *slog.Logger
	topology          *topology.Topology
	node              *node.Node
	reload            *reload.Reloader
	history           *history.History
	status            *status.Reader
	announce          *announce.Announcer

	slot       slot
	responses  sync.Map   // a chan response for each request in flight, by message ID
	decoding   sync.Mutex // limits memory: held while a peer's configuration is decoded or compiled
	committing sync.Mutex // held while a peer's configuration is activated permanently

	compared atomic.Bool  // this process has compared its configuration with those of its peers
	stale    atomic.Value // a string; see StaleConfiguration
}

// New returns a coordinator that also runs the trials of changed files.
func New(
	loop *control.Loop, t *topology.Topology, n *node.Node, r *reload.Reloader, s *status.Reader, a *announce.Announcer,
) *Coordinator {
	c := &Coordinator{
		loop: loop, log: loop.Log, topology: t, node: n, reload: r, history: r.History(), status: s, announce: a,
	}
	r.OnTrial(c.tryFiles)
	n.Subscribe(node.Subscriber{
		Joined:     func() { _ = n.Current().Understand(messageFormat) }, // fails only if the node has stopped
		MemberGone: c.slot.leaderGone,
		Update: func(u cluster.Update) {
			for _, d := range u.Data {
				if packed.Detect(d.Bytes) {
					loop.Go(func() { c.receive(d) })
				}
			}
		},
	})
	return c
}

// ErrRollingOut is the reason to refuse an upgrade while Busy is true.
var ErrRollingOut = errors.New("a configuration is on trial or being rolled out: upgrade afterward, or raise --timeout")

// Busy reports whether this node leads a rollout or runs its trial. The control goroutine may call it.
func (c *Coordinator) Busy() bool { return c.slot.busy() }

// AwaitIdle waits until Busy is false. An upgrade must wait, because a trial compares the counters of one process, and
// only that process can roll back.
func (c *Coordinator) AwaitIdle(ctx context.Context, deadline time.Time) error {
	for c.Busy() {
		if time.Now().After(deadline) || backoff.Sleep(ctx, reload.TrialPollInterval) != nil {
			return ErrRollingOut
		}
	}
	return nil
}

// Rollback activates a configuration from the history on all nodes, without a trial.
func (c *Coordinator) Rollback(ctx context.Context, req admin.Rollback) (*admin.Applied, error) {
	record, err := c.history.Find(req.Number)
	if err != nil {
		return nil, err
	}
	cand, err := c.reload.LoadSnapshot(record.Snapshot)
	if err != nil {
		err = fmt.Errorf("configuration %d can no longer be loaded: %w", record.Number, err)
		return nil, reload.Refusal{Cause: err}
	}
	cand.Origin, cand.By = "rollback to "+strconv.Itoa(record.Number), req.By
	cand.Confirmed, cand.IsRollback = true, true
	return c.rollOut(ctx, cand, 0)
}

// Apply activates the submitted files on all nodes. In a dry run, it only returns what would change.
func (c *Coordinator) Apply(ctx context.Context, req admin.Apply) (*admin.Applied, error) {
	var snapshot history.Snapshot
	for _, t := range req.Texts {
		snapshot.Texts = append(snapshot.Texts, config.Text{File: t.File, Data: t.Data})
	}
	cand, err := c.reload.LoadSnapshot(snapshot)
	if err != nil {
		return nil, reload.Refusal{Cause: err}
	}
	cand.Origin, cand.By, cand.Confirmed = "apply", req.By, req.Confirmed
	if !req.DryRun {
		return c.rollOut(ctx, cand, req.Trial())
	}
	applied := c.reload.Preview(cand)
	peers, absent := c.Peers()
	for _, name := range peers {
		applied.Nodes = append(applied.Nodes, admin.NodeResult{Node: name})
	}
	applied.Nodes = append(applied.Nodes, absent...)
	return applied, c.reload.CheckRemoval(cand)
}

// rollOut leads a rollout. A trial of zero means that there is no trial.
func (c *Coordinator) rollOut(ctx context.Context, cand *reload.Candidate,
	trial time.Duration) (_ *admin.Applied, err error) {
	if err := c.reload.CheckRemoval(cand); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.loop.Context(), cancel)()
	applied, now := c.reload.Preview(cand), time.Now()
	r := &reservation{
		id: strconv.FormatInt(now.UnixNano(), 36), by: cand.By, sum: history.RolloutSum(cand.Config),
		local: true, offering: true, expires: now.Add(trial + offerTimeout + commitTimeout + 10*time.Second),
	}
	if self := c.node.Current(); self != nil {
		r.leader = self.Name
	}
	if err := c.slot.reserve(r, now); err != nil {
		return nil, reload.Refusal{Cause: err}
	}
	peers, absent := c.Peers()
	defer func() {
		c.slot.finish(r, err)
		if err != nil {
			go c.deliver(peers, message{ID: r.id, Kind: kindAbort, Error: err.Error()}, r.expires)
			err = reload.Refusal{Cause: err}
		}
	}()
	active, snapshot := c.reload.Active(), cand.Snapshot()
	if active == nil {
		return nil, control.ErrStopping
	}
	m := message{
		ID: r.id, Origin: cand.Origin + " at " + r.leader, By: cand.By, Confirmed: cand.Confirmed, Snapshot: &snapshot,
		SameAddress: sameAddresses(active, cand.Config), Seconds: time.Until(r.expires).Seconds(), Trial: trial,
	}
	var owners formerOwners
	if !changesVirtualIPs(active, cand.Config) {
		owners = c.announce.Owners()
	}
	trialNodes, err := c.offer(ctx, r.leader, peers, m)
	if err = cmp.Or(c.slot.endOffer(r), err); err != nil { // a competing rollout is the real cause of any refusal
		return nil, err
	}
	if err := c.tryAndActivate(ctx, cand, r.leader, trialNodes, owners, m); err != nil {
		return nil, err
	}
	applied.Generation = c.topology.View().Config.Generation
	m.Kind, m.Revision = kindCommit, cand.Revision
	responses := c.request(c.loop.Context(), peers, m, commitTimeout, nil)
	// Nodes on trial do not catch up. Without the configuration, a late commit cannot replace a later rollout.
	onTrial := slices.DeleteFunc(trialNodes, func(name string) bool { return name == r.leader || responses[name].arrived() })
	go c.deliver(onTrial, message{ID: r.id, Kind: kindCommit, Revision: cand.Revision}, r.expires)
	for name, resp := range responses {
		applied.Nodes = append(applied.Nodes, admin.NodeResult{Node: name, Error: errorText(resp.err)})
		if resp.err != nil {
			c.log.Error("cluster: a node has not activated the configuration", "node", name, "error", resp.err)
		}
	}
	if err := c.history.SaveOverride(); err != nil {
		self := cmp.Or(r.leader, control.Hostname())
		applied.Nodes = append(applied.Nodes, admin.NodeResult{Node: self, Error: err.Error()})
	}
	if err := c.history.CheckOverrideSaved(); errors.Is(err, history.ErrNoStateDirectory) {
		restart := "a restart"
		if len(peers) > 0 {
			restart += " of all nodes at once"
		}
		applied.Warning = restart + " returns to the configuration files, because " + err.Error()
	}
	applied.Nodes = append(applied.Nodes, absent...)
	slices.SortFunc(applied.Nodes, func(a, b admin.NodeResult) int { return cmp.Compare(a.Node, b.Node) })
	return applied, nil
}

// offer asks the peers whether they could run the configuration. It returns the nodes for the trial, if there is one.
func (c *Coordinator) offer(ctx context.Context, self string, peers []string, m message) (nodes []string, err error) {
	traffic := make(map[string]map[string]entrypointTraffic)
	var measuring sync.WaitGroup
	if m.Trial > 0 && len(peers) > 0 {
		measuring.Go(func() { traffic[self] = c.measureTraffic(ctx) })
	}
	m.Kind = kindOffer
	responses := c.request(ctx, peers, m, offerTimeout, nil)
	measuring.Wait()
	for _, name := range peers {
		traffic[name] = responses[name].Traffic
		if responses[name].err != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", name, responses[name].err))
		}
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("not applied, because another node refuses it: %w", err)
	case m.Trial == 0:
		return nil, nil
	}
	return chooseTrialNodes(self, traffic), nil
}

// tryAndActivate runs the trial on the chosen nodes. If it passes everywhere, this node activates the candidate
// permanently.
func (c *Coordinator) tryAndActivate(
	ctx context.Context, cand *reload.Candidate, self string, trialNodes []string, owners formerOwners, m message,
) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	peers := slices.DeleteFunc(slices.Clone(trialNodes), func(name string) bool { return name == self })
	m.Kind = kindTry
	var remote sync.WaitGroup
	remote.Go(func() {
		c.request(ctx, peers, m, m.Trial+offerTimeout, func(r response) { cancel(fmt.Errorf("%s: %w", r.from, r.err)) })
	})
	decide := func(result error) error {
		if result != nil {
			cancel(result)
		}
		remote.Wait()
		cand.Revision = c.history.NextRollout(c.node.Current())
		if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, context.Canceled) {
			return cause
		}
		return cmp.Or(result, ctx.Err(), owners.check(c.announce.Owners(), trialNodes, m.Trial, time.Now()))
	}
	if slices.Contains(trialNodes, self) {
		return c.reload.Try(ctx, cand, m.Trial, decide)
	}
	if err := decide(nil); err != nil {
		return err
	}
	_, err := c.reload.Activate(ctx, cand, 0)
	return err
}

// deliver repeats a commit or an abort until each node has responded, or the rollout expires. A node that missed it would
// keep the configuration on trial, and refuse other rollouts. Releases before 0.6.0 do not respond to an abort.
func (c *Coordinator) deliver(nodes []string, decision message, expires time.Time) {
	ctx, cancel := context.WithDeadline(c.loop.Context(), expires)
	defer cancel()
	for {
		responses := c.request(ctx, nodes, decision, retryInterval, nil)
		nodes = slices.DeleteFunc(nodes, func(name string) bool { return responses[name].arrived() })
		if len(nodes) == 0 || backoff.Sleep(ctx, retryInterval) != nil {
			return
		}
	}
}

// Peers returns the live nodes that take part in rollouts. absent has the other nodes, each with the reason.
func (c *Coordinator) Peers() (peers []string, absent []admin.NodeResult) {
	const (
		unreachable = "it cannot be reached, and keeps its configuration until it is back"
		unsupported = "its version does not accept configurations from other nodes: change its files"
	)
	self := c.node.Current()
	if self == nil {
		return nil, nil
	}
	members, err := self.Members()
	formats, err2 := self.Partners()
	if err != nil || err2 != nil {
		return nil, nil // the node has stopped
	}
	for _, m := range members {
		switch {
		case m.Self || m.State == cluster.MemberLeft:
		case m.State != cluster.MemberAlive:
			absent = append(absent, admin.NodeResult{Node: m.Name, Error: unreachable})
		case formats[m.Name] != messageFormat:
			absent = append(absent, admin.NodeResult{Node: m.Name, Error: unsupported})
		default:
			peers = append(peers, m.Name)
		}
	}
	return peers, absent
}
