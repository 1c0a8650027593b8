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

// messageFormat is the version of message. Each node publishes the version that it understands.
const messageFormat = 1

// The kinds of messages. A request is retried until it gets a response, so its handler must be idempotent.
const (
	kindOffer    = "offer"  // compile the configuration
	kindTry      = "try"    // activate it for a trial; sent only to nodes that have reported their traffic
	kindCommit   = "take"   // activate it permanently
	kindAbort    = "drop"   // forget it, or roll it back
	kindFetch    = "fetch"  // return your configuration; sent only to nodes that publish a revision
	kindResponse = "answer" // the response to a request
)

// message is a request or response between nodes.
type message struct {
	Format  int    `json:"format"`
	ID      string `json:"id"` // identifies the rollout or fetch
	Kind    string `json:"kind"`
	Error   string `json:"error,omitempty"` // in a response or an abort
	Request string `json:"to,omitempty"`    // in a response, the kind of the request

	// A commit repeats the configuration, because an upgrade may have replaced the process that received the offer.
	Origin      string            `json:"origin,omitempty"`
	By          string            `json:"by,omitempty"`
	Confirmed   bool              `json:"confirmed,omitempty"`
	Snapshot    *history.Snapshot `json:"snapshot,omitempty"`
	SameAddress []string          `json:"same,omitempty"`    // entrypoints for which each node keeps its own address
	Seconds     float64           `json:"seconds,omitempty"` // until the leader is considered dead

	Trial    time.Duration                `json:"trial,omitempty"`
	Revision *history.Revision            `json:"revision,omitempty"` // in a commit, and in the response to a fetch
	Traffic  map[string]entrypointTraffic `json:"use,omitempty"`      // in the response to an offer with a trial
}

const (
	offerTimeout  = 20 * time.Second // how long a peer may take to compile a configuration
	commitTimeout = 20 * time.Second // how long a peer may take to activate it
	retryInterval = 2 * time.Second
)

// errPending means that the response is sent later.
var errPending = errors.New("the trial is still running")

// response is the outcome of a request to one node.
type response struct {
	message
	from string
	err  error // nil if the node agrees
}

// arrived reports whether the node has responded, possibly with an error.
func (r response) arrived() bool { return r.Kind == kindResponse }

// request sends m to nodes and returns their responses. It calls onError, unless that is nil, as soon as a node fails.
// Only one request for each ID may be in flight.
func (c *Coordinator) request(
	ctx context.Context, nodes []string, m message, timeout time.Duration, onError func(response),
) map[string]response {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	incoming := make(chan response, 4*len(nodes)+4)
	c.responses.Store(m.ID, incoming)
	defer c.responses.Delete(m.ID)
	responses, waiting := make(map[string]response), make(map[string]bool)
	for _, name := range nodes {
		waiting[name] = true
	}
	record := func(r response) {
		delete(waiting, r.from)
		responses[r.from] = r
		if r.err != nil && onError != nil {
			onError(r)
		}
	}
	for retry := time.NewTimer(0); len(waiting) > 0; {
		select {
		case <-retry.C:
			for name := range waiting {
				if err := c.send(name, m); err != nil {
					record(response{from: name, err: err})
				}
			}
			retry.Reset(retryInterval)
		case r := <-incoming:
			if waiting[r.from] && r.Request == m.Kind {
				record(r)
			}
		case <-ctx.Done():
			for name := range waiting {
				record(response{from: name, err: errors.New("it does not respond")})
			}
		}
	}
	return responses
}

func (c *Coordinator) send(to string, m message) error {
	m.Format = messageFormat
	data, err := packed.Marshal(m)
	if err != nil {
		return err
	}
	self := c.node.Current()
	if self == nil {
		return control.ErrSuspended
	}
	return self.Send(to, data)
}

// receive handles a message from another node. Each call has its own goroutine.
func (c *Coordinator) receive(d cluster.Data) {
	var m, reply message
	c.decoding.Lock()
	err := packed.Unmarshal(d.Bytes, history.MaxJSON, &m)
	c.decoding.Unlock()
	if err != nil || m.Format != messageFormat {
		c.log.Warn("cluster: cannot read a rollout message", "node", d.From, "format", m.Format, "error", err)
		return
	}
	switch m.Kind {
	case kindResponse:
		c.handleResponse(response{message: m, from: d.From})
		return
	case kindAbort:
		if r := c.slot.find(m.ID, d.From); r != nil {
			c.slot.finish(r, errors.New(m.Error))
		}
	case kindOffer:
		if _, err = c.prepare(d.From, m); err == nil && m.Trial > 0 {
			reply.Traffic = c.measureTraffic(c.loop.Context())
		}
	case kindTry:
		err = c.handleTry(d.From, m)
	case kindCommit:
		err = c.handleCommit(d.From, m)
	case kindFetch:
		reply, err = c.handleFetch()
	default:
		err = fmt.Errorf("unknown request %q", m.Kind)
	}
	if !errors.Is(err, errPending) && !errors.Is(err, control.ErrUpgrading) { // the successor gets the retried request
		c.respond(d.From, m, reply, err)
	}
}

// handleResponse passes a response to the request in flight, or drops it.
func (c *Coordinator) handleResponse(r response) {
	if r.Error != "" {
		r.err = errors.New(r.Error)
	}
	if incoming, ok := c.responses.Load(r.ID); ok {
		select {
		case incoming.(chan response) <- r:
		default:
		}
	}
}

func (c *Coordinator) respond(to string, request, reply message, err error) {
	reply.ID, reply.Kind, reply.Request, reply.Error = request.ID, kindResponse, request.Kind, errorText(err)
	if err := c.send(to, reply); err != nil {
		c.log.Warn("cluster: cannot respond to a rollout message", "node", to, "error", err)
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// compile compiles the configuration in a message. The entrypoints in m.SameAddress keep their address from local.
func (c *Coordinator) compile(m message, local *config.Config) (*reload.Candidate, error) {
	if m.Snapshot == nil {
		return nil, errors.New("it no longer expects the configuration")
	}
	snapshot := history.Snapshot{Texts: m.Snapshot.Texts, Addresses: make(map[string]string)}
	maps.Copy(snapshot.Addresses, m.Snapshot.Addresses)
	for _, name := range m.SameAddress {
		if e := local.EntryPoints[name]; e != nil {
			snapshot.Addresses[name] = e.Address
		}
	}
	cand, err := c.reload.LoadSnapshot(snapshot)
	if err == nil {
		cand.Origin, cand.By, cand.Confirmed = m.Origin, m.By, m.Confirmed
	}
	return cand, err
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

// prepare compiles a leader's configuration and reserves this node for the rollout, unless it has already done so.
func (c *Coordinator) prepare(leader string, m message) (*reservation, error) {
	c.decoding.Lock()
	defer c.decoding.Unlock()
	if r := c.slot.find(m.ID, leader); r != nil {
		return r, nil
	}
	if err := c.slot.failure(m.ID); err != nil && m.Kind != kindCommit {
		return nil, err
	}
	active := c.reload.Active()
	if active == nil {
		return nil, control.ErrStopping
	}
	cand, err := c.compile(m, active)
	if err == nil {
		err = c.reload.CheckRemovalFrom(c.topology.View().Plan, cand)
	}
	if err != nil {
		return nil, err
	}
	now := time.Now()
	r := &reservation{
		id: m.ID, leader: leader, by: m.By, sum: history.RolloutSum(cand.Config), candidate: cand,
		expires: now.Add(time.Duration(m.Seconds * float64(time.Second))),
	}
	return r, c.slot.reserve(r, now)
}

// handleTry starts a trial for a leader. It responds when the trial has a result, but the configuration stays on trial
// until the leader has decided.
func (c *Coordinator) handleTry(leader string, m message) error {
	r, err := c.prepare(leader, m)
	if err != nil {
		return err
	}
	if first, result := c.slot.startTrial(r); !first {
		return result
	}
	ctx, cancel := context.WithCancelCause(c.loop.Context())
	decide := func(result error) error {
		if !errors.Is(result, control.ErrUpgrading) {
			c.slot.setTrialResult(r, result)
			c.respond(leader, m, message{}, result)
		}
		if result != nil {
			return result
		}
		select {
		case r.candidate.Revision = <-r.commit:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	c.loop.Go(func() {
		defer cancel(nil)
		c.slot.finish(r, c.reload.Try(ctx, r.candidate, m.Trial, decide))
	})
	c.loop.Go(func() {
		if c.awaitEnd(r) {
			cancel(r.err)
		}
	})
	return errPending
}

// handleCommit activates a leader's configuration permanently.
func (c *Coordinator) handleCommit(leader string, m message) error {
	c.committing.Lock()
	defer c.committing.Unlock()
	if m.Revision != nil && *m.Revision == c.history.Revision().Revision {
		return c.history.SaveOverride()
	}
	r, err := c.prepare(leader, m)
	if err != nil {
		return err
	}
	revision := cmp.Or(m.Revision, c.history.NextRollout(c.node.Current())) // earlier releases send none
	if c.slot.commitTrial(r, revision) {
		if !c.awaitEnd(r) {
			return control.ErrStopping
		}
		return cmp.Or(r.err, c.history.SaveOverride())
	}
	r.candidate.Revision = revision
	_, err = c.reload.Activate(c.loop.Context(), r.candidate, 0)
	c.slot.finish(r, err)
	return cmp.Or(err, c.history.SaveOverride())
}
