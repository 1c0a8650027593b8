package account

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
)

const (
	messageTag = clustertag.Connections
	// supportKey is the record by which a node says that it responds to queries. 0.6.0 asks only such nodes.
	supportKey = cluster.Key(cluster.KindData) + messageTag

	nodeTimeout   = processTimeout + exitTimeout + 2*time.Second
	retryInterval = 2 * time.Second
	maxResponding = 16   // queries of other nodes at a time
	maxListed     = 1000 // connections in a result

	// maxAsking is the number of queries to one node at a time. The queue to a node drops messages beyond eight, and
	// also carries results and cluster state.
	maxAsking = 3
)

var errUnreachable = errors.New(`it does not respond: see "weir cluster nodes"`)

// message is a query or a result between nodes.
type message struct {
	ID     string  `json:"id"`
	Query  *query  `json:"query,omitempty"`
	Result *result `json:"result,omitempty"`
}

func (m message) send(self *node.Member, to string) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return self.Send(to, append([]byte(messageTag), text...))
}

// decodeMessage accepts a message that has either a query or a result.
func decodeMessage(data []byte) (m message, ok bool) {
	text, tagged := bytes.CutPrefix(data, []byte(messageTag))
	if !tagged || json.Unmarshal(text, &m) != nil {
		return m, false
	}
	if q := m.Query; q != nil {
		resolved := (q.Filter.Backend != "") == q.Backend.IsValid()
		return m, m.Result == nil && q.Limit >= 0 && q.Limit <= maxListed && resolved && len(q.Servers) <= maxServers
	}
	return m, m.Result != nil && m.Result.Count >= 0 && len(m.Result.Connections) <= maxListed
}

// peers passes queries between the nodes of a cluster.
type peers struct {
	loop       *control.Loop
	node       *node.Node
	askSelf    func(query) result
	responding chan struct{} // a semaphore
	asking     sync.Map      // a semaphore for each node's name
	waiting    sync.Map      // a chan result for each ID
}

func newPeers(loop *control.Loop, n *node.Node, askSelf func(query) result) *peers {
	p := &peers{loop: loop, node: n, askSelf: askSelf, responding: make(chan struct{}, maxResponding)}
	n.Subscribe(node.Subscriber{
		Joined: func() { _ = n.Current().Set(supportKey, []byte{1}) }, // fails only if the node has stopped
		Update: p.handleUpdate,
	})
	return p
}

func (p *peers) handleUpdate(u cluster.Update) {
	if u.Members {
		p.asking.Clear() // forgets the nodes that have left
	}
	for _, d := range u.Data {
		switch m, ok := decodeMessage(d.Bytes); {
		case !ok:
		case m.Result != nil:
			if c, ok := p.waiting.Load(m.ID); ok {
				offer(c.(chan result), *m.Result)
			}
		case !p.loop.Phase().Serving(): // its predecessor's connections are not known yet
		case offer(p.responding, struct{}{}):
			p.loop.Go(func() { p.respond(d.From, m) })
		}
	}
}

func (p *peers) respond(to string, m message) {
	defer func() { <-p.responding }()
	r := p.askSelf(*m.Query)
	if self := p.node.Current(); self != nil {
		_ = message{ID: m.ID, Result: &r}.send(self, to) // the other node reports a missing result
	}
}

type nodeResult struct {
	result
	node string
	self bool
}

func (r *nodeResult) summary() admin.NodeConnections {
	return admin.NodeConnections{
		Node: r.node, Self: r.self, Count: r.Count, Error: strings.Join(r.Errors, "; "), Uncounted: r.Uncounted,
	}
}

// askAll runs one query on this node, which comes first in the results, and another on all nodes that have not left.
func (p *peers) askAll(ctx context.Context, local, remote query) []*nodeResult {
	own := &nodeResult{node: control.Hostname(), self: true}
	all := []*nodeResult{own}
	self, members, err := p.members()
	var asking sync.WaitGroup
	for _, m := range members {
		r := &nodeResult{node: m.Name}
		switch {
		case m.Self:
			own.node = m.Name
			continue
		case m.State == cluster.MemberLeft:
			continue
		case m.State != cluster.MemberAlive:
			r.result = failure(errUnreachable)
		default:
			asking.Go(func() { r.result = p.ask(ctx, self, m.Name, remote) })
		}
		all = append(all, r)
	}
	own.add(p.askSelf(local))
	own.add(failure(err))
	asking.Wait()
	return all
}

// members returns no members if there is no cluster.
func (p *peers) members() (self *node.Member, all []cluster.MemberView, err error) {
	p.loop.Call(func() {
		self = p.node.Current()
		if p.node.IsSuspended() {
			err = control.ErrSuspended
		}
	})
	if self != nil {
		all, err = self.Members()
	}
	return self, all, err
}

func (p *peers) ask(ctx context.Context, self *node.Member, to string, q query) result {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	stored, _ := p.asking.LoadOrStore(to, make(chan struct{}, maxAsking))
	asking := stored.(chan struct{})
	select {
	case asking <- struct{}{}:
		defer func() { <-asking }()
	case <-ctx.Done():
		return failure(errUnreachable)
	}
	m, results := message{ID: rand.Text(), Query: &q}, make(chan result, 1)
	p.waiting.Store(m.ID, results)
	defer p.waiting.Delete(m.ID)
	var retry <-chan time.Time
	if q.Action != closeAction { // a second close would hit the clients that have reconnected
		retry = time.Tick(retryInterval)
	}
	for {
		if err := m.send(self, to); err != nil {
			return failure(err)
		}
		select {
		case r := <-results:
			return r
		case <-retry:
		case <-ctx.Done():
			return failure(errUnreachable)
		}
	}
}
