// Package claims decides which certificates from Kubernetes may serve a name, so that one namespace cannot take over
// the hosts of another. A name is a host name or a wildcard.
package claims

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/multimap"
	"github.com/weirlb/weir/internal/provider/sorted"
)

// Certificate is a certificate of the configuration.
type Certificate struct {
	Path  string
	Names []string // lower case and sorted
	Chain [][]byte // DER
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

// OldestCertificate returns the path of the first certificate in sorted claims, or "" if they have none.
func OldestCertificate(claims []Claim) string {
	for _, c := range claims {
		if len(c.Certificates) > 0 {
			return c.Certificates[0]
		}
	}
	return ""
}

// Reservation lists names that no namespace may serve.
type Reservation struct{ Names []string }

// Assignment gives each name to the certificates of the oldest claim on it. No namespace may serve a reserved name, or
// a name in a certificate from outside Kubernetes. An Assignment is immutable. The zero Assignment is empty.
type Assignment struct {
	byPath   multimap.Index[*Certificate]
	listing  multimap.Index[*Certificate] // by name
	claiming multimap.Index[Claim]        // by host
	using    multimap.Index[Claim]        // by the path of a certificate
	reserved multimap.Index[*Reservation] // by name

	results [resultKinds]*multimap.Map[string] // sorted lists
}

// resultList identifies a list in Assignment.results.
type resultList struct {
	kind int
	key  string
}

// The kinds of result lists.
const (
	granted  = iota // by path: the names that the certificate serves
	excepted        // by path: the names that the certificate's wildcards do not cover
	unserved        // by wildcard: the matching names that no certificate may serve
	denied          // without a key: see Assignment.Denied
	resultKinds
)

// result is an entry of a result list. Each entry follows from the decision about one name.
type result struct {
	list resultList
	text string
}

// Update returns the assignment for other inputs, and the certificates that are new or whose Grant may have changed.
// The claims must be sorted by Compare. Update recognizes unchanged inputs by their pointers, and decides only about
// the names that the other inputs affect.
func (a Assignment) Update(
	certificates []*Certificate, claims []Claim, reserved []*Reservation,
) (Assignment, map[*Certificate]bool) {
	var next Assignment
	var paths, used, listed, hosts, others []string
	next.byPath, paths = multimap.Update(a.byPath, certificates, func(c *Certificate) []string { return []string{c.Path} })
	next.listing, listed = multimap.Update(a.listing, certificates, func(c *Certificate) []string { return c.Names })
	next.claiming, hosts = multimap.Update(a.claiming, claims, func(c Claim) []string { return lower(c.Hosts) })
	next.using, used = multimap.Update(a.using, claims, func(c Claim) []string { return c.Certificates })
	next.reserved, others = multimap.Update(a.reserved, reserved, func(r *Reservation) []string { return lower(r.Names) })
	names := slices.Concat(listed, hosts, others)
	for c := range next.certificatesAt(used) {
		names = append(names, c.Names...)
	}
	for kind, lists := range a.results {
		next.results[kind] = lists.Fork()
	}
	for list, e := range editsFor(names, newJudge(&a), newJudge(&next)) {
		lists := next.results[list.kind]
		lists.Set(list.key, sorted.Patch(lists.Get(list.key), e.removed, e.added, strings.Compare))
		if list.kind == granted || list.kind == excepted {
			paths = append(paths, list.key)
		}
	}
	return next, next.certificatesAt(paths)
}

func (a *Assignment) certificatesAt(paths []string) map[*Certificate]bool {
	set := make(map[*Certificate]bool)
	for _, path := range paths {
		for _, c := range a.byPath.Get(path) {
			set[c] = true
		}
	}
	return set
}

// Grant returns the names that a certificate from Kubernetes serves, and the names that its wildcards do not cover.
// The lists are sorted.
func (a Assignment) Grant(c *Certificate) (names, except []string) {
	return a.results[granted].Get(c.Path), a.results[excepted].Get(c.Path)
}

// Refused reports whether a certificate covers a name that no certificate may serve. As the default certificate, it
// would be served for that name nevertheless.
func (a Assignment) Refused(c *Certificate) bool {
	return slices.ContainsFunc(c.Names, func(name string) bool {
		names := a.results[unserved].Get(wildcardOf(name))
		_, found := slices.BinarySearch(names, name)
		return found || (isWildcard(name) && len(names) > 0)
	})
}

// Denied returns the hosts that do not get their namespace's certificate, each with that namespace, sorted.
func (a Assignment) Denied() []string { return a.results[denied].Get("") }

func lower(names []string) []string {
	all := make([]string, len(names))
	for i, name := range names {
		all[i] = strings.ToLower(name)
	}
	return all
}

// parentOf returns a name without its first label.
func parentOf(name string) string {
	_, parent, _ := strings.Cut(name, ".")
	return parent
}

func wildcardOf(name string) string { return "*." + parentOf(name) }

func isWildcard(name string) bool { return strings.HasPrefix(name, "*.") }
