package claims

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
)

// rank is the age and the namespace of a claim.
type rank struct {
	class           int // zero for a real claim
	created         int
	name, namespace string
}

var (
	implicitClaim = rank{class: 1} // shares the certificates that no claim has; a saved snapshot may have no claims
	noClaim       = rank{class: 2}
)

func rankOf(c Claim) rank { return rank{0, c.Created, c.Name, c.Namespace} }

func (r rank) compare(other rank) int {
	return cmp.Or(r.class-other.class, cmp.Compare(r.created, other.created), cmp.Compare(r.name, other.name))
}

func older(a, b rank) rank {
	if b.compare(a) < 0 {
		return b
	}
	return a
}

// offer is the use of a certificate by a claim.
type offer struct {
	rank
	certificate *Certificate
	position    int      // of the certificate in the claim
	hosts       []string // of the claim
	shared      bool
}

// name holds the claims on a name.
type name struct {
	text     string
	wildcard *name                     // covers the name in a certificate; for a wildcard, the name itself
	offers   map[string][]*Certificate // the certificates for the name, by namespace
	owner    rank                      // the oldest claim on the name
	offered  rank                      // the oldest claim with a certificate for the name
	shared   rank                      // the oldest shared claim with a certificate for the name
	reserved bool
}

// judge decides about single names. It reads the inputs of an assignment, and caches what many names share.
type judge struct {
	*Assignment
	wildcards map[string]*name // by parent
	offers    map[*Certificate][]offer
}

func newJudge(a *Assignment) *judge {
	return &judge{a, make(map[string]*name), make(map[*Certificate][]offer)}
}

func (j *judge) name(text string) *name {
	if isWildcard(text) {
		return j.wildcard(text)
	}
	return j.collect(text, j.wildcard(text))
}

// wildcard returns the wildcard that covers a name.
func (j *judge) wildcard(text string) *name {
	parent := parentOf(text)
	if j.wildcards[parent] == nil {
		j.wildcards[parent] = j.collect(wildcardOf(text), nil)
	}
	return j.wildcards[parent]
}

// collect finds the claims on a name. wildcard is nil if the name is a wildcard.
func (j *judge) collect(text string, wildcard *name) *name {
	n := &name{text: text, owner: noClaim, offered: noClaim, shared: noClaim, reserved: len(j.reserved.Get(text)) > 0}
	n.wildcard = cmp.Or(wildcard, n)
	// A wildcard without a certificate must not deny its hosts their own.
	if claims := j.claiming.Get(text); len(claims) > 0 && !isPattern(text) {
		n.owner = rankOf(claims[0])
	}
	var offers []offer
	for _, c := range j.listing.Get(text) {
		if objectid.FromKubernetes(c.Path) {
			offers = append(offers, j.offersFor(c)...)
		} else {
			n.reserved = true
		}
	}
	slices.SortStableFunc(offers, func(a, b offer) int { return cmp.Or(a.compare(b.rank), a.position-b.position) })
	for _, o := range offers {
		n.add(o)
	}
	return n
}

func isPattern(host string) bool { return strings.HasPrefix(host, "*") }

// offersFor returns the uses of a certificate. Thousands of claims may use one certificate, so it omits each claim
// that adds nothing to an older claim of the same namespace.
func (j *judge) offersFor(c *Certificate) []offer {
	if offers := j.offers[c]; offers != nil {
		return offers
	}
	var offers []offer
	for _, claim := range j.using.Get(c.Path) {
		if n := len(offers); n == 0 || offers[n-1].namespace != claim.Namespace ||
			(claim.Shared && !offers[n-1].shared) || slices.ContainsFunc(claim.Hosts, isPattern) {
			position := slices.Index(claim.Certificates, c.Path)
			offers = append(offers, offer{rankOf(claim), c, position, claim.Hosts, claim.Shared})
		}
	}
	if len(offers) == 0 {
		offers = []offer{{rank: implicitClaim, certificate: c, shared: true}}
	}
	j.offers[c] = offers
	return offers
}

// add records an offer, after all older offers.
func (n *name) add(o offer) {
	matches := func(host string) bool {
		return isPattern(host) && (host == "*" || strings.ToLower(host) == n.wildcard.text)
	}
	if slices.ContainsFunc(o.hosts, matches) {
		n.owner = older(n.owner, o.rank)
	}
	n.offered = older(n.offered, o.rank)
	if o.shared {
		n.shared = older(n.shared, o.rank)
	}
	if n.offers == nil {
		n.offers = make(map[string][]*Certificate)
	}
	if own := n.offers[o.namespace]; !slices.Contains(own, o.certificate) {
		n.offers[o.namespace] = append(own, o.certificate)
	}
}

// isReserved reports whether no namespace may serve the name.
func (n *name) isReserved() bool { return n.reserved || n.wildcard.reserved }

// exactOffers returns the certificates in the namespace of a claim that list the name.
func (n *name) exactOffers(r rank) []*Certificate {
	if r == noClaim {
		return nil
	}
	return n.offers[r.namespace]
}

// offersOf returns the certificates that the namespace of a claim has for the name.
func (n *name) offersOf(r rank) []*Certificate {
	if exact := n.exactOffers(r); len(exact) > 0 {
		return exact
	}
	return n.wildcard.exactOffers(r)
}

// choose returns the certificates from Kubernetes that serve a name: the certificates of the name's owner. If the owner
// has none, it falls back to a shared certificate, or to a wildcard whose claim is older than the owner's.
func (n *name) choose() []*Certificate {
	owner := older(n.owner, n.wildcard.owner)
	switch {
	case n.isReserved():
		return nil
	case owner == noClaim:
		return n.offersOf(older(n.offered, n.wildcard.offered))
	}
	if own := n.offersOf(owner); len(own) > 0 {
		return own
	}
	lender := older(n.shared, n.wildcard.shared)
	if first := n.wildcard.offered; first.compare(older(owner, lender)) <= 0 {
		return n.wildcard.offersOf(first)
	}
	return n.offersOf(lender)
}

// results returns everything that follows from the decision about a name.
func (j *judge) results(text string) (all []result) {
	n := j.name(text)
	if n.owner != noClaim || n.offered != noClaim || n.reserved {
		all = n.grants()
	}
	for _, denial := range n.denials(j.claiming.Get(text)) {
		all = append(all, result{resultList{kind: denied}, denial})
	}
	return all
}

// grants adds the name to the certificates that serve it, and excludes it from the other wildcard certificates.
func (n *name) grants() (all []result) {
	add := func(kind int, key string) { all = append(all, result{resultList{kind, key}, n.text}) }
	chosen := n.choose()
	if len(chosen) == 0 && !n.isReserved() {
		add(unserved, n.wildcard.text)
	}
	var covering []*Certificate // serve the name through a wildcard
	if n != n.wildcard {
		covering = n.wildcard.choose()
	}
	for _, c := range chosen {
		if _, listed := slices.BinarySearch(c.Names, n.text); listed || !slices.Contains(covering, c) {
			add(granted, c.Path)
		}
	}
	for _, c := range covering {
		if !slices.Contains(chosen, c) {
			add(excepted, c.Path)
		}
	}
	return all
}

// denials describes the claims on the name whose namespace has a certificate that is not served.
func (n *name) denials(claims []Claim) (all []string) {
	chosen := n.choose()
	for _, claim := range claims {
		own := n.offersOf(rankOf(claim))
		isOwn := func(c *Certificate) bool { return slices.EqualFunc(c.Chain, own[0].Chain, bytes.Equal) }
		if len(own) > 0 && !slices.ContainsFunc(chosen, isOwn) {
			all = append(all, fmt.Sprintf("%s (namespace %s)", n.text, claim.Namespace))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
