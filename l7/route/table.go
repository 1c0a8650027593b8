package route

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/rule"
)

// Route is a router: requests that match its rule get its value. It is immutable.
type Route[T any] struct {
	Name     string    // unique within a table
	Rule     rule.Expr // an HTTP rule; nil matches every request
	Priority int       // higher values first; from the configuration, or rule.Priority
	Rank     int       // of routes with equal priorities, lower values first
	TLS      bool      // matches only requests over TLS; otherwise only those without
	Guards   []string  // names of everything by which the route restricts access; see Table.Select
	Value    T
}

// Table routes the requests of one entrypoint. It is immutable and safe for concurrent use.
type Table[T any] struct {
	routes []*Route[T] // by slot; nil in a free slot
	places [][]place   // where the route in each slot is indexed
	order  []rank      // of all routes, sorted
	plain  hosts
	tls    hosts

	guarded bool // some route has Guards
}

// ErrNeverMatches means that a rule contradicts itself.
var ErrNeverMatches = errors.New("rule can never match")

var errSameName = errors.New("router name is not unique")

// NewTable compiles routes. It keeps the pointers but does not modify the routes. The error names the first invalid
// router: its rule is rejected by rule.Check or can never match (ErrNeverMatches), or its name is not unique.
func NewTable[T any](routes []*Route[T]) (*Table[T], error) {
	t, err := compileRoutes(routes)
	if err != nil {
		return nil, err
	}
	t.index()
	return t, nil
}

// compileRoutes returns a table that has no index yet.
func compileRoutes[T any](routes []*Route[T]) (*Table[T], error) {
	t := &Table[T]{routes: slices.Clone(routes), places: make([][]place, len(routes))}
	slices.SortFunc(t.routes, compareRoutes)
	c := newCompiler()
	names := make(map[string]bool, len(routes))
	for slot, r := range t.routes {
		err := error(nil)
		if errs := rule.Check(r.Rule, rule.HTTP); errs != nil {
			err = errs[0]
		} else if names[r.Name] {
			err = errSameName
		} else if t.places[slot] = c.places(r.Rule); t.places[slot] == nil {
			err = fmt.Errorf("%w: %s", ErrNeverMatches, r.Rule)
		}
		if err != nil {
			return nil, fmt.Errorf("router %s: %w", r.Name, err)
		}
		names[r.Name] = true
	}
	return t, nil
}

// index ranks the routes, which must be sorted, and adds them to the index.
func (t *Table[T]) index() {
	t.guarded = hasGuards(t.routes)
	t.order = make([]rank, len(t.routes))
	gap := none.position() / int64(len(t.routes)+1)
	for slot, places := range t.places {
		t.order[slot] = newRank(gap*int64(slot+1), slot)
		side := t.side(t.routes[slot].TLS)
		for i := range places {
			p := &places[i]
			side.at(p).add(p.path, entry{t.order[slot], p.left})
		}
	}
}

// compareRoutes orders by priority, highest first, then by rank and name, so that the order is deterministic.
func compareRoutes[T any](a, b *Route[T]) int {
	return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Rank, b.Rank), strings.Compare(a.Name, b.Name))
}

func (t *Table[T]) side(tls bool) *hosts {
	if tls {
		return &t.tls
	}
	return &t.plain
}

// place is a host pattern and a path pattern under which a route is indexed.
type place struct {
	host    rule.HostPattern
	regexp  *regexp.Regexp // the compiled host pattern; nil unless it is a regular expression
	address bool           // the host is an IP address
	path    pathPattern
	left    predicate // see entry
}

// places returns all host and path patterns that a rule can match, or nil if there are none.
func (c *compiler) places(e rule.Expr) (all []place) {
	names, any := rule.Hosts(e)
	if any {
		names = []rule.HostPattern{{Kind: rule.Any, Name: "*"}}
	}
	for _, name := range names {
		p := place{host: name}
		switch name.Kind {
		case rule.Regexp:
			p.regexp = c.regexp(name.Name)
		case rule.Exact:
			p.address = isAddress(name.Name)
		}
		rest, _ := rule.Residual(e, name) // cannot fail: Hosts returns only possible hosts
		for _, p.path = range pathsOf(rest) {
			if left, known := c.simplify(rest, p.path); known != never {
				p.left = c.compile(left)
				all = append(all, p)
			}
		}
	}
	return all
}

// isAddress reports whether an exact host is an IP address.
func isAddress(host string) bool {
	if last := host[len(host)-1]; last > 'f' { // most names end with such a letter, and errors are expensive
		return false
	}
	_, err := netip.ParseAddr(host)
	return err == nil
}

// Match returns the route of a request: the one with the highest priority whose rule matches, and of several with the
// same priority the one with the lowest rank, then the first by name. ok is false if no rule matches. Once req has been used before, Match allocates only
// for IPv6 hosts and queries with many parameters.
func (t *Table[T]) Match(req *Request) (r *Route[T], ok bool) {
	req.prepare()
	rank := t.side(req.TLS).find(req)
	if rank == none {
		return nil, false
	}
	return t.routes[rank.slot()], true
}

// Hostname returns the host of a request after Match, in the form that rules use: lower case, without port and trailing
// dot, IPv6 addresses in their shortest form without brackets.
func (r *Request) Hostname() []byte { return r.host }

// HasTLSHost reports whether a TLS request with that server name could match a route. name is the SNI of the
// ClientHello in any letter case. It is empty for clients that connect to an IP address (RFC 6066 section 3), so routes
// for addresses then count, too. Names in lower case cause no allocation.
func (t *Table[T]) HasTLSHost(name []byte) bool {
	name = bytes.TrimSuffix(name, []byte("."))
	for _, c := range name {
		if 'A' <= c && c <= 'Z' {
			name = appendLower(nil, name)
			break
		}
	}
	return t.tls.has(name)
}
