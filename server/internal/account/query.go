package account

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/connlist"
	"github.com/weirlb/weir/server/internal/control"
)

// The actions of a query.
const (
	countAction = "count" // reads the backends' counters, and visits no connection
	listAction  = "list"
	closeAction = "close"
	coverAction = "cover" // asks a node whether an override for Target covers its use of Servers
)

// query asks a process or a node about its connections. It and its result are a protocol between releases.
type query struct {
	Action  string                 `json:"action"`
	Filter  admin.ConnectionFilter `json:"filter"`
	Backend netip.AddrPort         `json:"backend,omitzero"`  // the address in Filter
	Servers []netip.AddrPort       `json:"servers,omitempty"` // some that Filter selects on the node of the command
	Target  string                 `json:"target,omitzero"`   // the Service of a cluster.Target
	ByAge   bool                   `json:"byAge,omitzero"`
	Limit   int                    `json:"limit,omitzero"`
	By      string                 `json:"by,omitzero"`
}

type result struct {
	Count       int                `json:"count"`
	Connections []admin.Connection `json:"connections,omitempty"`
	Errors      []string           `json:"errors,omitempty"`   // why it is incomplete
	Uncovered   bool               `json:"uncovered,omitzero"` // see coverAction
	Uncounted   bool               `json:"uncounted,omitzero"` // see admin.NodeConnections
}

// failure returns an empty result with an error, which may be nil.
func failure(err error) result {
	if err == nil {
		return result{}
	}
	return result{Errors: []string{err.Error()}}
}

func (r *result) add(other result) {
	r.Count += other.Count
	r.Uncounted = r.Uncounted || other.Uncounted
	r.Connections = append(r.Connections, other.Connections...)
	r.Errors = append(r.Errors, other.Errors...)
}

func (q query) filter() (*connlist.Filter, error) {
	f := q.Filter
	client, err := f.ClientNetwork()
	if err != nil {
		return nil, err
	}
	out := &connlist.Filter{
		Kind: connlist.ParseKind(f.Kind), Client: client, Service: f.Service, Protocol: f.Protocol,
		Entrypoint: f.Entrypoint, Backend: q.Backend, SourcePort: uint16(f.SourcePort),
	}
	for _, text := range f.IDs {
		id, err := connlist.ParseID(text)
		if err != nil {
			return nil, err
		}
		out.IDs = append(out.IDs, id)
	}
	if f.MinAge > 0 {
		out.Before = time.Now().Add(-time.Duration(f.MinAge * float64(time.Second)))
	}
	return out, nil
}

// first sorts and shortens the connections of several results.
func (q query) first(all []admin.Connection) []admin.Connection {
	slices.SortStableFunc(all, func(a, b admin.Connection) int {
		if q.ByAge {
			return a.Started.Compare(b.Started)
		}
		return cmp.Compare(b.BytesIn+b.BytesOut, a.BytesIn+a.BytesOut)
	})
	return all[:min(len(all), q.Limit)]
}

// askNode runs a query on this node. It is safe on any goroutine except the control goroutine.
func (a *Account) askNode(q query) result {
	if q.Action == coverAction {
		return result{Uncovered: !q.isCovered(a.topology.View())}
	}
	if q.Action == listAction && q.Filter.IDs == nil {
		return a.cache.get(q, a.askProcesses)
	}
	r := a.askProcesses(q)
	if q.Action == closeAction {
		a.cache.clear()
		f := q.Filter
		a.loop.Log.Info("operator closed connections", "connections", r.Count, "where", f.String(), "by", q.By)
		a.loop.Events.Info(admin.Event{
			Kind: "order", Service: f.Service, Protocol: f.Protocol, Backend: f.Backend, By: q.By,
			Text: fmt.Sprintf("closed %d connections: %s", r.Count, f.String()),
		})
	}
	return r
}

// askProcesses asks this process last, so that it does not miss a connection that moves meanwhile.
func (a *Account) askProcesses(q query) (all result) {
	contacts := *a.contacts.Load()
	results := make([]result, len(contacts))
	var asking sync.WaitGroup
	for i, c := range contacts {
		asking.Go(func() { results[i] = c.ask(q) })
	}
	asking.Wait()
	for _, r := range results {
		all.add(r)
	}
	own := a.own.ask(q)
	if q.Action == countAction { // the counters include the other processes as of their last reports
		own.Count = max(own.Count-all.Count, 0)
	}
	all.add(own)
	all.add(failure(q.checkService(a.topology.View())))
	if a.loop.Phase().Replaced() {
		all.add(failure(control.ErrSuspended))
	}
	all.Connections = q.first(all.Connections)
	return all
}

// listTTL is the minimum time for which a list is reused. Listing 100,000 connections takes about 50 ms on the event
// loops, or 700 ms if the kernel forwards them.
const listTTL = time.Second

// listCache holds the last complete list. A list that was expensive is reused for longer.
type listCache struct {
	mu      sync.Mutex
	query   query
	result  result
	expires time.Time
}

func (c *listCache) get(q query, list func(query) result) result {
	c.mu.Lock()
	defer c.mu.Unlock()
	began := time.Now()
	if began.Before(c.expires) && reflect.DeepEqual(q, c.query) {
		return c.result
	}
	r := list(q)
	if len(r.Errors) == 0 {
		c.query, c.result = q, r
		c.expires = time.Now().Add(max(listTTL, 10*time.Since(began)))
	}
	return r
}

func (c *listCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expires = time.Time{}
}
