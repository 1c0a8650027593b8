// Package interference finds routers without entryPoints that delay or take the traffic of a router which names its
// entrypoint. It works on a summary of the routers, so that a change to one of them needs no full compilation.
package interference

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Kind says which connections a router matches.
type Kind int

// The kinds of routers.
const (
	TLS Kind = iota
	PlainHTTP
	PlainTCP
	CatchAll // plaintext TCP with HostSNI(`*`)
	numKinds
)

// Router is the summary of a TCP or HTTP router.
type Router struct {
	Path        string
	File        string
	Line, Col   int
	Kind        Kind
	EntryPoints []string
	Implicit    bool // it has several entrypoints by default
}

func (r *Router) isTCP() bool { return strings.HasPrefix(r.Path, "tcp.") }

// Compare sorts routers by path, with TCP routers first.
func Compare(a, b *Router) int {
	switch {
	case a.isTCP() == b.isTCP():
		return strings.Compare(a.Path, b.Path)
	case a.isTCP():
		return -1
	}
	return 1
}

// Warning has the fields of a config.Problem.
type Warning struct {
	File      string
	Line, Col int
	Path      string
	Message   string
	Hint      string
}

// firsts holds an entrypoint's first router of each kind.
type firsts [numKinds]*Router

func (f *firsts) add(r *Router) {
	f[r.Kind] = cmp.Or(f[r.Kind], r)
	if r.Kind == CatchAll {
		f[PlainTCP] = cmp.Or(f[PlainTCP], r)
	}
}

// Find returns at most one warning for each entrypoint. The routers must be sorted by Compare.
func Find(routers []*Router) (all []Warning) {
	if len(routers) == 0 || !routers[0].isTCP() {
		return nil
	}
	explicit, implicit := make(map[string]firsts), make(map[string]firsts) // by entrypoint
	for _, r := range routers {
		found := explicit
		if r.Implicit {
			found = implicit
		}
		for _, name := range r.EntryPoints {
			f := found[name]
			f.add(r)
			found[name] = f
		}
	}
	for _, name := range slices.Sorted(maps.Keys(implicit)) {
		if r, effect := conflict(implicit[name], explicit[name]); r != nil {
			all = append(all, Warning{
				File: r.File, Line: r.Line, Col: r.Col, Path: r.Path,
				Message: fmt.Sprintf("has no entryPoints, so it also uses entrypoint %s, where it %s", name, effect),
				Hint:    "set entryPoints in this router",
			})
		}
	}
	return all
}

// conflict returns the implicit router that harms an explicit one, or nil.
func conflict(implicit, explicit firsts) (r *Router, effect string) {
	switch {
	case implicit[CatchAll] != nil && explicit[PlainHTTP] != nil:
		return implicit[CatchAll], "takes the plaintext connections of " + explicit[PlainHTTP].Path
	case implicit[TLS] != nil && explicit[PlainTCP] != nil && explicit[TLS] == nil:
		return implicit[TLS], "delays the clients of " + explicit[PlainTCP].Path + " by sniffTimeout if the server speaks first"
	}
	return nil, ""
}
