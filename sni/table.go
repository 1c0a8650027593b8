package sni

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"regexp"
	"strings"
)

// Kind is the kind of a host name pattern.
type Kind uint8

// The kinds. A table tries them in this order, but Subdomains after Wildcard.
const (
	Exact      Kind = iota + 1 // a host name or an IP address
	Wildcard                   // *.example.com: exactly one label before example.com
	Regexp                     // an RE2 expression for the lower-case name
	Default                    // every name, and clients without a name
	Subdomains                 // **.example.com: one or more labels before example.com
)

// Table maps host names to values. A Builder creates it. It is immutable, so any number of goroutines may read it. The
// zero Table is empty.
type Table[T any] struct {
	exact       map[string]T
	wildcards   map[string]T // by the name after the first label
	subdomains  map[string]T // by the name that they end with
	regexps     []expression[T]
	fallback    T
	hasFallback bool
}

type expression[T any] struct {
	re    *regexp.Regexp // not embedded: every instantiation would get a copy of its methods
	value T
}

// Lookup yields the values of the patterns that match name: the exact name, the wildcard, that for subdomains, the longest
// first, the regular expressions in the order they were added, and the default. Case and a trailing dot are ignored. An empty name, for a client that
// sends none, matches the default and regular expressions that match the empty string. A name that is too long to be a
// host name matches only the default.
//
// Lookup searches while the caller iterates. It allocates only to copy a name with capital letters for regular
// expressions.
func (t *Table[T]) Lookup(name []byte) iter.Seq[T] {
	return func(yield func(T) bool) { t.each(name, yield) }
}

// First returns the first value that Lookup yields.
func (t *Table[T]) First(name []byte) (value T, ok bool) {
	for value := range t.Lookup(name) {
		return value, true
	}
	return value, false
}

func (t *Table[T]) each(name []byte, yield func(T) bool) {
	if n := len(name); n > 0 && name[n-1] == '.' {
		name = name[:n-1]
	}
	if len(name) <= maxName && !t.eachNamed(name, yield) {
		return
	}
	if t.hasFallback {
		yield(t.fallback)
	}
}

// eachNamed yields all values except the default. It returns false if yield did.
func (t *Table[T]) eachNamed(name []byte, yield func(T) bool) bool {
	var folded [maxName]byte
	key := name
	capital := hasCapital(name)
	if capital {
		key = lower(folded[:0], name)
	}
	if v, ok := t.exact[string(key)]; ok && !yield(v) {
		return false
	}
	if dot := bytes.IndexByte(key, '.'); dot > 0 && len(t.wildcards) > 0 {
		if v, ok := t.wildcards[string(key[dot+1:])]; ok && !yield(v) {
			return false
		}
	}
	if len(t.subdomains) > 0 {
		for i := 1; i < len(key); i++ {
			if key[i] != '.' {
				continue
			}
			if v, ok := t.subdomains[string(key[i+1:])]; ok && !yield(v) {
				return false
			}
		}
	}
	if len(t.regexps) == 0 {
		return true
	}
	if capital { // regexp makes its input escape to the heap; folded must stay on the stack
		name = lower(make([]byte, 0, len(name)), name)
	}
	for _, e := range t.regexps {
		if e.re.Match(name) && !yield(e.value) {
			return false
		}
	}
	return true
}

// Update returns a table with other values for some Exact patterns, which is much faster than building a large table
// again. update receives each name with its value, or with the zero value. It returns false to remove the pattern.
func (t *Table[T]) Update(names []string, update func(name string, old T) (T, bool)) (*Table[T], error) {
	if len(names) == 0 {
		return t, nil
	}
	next := *t
	if next.exact = maps.Clone(t.exact); next.exact == nil {
		next.exact = make(map[string]T)
	}
	for _, name := range names {
		key, err := exactKey(name)
		if err != nil {
			return nil, err
		}
		if value, keep := update(name, next.exact[key]); keep {
			next.exact[key] = value
		} else {
			delete(next.exact, key)
		}
	}
	return &next, nil
}

// lower appends s to dst in lower case.
func lower(dst, s []byte) []byte {
	for _, c := range s {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		dst = append(dst, c)
	}
	return dst
}

// Builder collects the entries of a Table. The zero Builder is ready to use. It is not safe for concurrent use.
type Builder[T any] struct {
	exact      map[string]*T
	wildcards  map[string]*T
	subdomains map[string]*T
	regexps    []expression[*T]
	order      map[string]*T // values of regexps by expression
	fallback   *T
}

// NewBuilder returns an empty Builder.
func NewBuilder[T any]() *Builder[T] { return new(Builder[T]) }

var errDuplicateEntry = errors.New("duplicate pattern")

// Add adds a pattern with its value. For Exact, name is a host name or an IP address; for Wildcard, *. and a host name; for Subdomains, **. and one;
// for Regexp, an expression; for Default it is ignored, by convention "*". Host names may have capitals and a trailing
// dot. Each pattern can be added once.
func (b *Builder[T]) Add(kind Kind, name string, value T) error {
	slot, fresh, err := b.slot(kind, name)
	switch {
	case err != nil:
		return err
	case !fresh:
		return fmt.Errorf("sni: %q: %w", name, errDuplicateEntry)
	}
	*slot = value
	return nil
}

// Slot returns a pointer to the value of a pattern, which is read by Build. It is for callers that collect several
// values for one pattern: T is then a slice, which is nil at first. Patterns are as for Add.
func (b *Builder[T]) Slot(kind Kind, name string) (*T, error) {
	slot, _, err := b.slot(kind, name)
	return slot, err
}

func (b *Builder[T]) slot(kind Kind, name string) (slot *T, fresh bool, err error) {
	switch kind {
	case Exact:
		host, err := exactKey(name)
		if err != nil {
			return nil, false, err
		}
		slot, fresh = at(&b.exact, host)
	case Wildcard, Subdomains:
		stars, index := "*.", &b.wildcards
		if kind == Subdomains {
			stars, index = "**.", &b.subdomains
		}
		host := strings.ToLower(strings.TrimSuffix(name, "."))
		parent, ok := strings.CutPrefix(host, stars)
		if !ok || !isHostName(parent) || len(host) > maxName {
			return nil, false, fmt.Errorf("sni: %q is not a wildcard: want %s and a host name", name, stars)
		}
		slot, fresh = at(index, parent)
	case Regexp:
		return b.regexpSlot(name)
	case Default:
		if fresh = b.fallback == nil; fresh {
			b.fallback = new(T)
		}
		slot = b.fallback
	default:
		return nil, false, fmt.Errorf("sni: unknown kind of pattern %d", kind)
	}
	return slot, fresh, nil
}

// exactKey returns the canonical form of a host name or an IP address.
func exactKey(name string) (string, error) {
	if addr, err := netip.ParseAddr(name); err == nil && addr.Zone() == "" {
		return addr.String(), nil
	}
	host := strings.ToLower(strings.TrimSuffix(name, "."))
	if !isHostName(host) {
		return "", fmt.Errorf("sni: %q is not a host name", name)
	}
	return host, nil
}

func (b *Builder[T]) regexpSlot(text string) (slot *T, fresh bool, err error) {
	if slot, ok := b.order[text]; ok {
		return slot, false, nil
	}
	re, err := regexp.Compile(text)
	if err != nil {
		return nil, false, fmt.Errorf("sni: %w", err)
	}
	slot, _ = at(&b.order, text)
	b.regexps = append(b.regexps, expression[*T]{re, slot})
	return slot, true, nil
}

// at returns the value of a key; fresh reports that it was created.
func at[T any](m *map[string]*T, key string) (slot *T, fresh bool) {
	if slot, ok := (*m)[key]; ok {
		return slot, false
	}
	if *m == nil {
		*m = make(map[string]*T)
	}
	slot = new(T)
	(*m)[key] = slot
	return slot, true
}

// Build returns a table with the current values. Later changes of the Builder do not affect it.
func (b *Builder[T]) Build() *Table[T] {
	t := &Table[T]{exact: values(b.exact), wildcards: values(b.wildcards), subdomains: values(b.subdomains)}
	for _, e := range b.regexps {
		t.regexps = append(t.regexps, expression[T]{e.re, *e.value})
	}
	if b.fallback != nil {
		t.fallback, t.hasFallback = *b.fallback, true
	}
	return t
}

func values[T any](slots map[string]*T) map[string]T {
	m := make(map[string]T, len(slots))
	for name, slot := range slots {
		m[name] = *slot
	}
	return m
}
