package inventory

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/provider"
)

const (
	// retry is how long a node has to respond to a request. faultRetry applies after an invalid response.
	retry      = 2 * time.Second
	faultRetry = 30 * time.Second
	// leftTTL is how long the containers of a stopped node are kept. It covers a restart.
	leftTTL = time.Minute
	// silentTTL is how long the containers of a silent node are kept after any of them last accepted a connection.
	// Unreachable containers get no requests in that time.
	silentTTL = time.Hour
	// checkAfter delays the checks of a silent node's containers. A node that has just started has no list yet.
	checkAfter = time.Second
)

// Member is the cluster's view of another node.
type Member struct {
	Name   string
	Alive  bool
	Left   bool   // it was shut down gracefully
	Record string // its record, see EncodeRecord; empty if it has published none since it started
}

// Nodes tracks the containers of the other nodes. A node that publishes no record is called silent. Its last list is
// kept, because its containers may keep running while it has failed, restarts, or cannot reach Docker.
type Nodes struct {
	loopback bool // nodes have loopback addresses, as in tests
	byName   map[string]*node
	changes  uint64
}

type node struct {
	sums      []Sum // checksums of all its pieces
	pieces    map[Sum][]provider.Object
	objects   []provider.Object // the last complete list
	complete  bool              // objects matches sums
	changed   time.Time         // when objects last changed
	requested time.Time
	fault     error // why its last response was invalid

	silent      time.Time // when it became silent; zero if it publishes a record
	left        bool      // it is silent because it was shut down
	reached     time.Time // when one of its containers last accepted a connection while it was silent
	unreachable map[string]bool
}

// NewNodes returns an empty Nodes for the node with the address addr.
func NewNodes(addr netip.Addr) *Nodes {
	return &Nodes{loopback: addr.IsLoopback(), byName: make(map[string]*node)}
}

// Changes returns a counter that increases whenever the result of Objects changes.
func (n *Nodes) Changes() uint64 { return n.changes }

// Complete reports whether the lists of all nodes that publish a record have arrived.
func (n *Nodes) Complete() bool {
	for _, p := range n.byName {
		if p.silent.IsZero() && !p.complete {
			return false
		}
	}
	return true
}

// Follow applies the cluster's member list. It returns the pieces to request from each node.
func (n *Nodes) Follow(members []Member, now time.Time) map[string][]Sum {
	requests := make(map[string][]Sum)
	known := make(map[string]bool)
	for _, m := range members {
		known[m.Name] = true
		p, sums, tells := n.byName[m.Name], []Sum(nil), false
		if m.Alive {
			sums, tells = parseRecord(m.Record)
		}
		switch {
		case tells:
			if p == nil {
				p = new(node)
				n.byName[m.Name] = p
			}
			if missing := n.applyRecord(p, sums, now); len(missing) > 0 {
				requests[m.Name] = missing
			}
		case p != nil:
			p.markSilent(m.Left && !m.Alive, now)
		}
	}
	for name, p := range n.byName {
		if !known[name] {
			p.markSilent(false, now)
		}
		if p.expired(now) {
			delete(n.byName, name)
			n.changes++
		}
	}
	return requests
}

// applyRecord records a node's checksums and returns the pieces to request now.
func (n *Nodes) applyRecord(p *node, sums []Sum, now time.Time) []Sum {
	if len(p.unreachable) > 0 {
		n.changes++
	}
	p.silent, p.left, p.unreachable = time.Time{}, false, nil
	if !slices.Equal(p.sums, sums) {
		p.sums, p.requested, p.fault, p.complete = sums, time.Time{}, nil, false
		maps.DeleteFunc(p.pieces, func(s Sum, _ []provider.Object) bool { return !slices.Contains(sums, s) })
	}
	if !p.complete {
		n.finish(p, now)
	}
	wait := retry
	if p.fault != nil {
		wait = faultRetry
	}
	if p.complete || now.Sub(p.requested) < wait {
		return nil
	}
	p.requested = now
	return slices.DeleteFunc(slices.Clone(p.sums), func(s Sum) bool { _, here := p.pieces[s]; return here })
}

// finish replaces a node's list once all its pieces have arrived.
func (n *Nodes) finish(p *node, now time.Time) {
	if len(p.pieces) < len(p.sums) {
		return
	}
	var all []provider.Object
	for _, sum := range p.sums {
		all = append(all, p.pieces[sum]...)
	}
	if len(all)+len(p.objects) > 0 {
		n.changes++
	}
	p.objects, p.complete, p.changed, p.fault = all, true, now, nil
}

// Receive stores pieces from a node. If one is invalid, it returns an error and keeps the node's previous list.
func (n *Nodes) Receive(from string, pieces [][]byte, now time.Time) error {
	p := n.byName[from]
	if p == nil || p.complete {
		return nil
	}
	for _, packed := range pieces {
		sum, objects, err := unpack(packed, n.loopback)
		if err != nil {
			p.fault = err
			return err
		}
		if _, here := p.pieces[sum]; here || !slices.Contains(p.sums, sum) {
			continue
		}
		for i := range objects {
			objects[i].Name = nameAt(objects[i].Name, from)
		}
		if p.pieces == nil {
			p.pieces = make(map[Sum][]provider.Object)
		}
		p.pieces[sum], p.requested = objects, time.Time{} // request the rest at once
	}
	n.finish(p, now)
	return nil
}

// Restore loads a result of ByNode from before a restart. The lists are used until the nodes publish new ones.
func (n *Nodes) Restore(byNode map[string][]provider.Object, now time.Time) {
	for name, objects := range byNode {
		n.byName[name] = &node{objects: objects, changed: now, silent: now, reached: now}
		n.changes++
	}
}

// ByNode returns the containers of the other nodes, by node name.
func (n *Nodes) ByNode() map[string][]provider.Object {
	all := make(map[string][]provider.Object)
	for name, p := range n.byName {
		if len(p.objects) > 0 {
			all[name] = p.objects
		}
	}
	return all
}

func (p *node) markSilent(left bool, now time.Time) {
	if p.silent.IsZero() || (left && !p.left) {
		p.silent, p.reached = now, now
	}
	p.left = left
}

func (p *node) expired(now time.Time) bool {
	return !p.silent.IsZero() && ((p.left && now.Sub(p.silent) >= leftTTL) || now.Sub(p.reached) >= silentTTL)
}

// Objects returns the containers of all other nodes.
func (n *Nodes) Objects() (all []provider.Object) {
	for _, name := range slices.Sorted(maps.Keys(n.byName)) {
		p := n.byName[name]
		for _, o := range p.objects {
			o.Ready = o.Ready && !p.unreachable[o.Name]
			all = append(all, o)
		}
	}
	return all
}

// Checks returns the addresses of the containers of silent nodes. The caller probes them and calls Checked.
func (n *Nodes) Checks(now time.Time) (addrs []netip.AddrPort) {
	for _, p := range n.byName {
		if p.silent.IsZero() || now.Sub(p.silent) < checkAfter {
			continue
		}
		for _, o := range p.objects {
			if addr := checkedAddr(o); addr.IsValid() {
				addrs = append(addrs, addr)
			}
		}
	}
	return addrs
}

// Checked records which addresses have accepted a connection.
func (n *Nodes) Checked(accepted map[netip.AddrPort]bool, now time.Time) {
	for _, p := range n.byName {
		if p.silent.IsZero() {
			continue
		}
		for _, o := range p.objects {
			ok, checked := accepted[checkedAddr(o)]
			if !checked {
				continue
			}
			if ok {
				p.reached = now
			}
			if ok == p.unreachable[o.Name] {
				if p.unreachable == nil {
					p.unreachable = make(map[string]bool)
				}
				p.unreachable[o.Name] = !ok
				n.changes++
			}
		}
	}
}

// checkedAddr returns an address at which an object should accept TCP connections. It is invalid if none is known.
func checkedAddr(o provider.Object) netip.AddrPort {
	for _, p := range o.Ports {
		switch {
		case p.UDP:
		case p.Public:
			return p.Host
		case len(o.Networks) > 0:
			return netip.AddrPortFrom(o.Networks[0].Addr, p.Number)
		}
	}
	return netip.AddrPort{}
}

// Status summarizes a node's containers for display.
type Status struct {
	Node        string
	Containers  int
	Unreachable int       // containers that accept no connection while the node is silent
	Changed     time.Time // when the list last changed; zero if there is none yet
	Silent      time.Time // when the node became silent; zero if it publishes a record
	Left        bool
	Fault       string // why its last response was invalid
}

// Status returns the state of all nodes, sorted by name.
func (n *Nodes) Status() (all []Status) {
	for _, name := range slices.Sorted(maps.Keys(n.byName)) {
		p := n.byName[name]
		s := Status{Node: name, Containers: len(p.objects), Changed: p.changed, Silent: p.silent, Left: p.left}
		for _, out := range p.unreachable {
			if out {
				s.Unreachable++
			}
		}
		if p.fault != nil {
			s.Fault = p.fault.Error()
		}
		all = append(all, s)
	}
	return all
}
