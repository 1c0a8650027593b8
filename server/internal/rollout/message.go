package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/packed"
	"github.com/weirlb/weir/server/internal/reload"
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
	Origin    string            `json:"origin,omitempty"`
	By        string            `json:"by,omitempty"`
	Confirmed bool              `json:"confirmed,omitempty"`
	Snapshot  *history.Snapshot `json:"snapshot,omitempty"`
	Same      []string          `json:"same,omitempty"`    // entrypoints whose address does not change: each node keeps its own
	Seconds   float64           `json:"seconds,omitempty"` // until the sender is considered dead

	Trial    time.Duration            `json:"trial,omitempty"`
	Revision *history.Revision        `json:"revision,omitempty"` // in a take, and in the answer to a fetch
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
	errPending  = errors.New("the answer follows later")
)

// answer is what another node says to a request.
type answer struct {
	rolloutMessage
	node string
	err  error // nil = it agrees
}

// ask sends a request to nodes and returns their answers. failed, unless nil, is called at once for each error.
func (c *Coordinator) ask(ctx context.Context, nodes []string, m rolloutMessage, answers <-chan answer, patience time.Duration, failed func(answer)) map[string]answer {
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
				if err := c.sendRollout(node, m); err != nil {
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

func (c *Coordinator) sendRollout(node string, m rolloutMessage) error {
	m.Format = rolloutFormat
	one, err := packed.Marshal(m)
	if err != nil {
		return err
	}
	self := c.node.Current()
	if self == nil {
		return control.ErrSuspended
	}
	return self.Send(node, one)
}

// receiveRollout handles a message of another node. It runs on a goroutine of its own.
func (c *Coordinator) receiveRollout(d cluster.Data) {
	c.rollouts.compile.Lock()
	var m rolloutMessage
	err := packed.Unmarshal(d.Bytes, history.MaxHistoryJSON, &m)
	c.rollouts.compile.Unlock()
	if err != nil || m.Format != rolloutFormat {
		c.log.Warn("cluster: cannot read a message about a configuration", "node", d.From, "format", m.Format, "error", err)
		return
	}
	var reply rolloutMessage
	switch m.Kind {
	case answerConfig:
		c.rollouts.answered(m.ID, answer{m, d.From, errorOf(m.Error)})
		return
	case dropConfig:
		if r := c.rollouts.find(m.ID, d.From); r != nil {
			c.rollouts.finish(r, errors.New(m.Error))
		}
		return
	case offerConfig:
		if _, err = c.considerOffer(d.From, m); err == nil && m.Trial > 0 {
			reply.Use = c.measureUse(c.loop.Context())
		}
	case tryConfig:
		err = c.tryOffer(d.From, m)
	case takeConfig:
		err = c.takeOffer(d.From, m)
	case fetchConfig:
		reply, err = c.activeRollout()
	default:
		err = fmt.Errorf("unknown request %q", m.Kind)
	}
	if !errors.Is(err, errPending) && !errors.Is(err, control.ErrUpgrading) { // after an upgrade, the new process gets the repeated request
		c.answerRollout(d.From, m, reply, err)
	}
}

func errorOf(text string) error {
	if text == "" {
		return nil
	}
	return errors.New(text)
}

func (c *Coordinator) answerRollout(node string, request, reply rolloutMessage, err error) {
	reply.ID, reply.Kind, reply.To = request.ID, answerConfig, request.Kind
	if err != nil {
		reply.Error = err.Error()
	}
	if err := c.sendRollout(node, reply); err != nil {
		c.log.Warn("cluster: cannot answer a message about a configuration", "node", node, "error", err)
	}
}

// loadOffer compiles the configuration in a message. Entrypoints that the sender has not changed keep their address in current.
func (c *Coordinator) loadOffer(m rolloutMessage, current *config.Config) (*reload.Candidate, error) {
	if m.Snapshot == nil {
		return nil, errors.New("it no longer expects the configuration")
	}
	n := history.Snapshot{Texts: m.Snapshot.Texts, Addresses: make(map[string]string)}
	maps.Copy(n.Addresses, m.Snapshot.Addresses)
	for _, name := range m.Same {
		if e := current.EntryPoints[name]; e != nil {
			n.Addresses[name] = e.Address
		}
	}
	l, err := c.reload.LoadSnapshot(n)
	if err != nil {
		return nil, err
	}
	l.Origin, l.By, l.Confirmed = m.Origin, m.By, m.Confirmed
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
func (c *Coordinator) considerOffer(from string, m rolloutMessage) (*reservation, error) {
	c.rollouts.compile.Lock()
	defer c.rollouts.compile.Unlock()
	if r := c.rollouts.find(m.ID, from); r != nil {
		return r, nil
	}
	if err := c.rollouts.dropped(m.ID); err != nil && m.Kind != takeConfig {
		return nil, err
	}
	current := c.reload.Current()
	if current == nil {
		return nil, control.ErrStopping
	}
	l, err := c.loadOffer(m, current)
	if err == nil {
		err = c.reload.CheckRemovalFrom(c.topology.View().Plan, l)
	}
	if err != nil {
		return nil, err
	}
	now := time.Now()
	r := &reservation{id: m.ID, node: from, by: m.By, sum: history.ClusterSum(l.Config), offered: l, expires: now.Add(time.Duration(m.Seconds * float64(time.Second)))}
	return r, c.rollouts.reserve(r, now)
}

// tryOffer begins the trial of another node's rollout. It answers when the trial is over, and stays on trial until that node has decided.
func (c *Coordinator) tryOffer(from string, m rolloutMessage) error {
	r, err := c.considerOffer(from, m)
	if err != nil {
		return err
	}
	if first, result := c.rollouts.startTrial(r); !first {
		return result
	}
	c.loop.Go(func() {
		ctx, cancel := context.WithCancelCause(c.loop.Context())
		defer cancel(nil)
		c.loop.Go(func() {
			if c.awaitEnd(r) {
				cancel(r.err)
			}
		})
		err := c.reload.Try(ctx, r.offered, m.Trial, func(result error) error {
			if !errors.Is(result, control.ErrUpgrading) {
				c.rollouts.reportTrial(r, result)
				c.answerRollout(from, m, rolloutMessage{}, result)
			}
			if result != nil {
				return result
			}
			select {
			case r.offered.Revision = <-r.commit:
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		})
		c.rollouts.finish(r, err)
	})
	return errPending
}

// takeOffer activates the configuration of another node's rollout for good.
func (c *Coordinator) takeOffer(from string, m rolloutMessage) error {
	c.rollouts.taking.Lock()
	defer c.rollouts.taking.Unlock()
	if m.Revision != nil && *m.Revision == c.history.Revision().Revision {
		return c.history.UnsavedOverride()
	}
	r, err := c.considerOffer(from, m)
	if err != nil {
		return err
	}
	at := cmp.Or(m.Revision, c.history.NextRollout(c.node.Current())) // earlier releases send none
	if c.rollouts.commitTrial(r, at) {
		if !c.awaitEnd(r) {
			return control.ErrStopping
		}
		return cmp.Or(r.err, c.history.UnsavedOverride())
	}
	r.offered.Revision = at
	_, err = c.reload.Activate(c.loop.Context(), r.offered, 0)
	c.rollouts.finish(r, err)
	return cmp.Or(err, c.history.UnsavedOverride())
}
