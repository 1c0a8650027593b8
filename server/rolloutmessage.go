package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
)

// rolloutFormat is the version of rolloutMessage. Nodes publish which one they understand.
const rolloutFormat = 1

// The kinds of messages of a rollout. Requests are repeated until they are answered, so handling one twice is harmless.
const (
	offerConfig  = "offer"  // could you run this configuration?
	tryConfig    = "try"    // activate it for a trial; sent only to nodes that have reported their traffic
	takeConfig   = "take"   // activate it for good
	dropConfig   = "drop"   // forget it, or roll it back; has no answer
	fetchConfig  = "fetch"  // send me your configuration; sent only to nodes that publish a revision
	answerConfig = "answer" // to all but drop
)

// rolloutMessage is a message between nodes.
type rolloutMessage struct {
	Format int    `json:"format"`
	ID     string `json:"id"` // of the rollout
	Kind   string `json:"kind"`
	Error  string `json:"error,omitempty"` // of an answer, or why the configuration is dropped
	To     string `json:"to,omitempty"`    // kind of the question, in an answer

	// The configuration. A take repeats it, because the process that got the offer may have been replaced.
	Origin    string    `json:"origin,omitempty"`
	By        string    `json:"by,omitempty"`
	Confirmed bool      `json:"confirmed,omitempty"`
	Snapshot  *snapshot `json:"snapshot,omitempty"`
	Same      []string  `json:"same,omitempty"`    // entrypoints whose address does not change: each node keeps its own
	Seconds   float64   `json:"seconds,omitempty"` // until the sender is considered dead

	Trial    time.Duration            `json:"trial,omitempty"`
	Revision *revision                `json:"revision,omitempty"` // in a take, and in the answer to a fetch
	Use      map[string]entrypointUse `json:"use,omitempty"`      // in the answer to an offer with a trial
}

const (
	// considerTimeout is how long nodes may take to compile a configuration, takeTimeout to put it in force.
	considerTimeout = 20 * time.Second
	takeTimeout     = 20 * time.Second
	repeatInterval  = 2 * time.Second
)

var (
	errNoAnswer = errors.New("it does not answer")
	errStarting = errors.New("weir is starting")
	errPending  = errors.New("the answer follows later")
)

// answer is what another node says to a request.
type answer struct {
	rolloutMessage
	node string
	err  error // nil = it agrees
}

// ask sends a request to nodes and returns their answers. failed, unless nil, is called at once for each error.
func (s *Server) ask(ctx context.Context, nodes []string, m rolloutMessage, answers <-chan answer, patience time.Duration, failed func(answer)) map[string]answer {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	got, waiting := make(map[string]answer), make(map[string]bool)
	record := func(a answer) {
		delete(waiting, a.node)
		if got[a.node] = a; a.err != nil && failed != nil {
			failed(a)
		}
	}
	for _, node := range nodes {
		waiting[node] = true
	}
	for repeat := time.NewTimer(0); len(waiting) > 0; {
		select {
		case <-repeat.C:
			for node := range waiting {
				if err := s.sendRollout(node, m); err != nil {
					record(answer{node: node, err: err})
				}
			}
			repeat.Reset(repeatInterval)
		case a := <-answers:
			if waiting[a.node] && a.To == m.Kind {
				record(a)
			}
		case <-ctx.Done():
			for node := range waiting {
				record(answer{node: node, err: errNoAnswer})
			}
		}
	}
	return got
}

func (s *Server) sendRollout(node string, m rolloutMessage) error {
	m.Format = rolloutFormat
	packed, err := pack(m)
	if err != nil {
		return err
	}
	return s.rollouts.member.Load().node.Send(node, packed)
}

// receiveRollout handles a message of another node. It runs on a goroutine of its own.
func (s *Server) receiveRollout(d cluster.Data) {
	s.rollouts.compile.Lock()
	var m rolloutMessage
	err := unpack(d.Bytes, maxHistoryJSON, &m)
	s.rollouts.compile.Unlock()
	if err != nil || m.Format != rolloutFormat {
		s.log.Warn("cluster: cannot read a message about a configuration", "node", d.From, "format", m.Format, "error", err)
		return
	}
	var reply rolloutMessage
	switch m.Kind {
	case answerConfig:
		s.rollouts.answered(m.ID, answer{m, d.From, errorOf(m.Error)})
		return
	case dropConfig:
		if r := s.rollouts.find(m.ID, d.From); r != nil {
			s.rollouts.finish(r, errors.New(m.Error))
		}
		return
	case offerConfig:
		if _, err = s.considerOffer(d.From, m); err == nil && m.Trial > 0 {
			reply.Use = s.measureUse(s.lifetime)
		}
	case tryConfig:
		err = s.tryOffer(d.From, m)
	case takeConfig:
		err = s.takeOffer(d.From, m)
	case fetchConfig:
		reply, err = s.activeRollout()
	default:
		err = fmt.Errorf("unknown request %q", m.Kind)
	}
	if !errors.Is(err, errPending) && !errors.Is(err, errUpgrading) { // after an upgrade, the new process gets the repeated request
		s.answerRollout(d.From, m, reply, err)
	}
}

func errorOf(text string) error {
	if text == "" {
		return nil
	}
	return errors.New(text)
}

func (s *Server) answerRollout(node string, request, reply rolloutMessage, err error) {
	reply.ID, reply.Kind, reply.To = request.ID, answerConfig, request.Kind
	if err != nil {
		reply.Error = err.Error()
	}
	if err := s.sendRollout(node, reply); err != nil {
		s.log.Warn("cluster: cannot answer a message about a configuration", "node", node, "error", err)
	}
}

// loadOffer compiles the configuration in a message. Entrypoints that the sender has not changed keep their address in current.
func (s *Server) loadOffer(m rolloutMessage, current *config.Config) (*loadResult, error) {
	if m.Snapshot == nil {
		return nil, errors.New("it no longer expects the configuration")
	}
	n := snapshot{Texts: m.Snapshot.Texts, Addresses: make(map[string]string)}
	maps.Copy(n.Addresses, m.Snapshot.Addresses)
	for _, name := range m.Same {
		if e := current.EntryPoints[name]; e != nil {
			n.Addresses[name] = e.Address
		}
	}
	l, err := s.loadSnapshot(n)
	if err != nil {
		return nil, err
	}
	l.origin, l.by, l.confirmed = m.Origin, m.By, m.Confirmed
	return l, nil
}

// sameAddresses returns the entrypoints that have the same address in two configurations.
func sameAddresses(before, after *config.Config) (names []string) {
	for name, e := range after.EntryPoints {
		if old := before.EntryPoints[name]; old != nil && old.Address == e.Address {
			names = append(names, name)
		}
	}
	return names
}

// considerOffer compiles the configuration of another node, and reserves this node for its rollout.
func (s *Server) considerOffer(from string, m rolloutMessage) (*reservation, error) {
	s.rollouts.compile.Lock()
	defer s.rollouts.compile.Unlock()
	if r := s.rollouts.find(m.ID, from); r != nil {
		return r, nil
	}
	if err := s.rollouts.dropped(m.ID); err != nil && m.Kind != takeConfig {
		return nil, err
	}
	current := s.inForce()
	if current == nil {
		return nil, errStopping
	}
	l, err := s.loadOffer(m, current)
	if err == nil {
		err = s.checkLossFrom(s.view.Load().plan, l)
	}
	if err != nil {
		return nil, err
	}
	now := time.Now()
	r := &reservation{id: m.ID, node: from, by: m.By, sum: clusterConfigSum(l.cfg), offered: l, expires: now.Add(time.Duration(m.Seconds * float64(time.Second)))}
	return r, s.rollouts.reserve(r, now)
}

// tryOffer begins the trial of another node's rollout. It answers when the trial is over, and stays on trial until that node has decided.
func (s *Server) tryOffer(from string, m rolloutMessage) error {
	r, err := s.considerOffer(from, m)
	if err != nil {
		return err
	}
	if first, result := s.rollouts.startTrial(r); !first {
		return result
	}
	s.background.Go(func() {
		ctx, cancel := context.WithCancelCause(s.lifetime)
		defer cancel(nil)
		s.background.Go(func() {
			if s.awaitEnd(r) {
				cancel(r.err)
			}
		})
		err := s.try(ctx, r.offered, m.Trial, func(result error) error {
			if !errors.Is(result, errUpgrading) {
				s.rollouts.reportTrial(r, result)
				s.answerRollout(from, m, rolloutMessage{}, result)
			}
			if result != nil {
				return result
			}
			select {
			case r.offered.revision = <-r.commit:
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		})
		s.rollouts.finish(r, err)
	})
	return errPending
}

// takeOffer activates the configuration of another node's rollout for good.
func (s *Server) takeOffer(from string, m rolloutMessage) error {
	s.rollouts.taking.Lock()
	defer s.rollouts.taking.Unlock()
	if m.Revision != nil && *m.Revision == s.history.revision().revision {
		return s.history.unsavedOverride()
	}
	r, err := s.considerOffer(from, m)
	if err != nil {
		return err
	}
	at := cmp.Or(m.Revision, s.nextRollout()) // earlier releases send none
	if s.rollouts.commitTrial(r, at) {
		if !s.awaitEnd(r) {
			return errStopping
		}
		return cmp.Or(r.err, s.history.unsavedOverride())
	}
	r.offered.revision = at
	_, err = s.putInForce(s.lifetime, r.offered, 0)
	s.rollouts.finish(r, err)
	return cmp.Or(err, s.history.unsavedOverride())
}

// inForce returns the configuration in force.
func (s *Server) inForce() (cfg *config.Config) {
	s.do(s.lifetime, func() { cfg = s.reload.current })
	return cfg
}
