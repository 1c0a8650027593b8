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
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/announce"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/packed"
	"github.com/weirlb/weir/server/internal/reload"
	"github.com/weirlb/weir/server/internal/status"
	"github.com/weirlb/weir/server/internal/topology"
)

// A rollout activates a configuration on all nodes:
//
//  1. This node compiles it, and so do the others (offer). If one refuses, nothing changes.
//  2. The nodes that have clients, usually one, activate it for a trial (try). If clients fare worse than before, they roll it back (drop).
//  3. All nodes activate it for good (take). A node that misses this step fetches the configuration later; see catchup.go.
//
// If this node dies before step 3, all nodes keep or restore what they had.

// Coordinator agrees with the other nodes on a new configuration. Its methods are safe on any goroutine but the control
// goroutine, unless a method says otherwise.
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
	rollouts          rollouts
	catchUp           catchUp
}

// New returns a coordinator that also runs the trials of changed files.
func New(loop *control.Loop, t *topology.Topology, n *node.Node, r *reload.Reloader, s *status.Reader, a *announce.Announcer) *Coordinator {
	c := &Coordinator{loop: loop, log: loop.Log, topology: t, node: n, reload: r, history: r.History(), status: s, announce: a}
	r.OnTrial(c.tryFiles)
	n.Subscribe(node.Subscriber{
		Joined:     func() { _ = n.Current().Understand(rolloutFormat) }, // fails only if the node has stopped
		MemberGone: c.rollouts.nodeGone,
		Update: func(u cluster.Update) {
			for _, d := range u.Data {
				if packed.Detect(d.Bytes) {
					loop.Go(func() { c.receiveRollout(d) })
				}
			}
		},
	})
	return c
}

// Busy reports whether this node leads a rollout or runs its trial. The control goroutine may call it.
func (c *Coordinator) Busy() bool { return c.rollouts.working() }

// Rollback implements admin.Configurations.
func (c *Coordinator) Rollback(ctx context.Context, want admin.Rollback) (*admin.Applied, error) {
	record, err := c.history.Find(want.Number)
	if err != nil {
		return nil, err
	}
	l, err := c.reload.LoadSnapshot(record.Snapshot)
	if err != nil {
		return nil, reload.Refusal{Cause: fmt.Errorf("configuration %d can no longer be loaded: %w", record.Number, err)}
	}
	l.Origin, l.By, l.Confirmed = "rollback to "+strconv.Itoa(record.Number), want.By, true
	l.RollsBack = true
	return c.rollOut(ctx, l, 0)
}

// Apply implements admin.Configurations.
func (c *Coordinator) Apply(ctx context.Context, want admin.Apply) (*admin.Applied, error) {
	var n history.Snapshot
	for _, t := range want.Texts {
		n.Texts = append(n.Texts, config.Text{File: t.File, Data: t.Data})
	}
	l, err := c.reload.LoadSnapshot(n)
	if err != nil {
		return nil, reload.Refusal{Cause: err}
	}
	l.Origin, l.By, l.Confirmed = "apply", want.By, want.Confirmed
	if want.DryRun {
		done := c.reload.Preview(l)
		partners, absent := c.Partners()
		for _, node := range partners {
			done.Nodes = append(done.Nodes, admin.NodeResult{Node: node})
		}
		done.Nodes = append(done.Nodes, absent...)
		return done, c.reload.CheckRemoval(l)
	}
	return c.rollOut(ctx, l, want.Trial())
}

// rollOut activates a configuration on all nodes, after a trial if trial is not 0. It runs on any goroutine but Run's.
func (c *Coordinator) rollOut(ctx context.Context, l *reload.Candidate, trial time.Duration) (done *admin.Applied, err error) {
	if err := c.reload.CheckRemoval(l); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.loop.Context(), cancel)()
	done = c.reload.Preview(l)
	now := time.Now()
	r := &reservation{
		id: strconv.FormatInt(now.UnixNano(), 36), by: l.By, own: true, asking: true, sum: history.ClusterSum(l.Config),
		expires: now.Add(trial + considerTimeout + takeTimeout + 10*time.Second),
	}
	if m := c.node.Current(); m != nil {
		r.node = m.Name
	}
	if err := c.rollouts.reserve(r, now); err != nil {
		return nil, reload.Refusal{Cause: err}
	}
	partners, absent := c.Partners()
	answers, forget := c.rollouts.listen(r.id, len(partners))
	defer forget()
	defer func() {
		c.rollouts.finish(r, err)
		if err != nil {
			c.dropOffer(partners, r.id, err)
			err = reload.Refusal{Cause: err}
		}
	}()
	m, err := c.describeRollout(r, l, trial)
	if err != nil {
		return nil, err
	}
	trialNodes, err := c.offerTo(ctx, r.node, partners, m, answers)
	if err = cmp.Or(c.rollouts.begin(r), err); err != nil { // another node that goes first is the cause of a refusal
		return nil, err
	}
	if err := c.activate(ctx, l, r.node, trialNodes, m, answers); err != nil {
		return nil, err
	}
	done.Generation = c.topology.View().Config.Generation
	m.Kind, m.Revision = takeConfig, l.Revision
	got := c.ask(c.loop.Context(), partners, m, answers, takeTimeout, nil)
	for _, node := range partners {
		result := admin.NodeResult{Node: node}
		if err := got[node].err; err != nil {
			result.Error = err.Error()
			c.log.Error("cluster: a node has not taken the configuration", "node", node, "error", err)
		}
		done.Nodes = append(done.Nodes, result)
	}
	if err := c.history.UnsavedOverride(); err != nil {
		done.Nodes = append(done.Nodes, admin.NodeResult{Node: cmp.Or(r.node, control.HostName()), Error: err.Error()})
	}
	if err := c.history.CheckOverrideSaved(); errors.Is(err, history.ErrNoStateDirectory) && len(partners) == 0 {
		done.Warning = "a restart returns to the configuration files, because " + err.Error()
	} else if errors.Is(err, history.ErrNoStateDirectory) {
		done.Warning = "a restart of all nodes at once returns to the configuration files, because " + err.Error()
	}
	done.Nodes = append(done.Nodes, absent...)
	slices.SortFunc(done.Nodes, func(a, b admin.NodeResult) int { return strings.Compare(a.Node, b.Node) })
	return done, nil
}

// activate runs the trial on the chosen nodes. If it passes on all of them, this node activates the configuration for good.
func (c *Coordinator) activate(ctx context.Context, l *reload.Candidate, self string, trialNodes []string, m rolloutMessage, answers <-chan answer) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	others := slices.DeleteFunc(slices.Clone(trialNodes), func(node string) bool { return node == self })
	var remote sync.WaitGroup
	remote.Go(func() {
		m.Kind = tryConfig
		c.ask(ctx, others, m, answers, m.Trial+considerTimeout, func(a answer) { cancel(fmt.Errorf("%s: %w", a.node, a.err)) })
	})
	decide := func(result error) error {
		if result != nil {
			cancel(result)
		}
		remote.Wait()
		l.Revision = c.history.NextRollout(c.node.Current())
		if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, context.Canceled) {
			return cause
		}
		return cmp.Or(result, ctx.Err())
	}
	if len(others) < len(trialNodes) {
		return c.reload.Try(ctx, l, m.Trial, decide)
	}
	if err := decide(nil); err != nil {
		return err
	}
	_, err := c.reload.Activate(ctx, l, 0)
	return err
}

// Partners returns the live nodes that take configurations from others, and the rest with the reason.
func (c *Coordinator) Partners() (partners []string, absent []admin.NodeResult) {
	self := c.node.Current()
	if self == nil {
		return nil, nil
	}
	members, err := self.Members()
	known, err2 := self.Partners()
	if errors.Join(err, err2) != nil {
		return nil, nil // the node has stopped
	}
	for _, m := range members {
		switch {
		case m.Self || m.State == cluster.MemberLeft:
		case m.State != cluster.MemberAlive:
			absent = append(absent, admin.NodeResult{Node: m.Name, Error: "it cannot be reached, and keeps its configuration until it is back"})
		case known[m.Name] != rolloutFormat:
			absent = append(absent, admin.NodeResult{Node: m.Name, Error: "its version does not take configurations from other nodes: change its files"})
		default:
			partners = append(partners, m.Name)
		}
	}
	return partners, absent
}

// describeRollout returns the part that all requests of a rollout have in common.
func (c *Coordinator) describeRollout(r *reservation, l *reload.Candidate, trial time.Duration) (rolloutMessage, error) {
	current := c.reload.Current()
	if current == nil {
		return rolloutMessage{}, control.ErrStopping
	}
	return rolloutMessage{
		ID: r.id, Origin: l.Origin + " at " + r.node, By: l.By, Confirmed: l.Confirmed, Snapshot: &history.Snapshot{Texts: l.Config.Texts(), Addresses: l.Addresses},
		Same: sameAddresses(current, l.Config), Seconds: time.Until(r.expires).Seconds(), Trial: trial,
	}, nil
}

// offerTo asks the other nodes whether they could run the configuration. It returns the nodes for the trial, if there is one.
func (c *Coordinator) offerTo(ctx context.Context, self string, partners []string, m rolloutMessage, answers <-chan answer) (trialNodes []string, err error) {
	var own map[string]entrypointUse
	var measuring sync.WaitGroup
	if m.Trial > 0 && len(partners) > 0 {
		measuring.Go(func() { own = c.measureUse(ctx) })
	}
	m.Kind = offerConfig
	got := c.ask(ctx, partners, m, answers, considerTimeout, nil)
	measuring.Wait()
	use := map[string]map[string]entrypointUse{self: own}
	var refused []error
	for _, node := range partners {
		if use[node] = got[node].Use; got[node].err != nil {
			refused = append(refused, fmt.Errorf("%s: %w", node, got[node].err))
		}
	}
	switch {
	case len(refused) > 0:
		return nil, fmt.Errorf("not applied, because another node refuses it: %w", errors.Join(refused...))
	case m.Trial == 0:
		return nil, nil
	}
	return chooseTrialNodes(self, use), nil
}

// dropOffer tells the other nodes that they will not get the configuration.
func (c *Coordinator) dropOffer(partners []string, id string, why error) {
	for _, node := range partners {
		if err := c.sendRollout(node, rolloutMessage{ID: id, Kind: dropConfig, Error: why.Error()}); err != nil {
			c.log.Debug("cluster: a node cannot be told that a configuration was dropped", "node", node, "error", err)
		}
	}
}
