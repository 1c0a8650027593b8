package config

import (
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/spelling"
)

// writtenRouter is what can be read of a router that may have any mistake, including misspelled keys.
type writtenRouter struct {
	rules                             []string // more than one if a key is misspelled or repeated
	syntax, priority, service         string
	entryPoints, parents, middlewares []string
	tls                               *tree.Node // nil = plaintext
	unknownKey                        bool
}

var routerKeys = []string{
	"rule", "ruleSyntax", "priority", "entryPoints", "tls", "parentRefs", "middlewares", "service", "observability", "respondingTimeouts",
}

// readRouters returns the router in n, followed by any that are nested in it: a dot in a name turns the rest of the name into a key.
func readRouters(n *tree.Node) []writtenRouter {
	var r writtenRouter
	var nested []writtenRouter
	for _, e := range slices.Concat(n.Entries(), n.Duplicates()) {
		switch meantKey(e.Key, routerKeys) {
		case "rule":
			r.rules = append(r.rules, e.Value.Scalars()...)
		case "ruleSyntax":
			r.syntax = e.Value.Value
		case "priority":
			r.priority = strings.Join(e.Value.Scalars(), " ")
		case "service":
			r.service = e.Value.Value
		case "entryPoints":
			r.entryPoints = append(r.entryPoints, writtenNames(e.Value)...)
		case "parentRefs":
			r.parents = append(r.parents, writtenNames(e.Value)...)
		case "middlewares":
			r.middlewares = append(r.middlewares, writtenNames(e.Value)...)
			r.unknownKey = r.unknownKey || e.Value.Kind != tree.Text && e.Value.Kind != tree.List
		case "tls":
			if on, ok := e.Value.Bool(); on || !ok {
				r.tls = e.Value
			}
		case "":
			if e.Key == provider.FaultKey {
				continue
			}
			r.unknownKey = true
			if e.Value.Kind == tree.Mapping {
				nested = append(nested, readRouters(e.Value)...)
			}
		}
	}
	for i := range nested {
		nested[i].unknownKey = true // references in it lack their provider
	}
	return append([]writtenRouter{r}, nested...)
}

// writtenNames returns the names in a list, or in text with commas.
func writtenNames(n *tree.Node) (all []string) {
	if n.Kind == tree.Text && strings.TrimSpace(n.Value) == "" {
		return nil
	}
	for _, item := range n.Elements() {
		all = append(all, item.Scalars()...)
	}
	return all
}

// meantKey returns the known key that a written one is, or is a misspelling of, or "".
func meantKey(written string, known []string) string {
	if i := slices.IndexFunc(known, func(key string) bool { return strings.EqualFold(key, written) }); i >= 0 {
		return known[i]
	}
	if i := slices.IndexFunc(known, func(key string) bool { return spelling.IsMisspelling(written, key) }); i >= 0 {
		return known[i]
	}
	return ""
}

// onlyKeys reports whether all keys of n are among the given ones, apart from typing errors.
func onlyKeys(n *tree.Node, keys ...string) bool {
	return !slices.ContainsFunc(n.Entries(), func(e tree.Entry) bool { return e.Key != provider.FaultKey && meantKey(e.Key, keys) == "" })
}
