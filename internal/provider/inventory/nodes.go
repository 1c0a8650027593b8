package inventory

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/provider"
)

const (
	// retry is how long a node has to answer a request. After an answer that cannot be read, it is asked less often.
	retry      = 2 * time.Second
	faultRetry = 30 * time.Second
	// leftFor is how long the containers of a node that was stopped stay. A restart takes less.
	leftFor = time.Minute
	// goneFor is how long the containers of a silent node stay after the last of them has accepted a connection. Those that accept none get no
	// requests meanwhile.
	goneFor = time.Hour
	// checkAfter is how long a node is silent before its containers are checked. One that has just started has not asked its Docker yet.
	checkAfter = time.Second
)

// Member is what the cluster knows of another node.
type Member struct {
	Name  string
	Alive bool
	Left  bool   // it was stopped
	Told  string // what it has published since its start, see EncodeRecord; empty = nothing
}

// Nodes is what the other nodes have told of their containers. What a node has told stays while it is silent: it may have failed, be restarting,
// or have lost its Docker, while its containers run on.
type Nodes struct {
	loopback bool // nodes have loopback addresses, as in tests
	byName   map[string]*node
	changes  uint64
}

// node is another node.
type node struct {
	sums      []Sum // of all its pieces
	pieces    map[Sum][]provider.Object
	objects   []provider.Object // of the last complete list
	complete  bool              // objects is the list that sums describe
	changed   time.Time         // when objects last changed
	requested time.Time
	fault     error // why its last answer cannot be read

	silent      time.Time // since when; zero = it tells what it has
	left        bool      // it is silent because it was stopped
	reached     time.Time // when a container of a silent node last accepted a connection
	unreachable map[string]bool
}

// NewNodes returns what a node at an address knows at its start: nothing.
func NewNodes(addr netip.Addr) *Nodes {
	return &Nodes{loopback: addr.IsLoopback(), byName: make(map[string]*node)}
}

// Changes returns a number that rises when Objects returns something else.
func (n *Nodes) Changes() uint64 { return n.changes }

// Complete reports whether the lists of all nodes that tell theirs are here.
func (n *Nodes) Complete() bool {
	for _, p := range n.byName {
		if p.silent.IsZero() && !p.complete {
			return false
		}
	}
	return true
}

// Follow applies what the cluster knows of its members, and returns which pieces to request from which of them.
func (n *Nodes) Follow(members []Member, now time.Time) map[string][]Sum {
	requests := make(map[string][]Sum)
	known := make(map[string]bool)
	for _, m := range members {
		known[m.Name] = true
		p, sums, tells := n.byName[m.Name], []Sum(nil), false
		if m.Alive {
			sums, tells = parseRecord(m.Told)
		}
		switch {
		case tells:
			if p == nil {
				p = new(node)
				n.byName[m.Name] = p
			}
			if missing := n.listen(p, sums, now); len(missing) > 0 {
				requests[m.Name] = missing
			}
		case p != nil:
			p.silence(m.Left && !m.Alive, now)
		}
	}
	for name, p := range n.byName {
		if !known[name] {
			p.silence(false, now)
		}
		if p.gone(now) {
			delete(n.byName, name)
			n.changes++
		}
	}
	return requests
}

// listen notes which pieces a node has, and returns those to request now.
func (n *Nodes) listen(p *node, sums []Sum, now time.Time) []Sum {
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

// finish uses the pieces of a node if all are here.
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

// Receive takes pieces that a node has sent. The error says why one cannot be read; what the node told before stays.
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

// Restore takes what ByNode has returned before a restart. It stays until the nodes tell something else.
func (n *Nodes) Restore(byNode map[string][]provider.Object, now time.Time) {
	for name, objects := range byNode {
		n.byName[name] = &node{objects: objects, changed: now, silent: now, reached: now}
		n.changes++
	}
}

// ByNode returns the containers of the other nodes by the names of these.
func (n *Nodes) ByNode() map[string][]provider.Object {
	all := make(map[string][]provider.Object)
	for name, p := range n.byName {
		if len(p.objects) > 0 {
			all[name] = p.objects
		}
	}
	return all
}

// silence notes that a node tells nothing.
func (p *node) silence(left bool, now time.Time) {
	if p.silent.IsZero() || left && !p.left {
		p.silent, p.reached = now, now
	}
	p.left = left
}

// gone reports whether the containers of a silent node are to be forgotten.
func (p *node) gone(now time.Time) bool {
	return !p.silent.IsZero() && (p.left && now.Sub(p.silent) >= leftFor || now.Sub(p.reached) >= goneFor)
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

// Checks returns addresses of containers whose nodes are silent. Whether they accept connections is to be passed to Checked.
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

// Checked applies which addresses have accepted a connection.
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

// Status is what is known of a node's containers, for people.
type Status struct {
	Node        string
	Containers  int
	Unreachable int       // of them, that accept no connection while the node is silent
	Changed     time.Time // when the list last changed; zero = there is none yet
	Silent      time.Time // since when; zero = the node tells what it has
	Left        bool
	Fault       string // why its last answer cannot be read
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
