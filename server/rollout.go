package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
)

// A rollout puts a configuration in force on all nodes:
//
//  1. This node compiles it, and so do the others (offer). If one refuses, nothing changes.
//  2. This node alone puts it in force, for the time of the trial. If clients fare worse than before, it takes it back.
//  3. The others put it in force (take).
//
// If this node dies during the trial, the others keep what they have.

const (
	// defaultBaseline is how long outcomes are counted before the trial, at most half as long as the trial.
	defaultBaseline = 3 * time.Second
	// trialCheck is how often they are compared during the trial.
	trialCheck = 100 * time.Millisecond
)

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
		return nil, errors.New("weir is starting")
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

// rollOut puts a configuration in force on all nodes, after a trial on this one if trial is not 0. It runs on any goroutine but Run's.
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
	partners, absent := s.partners()
	if s.cluster != nil {
		r.node = s.cluster.plan.node
	}
	if err := s.rollouts.reserve(r, now); err != nil {
		return nil, refusal{err}
	}
	answers, forget := s.rollouts.listen(r.id, len(partners))
	defer forget()
	defer func() {
		s.rollouts.finish(r, err)
		if err != nil {
			s.dropOffer(partners, r.id, err)
			err = refusal{err}
		}
	}()
	if len(partners) > 0 {
		if err := s.offerTo(ctx, r, l, partners, answers); err != nil {
			return nil, cmp.Or(s.rollouts.begin(r), err) // another node that goes first is the cause of a refusal
		}
	}
	if err := s.rollouts.begin(r); err != nil {
		return nil, err
	}
	if err := s.try(ctx, l, trial); err != nil {
		return nil, err
	}
	done.Generation = s.view.Load().generation
	got := s.ask(s.lifetime, partners, rolloutMessage{ID: r.id, Kind: takeConfig}, answers, takeTimeout)
	for _, node := range partners {
		result := admin.NodeResult{Node: node}
		if got[node] != nil {
			result.Error = got[node].Error()
			s.log.Error("cluster: a node has not taken the configuration", "node", node, "error", got[node])
		}
		done.Nodes = append(done.Nodes, result)
	}
	if err := s.history.unsavedOverride(); err != nil {
		done.Nodes = append(done.Nodes, admin.NodeResult{Node: cmp.Or(r.node, hostName()), Error: err.Error()})
	}
	if err := s.history.checkOverrideSaved(); errors.Is(err, errNoStateDirectory) {
		done.Warning = "a restart returns to the configuration files, because " + err.Error()
	}
	done.Nodes = append(done.Nodes, absent...)
	slices.SortFunc(done.Nodes, func(a, b admin.NodeResult) int { return strings.Compare(a.Node, b.Node) })
	return done, nil
}

// partners returns the live nodes that take configurations from others, and the rest with the reason.
func (s *Server) partners() (partners []string, absent []admin.NodeResult) {
	if s.cluster == nil {
		return nil, nil
	}
	members, err := s.cluster.node.Members()
	known, err2 := s.cluster.node.Partners()
	if errors.Join(err, err2) != nil {
		return nil, nil // the node has stopped
	}
	for _, m := range members {
		switch {
		case m.Self || m.State == cluster.MemberLeft:
		case m.State != cluster.MemberAlive:
			absent = append(absent, admin.NodeResult{Node: m.Name, Error: "it cannot be reached, and keeps its configuration"})
		case known[m.Name] != rolloutFormat:
			absent = append(absent, admin.NodeResult{Node: m.Name, Error: "its version does not take configurations from other nodes: change its files"})
		default:
			partners = append(partners, m.Name)
		}
	}
	return partners, absent
}

// offerTo asks the other nodes whether they could run the configuration.
func (s *Server) offerTo(ctx context.Context, r *reservation, l *loadResult, partners []string, answers <-chan answer) error {
	m := rolloutMessage{
		ID: r.id, Kind: offerConfig, Origin: l.origin + " at " + r.node, By: l.by, Confirmed: l.confirmed, Snapshot: &snapshot{l.cfg.Texts(), l.addresses},
		Seconds: time.Until(r.expires).Seconds(),
	}
	current := s.inForce()
	if current == nil {
		return errStopping
	}
	for name, e := range l.cfg.EntryPoints {
		if old := current.EntryPoints[name]; old != nil && old.Address == e.Address {
			m.Same = append(m.Same, name)
		}
	}
	got := s.ask(ctx, partners, m, answers, considerTimeout)
	var refused []error
	for _, node := range partners {
		if got[node] != nil {
			refused = append(refused, fmt.Errorf("%s: %w", node, got[node]))
		}
	}
	if len(refused) > 0 {
		return fmt.Errorf("not applied, because another node refuses it: %w", errors.Join(refused...))
	}
	return nil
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

// try puts a configuration in force, and takes it back if clients fare worse within the time of the trial.
func (s *Server) try(ctx context.Context, l *loadResult, trial time.Duration) error {
	if trial == 0 {
		_, err := s.putInForce(ctx, l, 0)
		return err
	}
	old := s.view.Load()
	start, usable := s.countOutcomes(old, nil), old.usable()
	if pause(ctx, min(cmp.Or(s.options.baseline, defaultBaseline), trial/2)) != nil {
		return context.Cause(ctx)
	}
	usual := s.countOutcomes(s.view.Load(), nil).since(start)
	tried := *l
	tried.trial = true
	before, err := s.putInForce(ctx, &tried, trial)
	if err != nil {
		return err
	}
	s.log.Info("trying a configuration", "origin", l.origin, "by", l.by, "config", l.hash[:12], "for", trial.String())
	err = s.watchTrial(ctx, l, trial, usual, usable, old.http.routers)
	ended := s.do(s.lifetime, func() {
		s.trialEnd = time.Time{}
		switch {
		case s.stop.begun || s.replaced():
			err = errStopping
		case s.reload.hash != l.hash:
			err = errors.New("another configuration was loaded during the trial")
		case err == nil:
			s.remember(*l, changesOf(before.plan, l.plan))
			s.publish()
			s.log.Info("the configuration has passed its trial", "config", l.hash[:12])
		default:
			before.number = s.loadCount.Add(1)
			err = errors.Join(err, s.applyLoad(*before))
			s.noteFailure(l.origin, err)
		}
	})
	if !ended {
		return errStopping
	}
	return err
}

// watchTrial returns an error as soon as clients fare worse than usual.
func (s *Server) watchTrial(ctx context.Context, l *loadResult, trial time.Duration, usual outcomes, usable map[string]bool, routers map[string]*exchange.Counters) error {
	start := s.countOutcomes(s.view.Load(), routers)
	for end := time.Now().Add(trial); ; {
		if pause(ctx, trialCheck) != nil {
			return fmt.Errorf("taken back, because the request was cancelled during the trial: %w", context.Cause(ctx))
		}
		v, atEnd := s.view.Load(), time.Now().After(end)
		if v.hash != l.hash {
			return errors.New("another configuration was loaded during the trial")
		}
		if worse := s.countOutcomes(v, routers).since(start).worse(usual, atEnd); worse != "" {
			return errors.New("taken back after the trial on one node: " + worse)
		}
		if !atEnd {
			continue
		}
		if lost := v.lostServers(usable); len(lost) > 0 {
			return errors.New("taken back after the trial on one node: no usable server is left for " + someOf(lost))
		}
		return nil
	}
}

func (s *Server) countOutcomes(v *view, gone map[string]*exchange.Counters) outcomes {
	s.counters.refresh(v.syncCounters, time.Now())
	return v.clientOutcomes(gone)
}
