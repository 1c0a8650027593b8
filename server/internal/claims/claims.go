// Package claims decides which certificates from Kubernetes may serve a name, so that one namespace cannot take over
// the hosts of another. A name is a host name or a wildcard.
package claims

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
)

// FromKubernetes reports whether the object at a path comes from a Kubernetes namespace.
func FromKubernetes(path string) bool { return strings.Contains(path, "@kubernetes") }

// Certificate is a certificate of the configuration.
type Certificate struct {
	Path  string
	Names []string // lower case and sorted
	Chain []byte
}

// Claim is an entry of tls.claims.
type Claim struct {
	Name string
	*config.TLSClaim
}

// Compare sorts the oldest claim first.
func Compare(a, b Claim) int {
	return cmp.Or(cmp.Compare(a.Created, b.Created), cmp.Compare(a.Name, b.Name))
}

// Grant says which names a certificate from Kubernetes serves. The lists are sorted.
type Grant struct {
	Names  []string
	Except []string // names that the wildcards in Names do not cover
	// Refused is true if the certificate covers a name that no certificate may serve. As the default certificate, it
	// would be served for that name nevertheless.
	Refused bool
}

// Assignment is the result of Assign.
type Assignment struct {
	Grants []Grant  // for each certificate
	Oldest int      // the index of the first certificate of the oldest claim, or 0
	Denied []string // sorted; the hosts that do not get their namespace's certificate, with that namespace
}

// Assign gives each name to the certificates of the oldest claim on it. The claims must be sorted by Compare. No
// namespace may serve the reserved names, or the names in certificates from outside Kubernetes.
func Assign(certificates []Certificate, claims []Claim, reserved []string) Assignment {
	x := newAssigner(certificates, claims)
	for _, text := range reserved {
		x.name(text).reserved = true
	}
	for r := range x.claims {
		x.add(rank(r))
	}
	a := Assignment{Grants: x.grants(), Denied: x.denied()}
	if i := slices.IndexFunc(x.claims, func(c Claim) bool { return len(c.Certificates) > 0 }); i >= 0 {
		a.Oldest = x.byPath[x.claims[i].Certificates[0]]
	}
	return a
}

// rank is the index of a claim. Older claims have lower ranks.
type rank uint32

const noClaim = ^rank(0)

// name holds the claims on a name.
type name struct {
	text     string
	wildcard *name            // covers the name in a certificate; for a wildcard, the name itself
	offers   []int            // the certificates for the name in the namespace of offered
	others   map[string][]int // the certificates for the name in the other namespaces
	owner    rank             // the oldest claim on the name
	offered  rank             // the oldest claim with a certificate for the name
	shared   rank             // the oldest shared claim with a certificate for the name
	reserved bool
	unserved bool // no certificate may serve this name, or a name that it covers
}

// isReserved reports whether no namespace may serve the name.
func (n *name) isReserved() bool { return n.reserved || n.wildcard.reserved }

type assigner struct {
	certificates []Certificate
	byPath       map[string]int // the certificates from Kubernetes
	listed       [][]*name      // the names in each certificate
	claims       []Claim
	claimed      []*name // the hosts of all claims, in order

	names     []*name
	hosts     map[string]*name
	wildcards map[string]*name // by the name after the first label
}

func newAssigner(certificates []Certificate, claims []Claim) *assigner {
	x := &assigner{
		certificates: certificates, byPath: make(map[string]int, len(certificates)),
		listed:  make([][]*name, len(certificates)),
		claimed: make([]*name, 0, len(claims)), names: make([]*name, 0, len(claims)+len(certificates)),
		hosts: make(map[string]*name, len(claims)), wildcards: make(map[string]*name),
	}
	claimed := make(map[string]bool, len(certificates))
	for _, c := range claims {
		for _, path := range c.Certificates {
			claimed[path] = true
		}
	}
	unclaimed := &config.TLSClaim{Shared: true} // a saved snapshot may have no claims
	for i, c := range certificates {
		own := !FromKubernetes(c.Path)
		for _, text := range c.Names {
			n := x.name(text)
			x.listed[i], n.reserved = append(x.listed[i], n), n.reserved || own
		}
		if own {
			continue
		}
		if x.byPath[c.Path] = i; !claimed[c.Path] {
			unclaimed.Certificates = append(unclaimed.Certificates, c.Path)
		}
	}
	if x.claims = claims; len(unclaimed.Certificates) > 0 {
		x.claims = append(slices.Clip(claims), Claim{TLSClaim: unclaimed})
	}
	return x
}

// name returns the record of a name, and creates it if needed.
func (x *assigner) name(text string) *name {
	create := func(text string, wildcard *name) *name {
		n := &name{text: text, owner: noClaim, offered: noClaim, shared: noClaim}
		n.wildcard, x.names = cmp.Or(wildcard, n), append(x.names, n)
		return n
	}
	text = strings.ToLower(text)
	_, parent, _ := strings.Cut(text, ".")
	wildcard := x.wildcards[parent]
	if wildcard == nil {
		wildcard = create("*."+parent, nil)
		x.wildcards[parent] = wildcard
	}
	if text == wildcard.text {
		return wildcard
	}
	n := x.hosts[text]
	if n == nil {
		n = create(text, wildcard)
		x.hosts[text] = n
	}
	return n
}

// add records a claim, after all older claims.
func (x *assigner) add(r rank) {
	c, patterns := x.claims[r], make(map[string]bool)
	for _, host := range c.Hosts {
		n := x.name(host)
		// A wildcard without a certificate must not deny its hosts their own.
		if x.claimed = append(x.claimed, n); strings.HasPrefix(host, "*") {
			patterns[n.text] = true
		} else {
			n.owner = min(n.owner, r)
		}
	}
	for _, path := range c.Certificates {
		i, valid := x.byPath[path]
		if !valid {
			continue
		}
		for _, n := range x.listed[i] {
			if patterns["*"] || patterns[n.wildcard.text] {
				n.owner = min(n.owner, r)
			}
			if n.offered = min(n.offered, r); c.Shared {
				n.shared = min(n.shared, r)
			}
			switch own := x.exactOffers(r, n); {
			case slices.Contains(own, i):
			case x.claims[n.offered].Namespace == c.Namespace:
				n.offers = append(own, i)
			case n.others == nil:
				n.others = map[string][]int{c.Namespace: {i}}
			default:
				n.others[c.Namespace] = append(own, i)
			}
		}
	}
}

// exactOffers returns the certificates in the namespace of a claim that list a name.
func (x *assigner) exactOffers(r rank, n *name) []int {
	switch {
	case r == noClaim || n.offered == noClaim:
		return nil
	case r == n.offered || x.claims[r].Namespace == x.claims[n.offered].Namespace:
		return n.offers
	}
	return n.others[x.claims[r].Namespace]
}

// offersOf returns the certificates that the namespace of a claim has for a name.
func (x *assigner) offersOf(r rank, n *name) []int {
	if exact := x.exactOffers(r, n); len(exact) > 0 {
		return exact
	}
	return x.exactOffers(r, n.wildcard)
}

// choose returns the certificates from Kubernetes that serve a name: the certificates of the name's owner. If the owner
// has none, it falls back to a shared certificate, or to a wildcard whose claim is older than the owner's.
func (x *assigner) choose(n *name) []int {
	owner := min(n.owner, n.wildcard.owner)
	switch {
	case n.isReserved():
		return nil
	case owner == noClaim:
		return x.offersOf(min(n.offered, n.wildcard.offered), n)
	}
	if own := x.offersOf(owner, n); len(own) > 0 {
		return own
	}
	lender := min(n.shared, n.wildcard.shared)
	if older := n.wildcard.offered; older <= owner && older <= lender {
		return x.offersOf(older, n.wildcard)
	}
	return x.offersOf(lender, n)
}

func (x *assigner) grants() []Grant {
	grants := make([]Grant, len(x.certificates))
	for _, n := range x.names {
		if n.owner != noClaim || n.offered != noClaim || n.reserved {
			x.grant(n, grants)
		}
	}
	for i := range grants {
		slices.Sort(grants[i].Names)
		slices.Sort(grants[i].Except)
		grants[i].Refused = slices.ContainsFunc(x.listed[i], func(n *name) bool { return n.unserved })
	}
	return grants
}

// grant adds a name to the certificates that serve it, and excludes it from the other wildcard certificates.
func (x *assigner) grant(n *name, grants []Grant) {
	chosen := x.choose(n)
	if len(chosen) == 0 && !n.isReserved() {
		n.unserved, n.wildcard.unserved = true, true
	}
	var covering []int // certificates that serve the name through a wildcard
	if n != n.wildcard {
		covering = x.choose(n.wildcard)
	}
	for _, i := range chosen {
		if _, listed := slices.BinarySearch(x.certificates[i].Names, n.text); listed || !slices.Contains(covering, i) {
			grants[i].Names = append(grants[i].Names, n.text)
		}
	}
	for _, i := range covering {
		if !slices.Contains(chosen, i) {
			grants[i].Except = append(grants[i].Except, n.text)
		}
	}
}

func (x *assigner) denied() (all []string) {
	names := x.claimed
	for r, c := range x.claims {
		for j, host := range c.Hosts {
			own := x.offersOf(rank(r), names[j])
			isOwn := func(i int) bool { return bytes.Equal(x.certificates[i].Chain, x.certificates[own[0]].Chain) }
			if len(own) > 0 && !slices.ContainsFunc(x.choose(names[j]), isOwn) {
				all = append(all, fmt.Sprintf("%s (namespace %s)", host, c.Namespace))
			}
		}
		names = names[len(c.Hosts):]
	}
	slices.Sort(all)
	return slices.Compact(all)
}
