package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
)

// rolloutFormat is the version of rolloutMessage. Nodes publish which one they understand.
const rolloutFormat = 1

// The kinds of messages of a rollout.
const (
	offerConfig  = "offer"  // could you run this configuration?
	takeConfig   = "take"   // put it in force
	dropConfig   = "drop"   // forget it; has no answer
	answerConfig = "answer" // to offer and take
)

// rolloutMessage is a message between nodes.
type rolloutMessage struct {
	Format int    `json:"format"`
	ID     string `json:"id"` // of the rollout
	Kind   string `json:"kind"`
	Error  string `json:"error,omitempty"` // of an answer, or why the configuration is dropped
	To     string `json:"to,omitempty"`    // kind of the question, in an answer

	// Only in an offer.
	Origin    string    `json:"origin,omitempty"`
	By        string    `json:"by,omitempty"`
	Confirmed bool      `json:"confirmed,omitempty"`
	Snapshot  *snapshot `json:"snapshot,omitempty"`
	Same      []string  `json:"same,omitempty"`    // entrypoints whose address does not change: each node keeps its own
	Seconds   float64   `json:"seconds,omitempty"` // until the sender is considered dead
}

const (
	// considerTimeout is how long nodes may take to compile a configuration, takeTimeout to put it in force.
	considerTimeout = 20 * time.Second
	takeTimeout     = 20 * time.Second
)

// nodeErrors are the answers of other nodes: nil if a node agrees.
type nodeErrors map[string]error

// ask sends a message to nodes and returns their answers.
func (s *Server) ask(ctx context.Context, nodes []string, m rolloutMessage, answers <-chan answer, patience time.Duration) nodeErrors {
	got := make(nodeErrors)
	waiting := 0
	for _, node := range nodes {
		if err := s.sendRollout(node, m); err != nil {
			got[node] = err
		} else {
			got[node] = errors.New("it does not answer")
			waiting++
		}
	}
	timeout := time.NewTimer(patience)
	defer timeout.Stop()
	for waiting > 0 {
		select {
		case a := <-answers:
			if _, asked := got[a.node]; !asked || a.kind != m.Kind {
				continue
			}
			waiting--
			if got[a.node] = nil; a.err != "" {
				got[a.node] = errors.New(a.err)
			}
		case <-timeout.C:
			return got
		case <-ctx.Done():
			return got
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
	return s.cluster.node.Send(node, packed)
}

// receiveRollout handles a message of another node. It runs on a goroutine of its own.
func (s *Server) receiveRollout(d cluster.Data) {
	s.rollouts.compile.Lock()
	defer s.rollouts.compile.Unlock()
	var m rolloutMessage
	if err := unpack(d.Bytes, maxHistoryJSON, &m); err != nil || m.Format != rolloutFormat {
		s.log.Warn("cluster: cannot read a message about a configuration", "node", d.From, "format", m.Format, "error", err)
		return
	}
	var err error
	switch m.Kind {
	case answerConfig:
		s.rollouts.answered(m.ID, answer{d.From, m.To, m.Error})
		return
	case dropConfig:
		if r := s.rollouts.find(m.ID, d.From); r != nil {
			s.rollouts.finish(r, errors.New(m.Error))
		}
		return
	case offerConfig:
		err = s.considerOffer(d.From, m)
	case takeConfig:
		err = s.takeOffer(d.From, m.ID)
	default:
		err = fmt.Errorf("unknown request %q", m.Kind)
	}
	reply := rolloutMessage{ID: m.ID, Kind: answerConfig, To: m.Kind}
	if err != nil {
		reply.Error = err.Error()
	}
	if err := s.sendRollout(d.From, reply); err != nil {
		s.log.Warn("cluster: cannot answer a message about a configuration", "node", d.From, "error", err)
	}
}

// considerOffer compiles the configuration of another node, and keeps it until that node has tried it.
func (s *Server) considerOffer(from string, m rolloutMessage) error {
	if m.Snapshot == nil {
		return errors.New("an offer without a configuration")
	}
	current := s.inForce()
	if current == nil {
		return errStopping
	}
	n := snapshot{Texts: m.Snapshot.Texts, Addresses: make(map[string]string)}
	for name, address := range m.Snapshot.Addresses {
		n.Addresses[name] = address
	}
	for _, name := range m.Same {
		if e := current.EntryPoints[name]; e != nil {
			n.Addresses[name] = e.Address
		}
	}
	l, err := s.loadSnapshot(n)
	if err != nil {
		return err
	}
	l.origin, l.by, l.confirmed = m.Origin, m.By, m.Confirmed
	if err := s.checkLossFrom(s.view.Load().plan, l); err != nil {
		return err
	}
	now := time.Now()
	return s.rollouts.reserve(&reservation{
		id: m.ID, node: from, by: m.By, sum: clusterConfigSum(l.cfg), offered: l, expires: now.Add(time.Duration(m.Seconds * float64(time.Second))),
	}, now)
}

// takeOffer puts the configuration that another node has tried in force.
func (s *Server) takeOffer(from, id string) error {
	r := s.rollouts.find(id, from)
	if r == nil {
		return errors.New("it no longer expects the configuration")
	}
	_, err := s.putInForce(s.lifetime, r.offered, 0)
	s.rollouts.finish(r, err)
	return cmp.Or(err, s.history.unsavedOverride())
}

// inForce returns the configuration in force.
func (s *Server) inForce() (cfg *config.Config) {
	s.do(s.lifetime, func() { cfg = s.reload.current })
	return cfg
}
