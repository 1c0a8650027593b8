package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
)

// A rollout activates a configuration on all nodes:
//
//  1. This node compiles it, and so do the others (offer). If one refuses, nothing changes.
//  2. The nodes that have clients, usually one, activate it for a trial (try). If clients fare worse than before, they roll it back (drop).
//  3. All nodes activate it for good (take). A node that misses this step fetches the configuration later; see catchup.go.
//
// If this node dies before step 3, all nodes keep or restore what they had.

// refusal is an error that the admin endpoint answers with status 422.
type refusal struct{ error }

// Is makes it an admin.ErrInvalid.
func (refusal) Is(target error) bool { return target == admin.ErrInvalid }

func (r refusal) Unwrap() error { return r.error }

// rollback implements admin.Configurations.
func (s *Server) rollback(ctx context.Context, want admin.Rollback) (*admin.Applied, error) {
	record, err := s.history.find(want.Number)
	if err != nil {
		return nil, err
	}
	l, err := s.loadSnapshot(record.Snapshot)
	if err != nil {
		return nil, refusal{fmt.Errorf("configuration %d can no longer be loaded: %w", record.Number, err)}
	}
	l.origin, l.by, l.confirmed = "rollback to "+strconv.Itoa(record.Number), want.By, true
	l.takesBack = true
	return s.rollOut(ctx, l, 0)
}

// applyTexts implements admin.Configurations.
func (s *Server) applyTexts(ctx context.Context, want admin.Apply) (*admin.Applied, error) {
	var n snapshot
	for _, t := range want.Texts {
		n.Texts = append(n.Texts, config.Text{File: t.File, Data: t.Data})
	}
	l, err := s.loadSnapshot(n)
	if err != nil {
		return nil, refusal{err}
	}
	l.origin, l.by, l.confirmed = "apply", want.By, want.Confirmed
	if want.DryRun {
		done := s.preview(l)
		partners, absent := s.partners()
		for _, node := range partners {
			done.Nodes = append(done.Nodes, admin.NodeResult{Node: node})
		}
		done.Nodes = append(done.Nodes, absent...)
		return done, s.checkLoss(l)
	}
	return s.rollOut(ctx, l, want.Trial())
}

// loadSnapshot loads and compiles a configuration that is not from this node's files.
func (s *Server) loadSnapshot(n snapshot) (*loadResult, error) {
	own := s.history.ownFiles()
	if own == nil {
		return nil, errStarting
	}
	cfg, err := n.config(own)
	if err != nil {
		return nil, err
	}
	l := &loadResult{custom: s.custom, found: s.providers.found.Load(), cfg: cfg, addresses: n.Addresses}
	return l, l.compile()
}

// preview says what a configuration would change.
func (s *Server) preview(l *loadResult) *admin.Applied {
	v := s.view.Load()
	c := changesOf(v.plan, l.plan)
	return &admin.Applied{Generation: v.generation, Hash: l.hash, Changes: admin.ConfigChanges{
		Added: c.added, Changed: c.changed, Removed: c.removed,
		Rerouted: rerouted(v.plan, l.plan, v.http.server.RecentRequests(time.Now().Add(-reroutedSince))),
	}}
}

// checkLoss returns an error if a configuration takes away too much and nobody has confirmed that.
func (s *Server) checkLoss(l *loadResult) error {
	err := s.checkLossFrom(s.view.Load().plan, l)
	if err == nil {
		return nil
	}
	var r *removal
	if errors.As(err, &r) && l.files == nil {
		r.confirm = "weir apply --yes"
	}
	return refusal{err}
}

// rollOut activates a configuration on all nodes, after a trial if trial is not 0. It runs on any goroutine but Run's.
func (s *Server) rollOut(ctx context.Context, l *loadResult, trial time.Duration) (done *admin.Applied, err error) {
	if err := s.checkLoss(l); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.lifetime, cancel)()
	done = s.preview(l)
	now := time.Now()
	r := &reservation{
		id: strconv.FormatInt(now.UnixNano(), 36), by: l.by, own: true, asking: true, sum: clusterConfigSum(l.cfg),
		expires: now.Add(trial + considerTimeout + takeTimeout + 10*time.Second),
	}
	if m := s.rollouts.member.Load(); m != nil {
		r.node = m.name
	}
	if err := s.rollouts.reserve(r, now); err != nil {
		return nil, refusal{err}
	}
	partners, absent := s.partners()
	answers, forget := s.rollouts.listen(r.id, len(partners))
	defer forget()
	defer func() {
		s.rollouts.finish(r, err)
		if err != nil {
			s.dropOffer(partners, r.id, err)
			err = refusal{err}
		}
	}()
	m, err := s.describeRollout(r, l, trial)
	if err != nil {
		return nil, err
	}
	trialNodes, err := s.offerTo(ctx, r.node, partners, m, answers)
	if err = cmp.Or(s.rollouts.begin(r), err); err != nil { // another node that goes first is the cause of a refusal
		return nil, err
	}
	if err := s.activate(ctx, l, r.node, trialNodes, m, answers); err != nil {
		return nil, err
	}
	done.Generation = s.view.Load().generation
	m.Kind, m.Revision = takeConfig, l.revision
	got := s.ask(s.lifetime, partners, m, answers, takeTimeout, nil)
	for _, node := range partners {
		result := admin.NodeResult{Node: node}
		if err := got[node].err; err != nil {
			result.Error = err.Error()
			s.log.Error("cluster: a node has not taken the configuration", "node", node, "error", err)
		}
		done.Nodes = append(done.Nodes, result)
	}
	if err := s.history.unsavedOverride(); err != nil {
		done.Nodes = append(done.Nodes, admin.NodeResult{Node: cmp.Or(r.node, hostName()), Error: err.Error()})
	}
	if err := s.history.checkOverrideSaved(); errors.Is(err, errNoStateDirectory) && len(partners) == 0 {
		done.Warning = "a restart returns to the configuration files, because " + err.Error()
	} else if errors.Is(err, errNoStateDirectory) {
		done.Warning = "a restart of all nodes at once returns to the configuration files, because " + err.Error()
	}
	done.Nodes = append(done.Nodes, absent...)
	slices.SortFunc(done.Nodes, func(a, b admin.NodeResult) int { return strings.Compare(a.Node, b.Node) })
	return done, nil
}

// activate runs the trial on the chosen nodes. If it passes on all of them, this node activates the configuration for good.
func (s *Server) activate(ctx context.Context, l *loadResult, self string, trialNodes []string, m rolloutMessage, answers <-chan answer) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	others := slices.DeleteFunc(slices.Clone(trialNodes), func(node string) bool { return node == self })
	var remote sync.WaitGroup
	remote.Go(func() {
		m.Kind = tryConfig
		s.ask(ctx, others, m, answers, m.Trial+considerTimeout, func(a answer) { cancel(fmt.Errorf("%s: %w", a.node, a.err)) })
	})
	decide := func(result error) error {
		if result != nil {
			cancel(result)
		}
		remote.Wait()
		l.revision = s.nextRollout()
		if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, context.Canceled) {
			return cause
		}
		return cmp.Or(result, ctx.Err())
	}
	if len(others) < len(trialNodes) {
		return s.try(ctx, l, m.Trial, decide)
	}
	if err := decide(nil); err != nil {
		return err
	}
	_, err := s.putInForce(ctx, l, 0)
	return err
}

// nextRollout returns the revision of a configuration that is rolled out now.
func (s *Server) nextRollout() *revision {
	var peers map[string]revisionRecord
	if m := s.rollouts.member.Load(); m != nil {
		peers = peerRevisions(m.node, m.name)
	}
	return &revision{Time: nextRevisionTime(s.history.revision().revision, peers, time.Now()), RolledOut: true}
}

// partners returns the live nodes that take configurations from others, and the rest with the reason.
func (s *Server) partners() (partners []string, absent []admin.NodeResult) {
	self := s.rollouts.member.Load()
	if self == nil {
		return nil, nil
	}
	members, err := self.node.Members()
	known, err2 := self.node.Partners()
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
func (s *Server) describeRollout(r *reservation, l *loadResult, trial time.Duration) (rolloutMessage, error) {
	current := s.inForce()
	if current == nil {
		return rolloutMessage{}, errStopping
	}
	return rolloutMessage{
		ID: r.id, Origin: l.origin + " at " + r.node, By: l.by, Confirmed: l.confirmed, Snapshot: &snapshot{l.cfg.Texts(), l.addresses},
		Same: sameAddresses(current, l.cfg), Seconds: time.Until(r.expires).Seconds(), Trial: trial,
	}, nil
}

// offerTo asks the other nodes whether they could run the configuration. It returns the nodes for the trial, if there is one.
func (s *Server) offerTo(ctx context.Context, self string, partners []string, m rolloutMessage, answers <-chan answer) (trialNodes []string, err error) {
	var own map[string]entrypointUse
	var measuring sync.WaitGroup
	if m.Trial > 0 && len(partners) > 0 {
		measuring.Go(func() { own = s.measureUse(ctx) })
	}
	m.Kind = offerConfig
	got := s.ask(ctx, partners, m, answers, considerTimeout, nil)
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
func (s *Server) dropOffer(partners []string, id string, why error) {
	for _, node := range partners {
		if err := s.sendRollout(node, rolloutMessage{ID: id, Kind: dropConfig, Error: why.Error()}); err != nil {
			s.log.Debug("cluster: a node cannot be told that a configuration was dropped", "node", node, "error", err)
		}
	}
}

// putInForce applies a configuration, for good if trial is 0, and returns the one before.
func (s *Server) putInForce(ctx context.Context, l *loadResult, trial time.Duration) (before *loadResult, err error) {
	err = errStopping
	s.do(ctx, func() {
		if s.stop.begun || s.replaced() {
			return
		}
		before = &loadResult{origin: "end of a trial", custom: s.custom, confirmed: true, trial: true, cfg: s.reload.current, plan: s.plan, hash: s.reload.hash, found: s.providers.applied}
		if refused := s.providers.refused.Load(); refused != nil {
			before.refused = *refused
		}
		l.number = s.loadCount.Add(1)
		s.trialEnd = time.Now().Add(trial)
		if l.takesBack {
			s.history.markBad()
		}
		err = s.applyLoad(*l)
	})
	return before, err
}
