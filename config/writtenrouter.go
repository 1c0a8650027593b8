package config

import (
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/spelling"
)

// writtenRouter is what can be read of a router that may have any mistake, including misspelled keys.
type writtenRouter struct {
	rules                             []string // more than one if a key is misspelled or repeated
	syntax, priority, service         string
	entryPoints, parents, middlewares []string
	tls                               *node // nil = plaintext
	unknownKey                        bool
}

var routerKeys = []string{
	"rule", "ruleSyntax", "priority", "entryPoints", "tls", "parentRefs", "middlewares", "service", "observability", "respondingTimeouts",
}

// readRouters returns the router in n, followed by any that are nested in it: a dot in a name turns the rest of the name into a key.
func readRouters(n *node) []writtenRouter {
	var r writtenRouter
	var nested []writtenRouter
	for _, e := range slices.Concat(n.entries, n.duplicates) {
		switch meantKey(e.key, routerKeys) {
		case "rule":
			r.rules = append(r.rules, e.value.texts()...)
		case "ruleSyntax":
			r.syntax = e.value.value
		case "priority":
			r.priority = strings.Join(e.value.texts(), " ")
		case "service":
			r.service = e.value.value
		case "entryPoints":
			r.entryPoints = append(r.entryPoints, e.value.names()...)
		case "parentRefs":
			r.parents = append(r.parents, e.value.names()...)
		case "middlewares":
			r.middlewares = append(r.middlewares, e.value.names()...)
			r.unknownKey = r.unknownKey || e.value.kind != text && e.value.kind != list
		case "tls":
			if on, ok := parseBool(e.value); on || !ok {
				r.tls = e.value
			}
		case "":
			if e.key == provider.FaultKey {
				continue
			}
			r.unknownKey = true
			if e.value.kind == mapping {
				nested = append(nested, readRouters(e.value)...)
			}
		}
	}
	for i := range nested {
		nested[i].unknownKey = true // references in it lack their provider
	}
	return append([]writtenRouter{r}, nested...)
}

// texts returns all scalars in a tree. Null counts as empty text.
func (n *node) texts() (all []string) {
	if n.kind != list && n.kind != mapping {
		return []string{n.value}
	}
	for _, item := range n.items {
		all = append(all, item.texts()...)
	}
	for _, e := range n.entries {
		all = append(all, e.value.texts()...)
	}
	return all
}

// names returns the names in a list, or in text with commas.
func (n *node) names() (all []string) {
	if n.kind == text && strings.TrimSpace(n.value) == "" {
		return nil
	}
	for _, item := range namesIn(n) {
		all = append(all, item.texts()...)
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
func (n *node) onlyKeys(keys ...string) bool {
	return !slices.ContainsFunc(n.entries, func(e entry) bool { return e.key != provider.FaultKey && meantKey(e.key, keys) == "" })
}
