package provider

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/spelling"
)

// A label or key with a wrong section or name would have no effect, although it may be the one that requires a login.
// This file moves such keys to the intended router and adds an unknown key, so that package config blocks its requests.

// FaultKey marks an object as invalid; its value is the reason. Unlike an unknown key, it implies no access control.
const FaultKey = "!fault"

// MayRestrict reports whether the name of a label or key suggests that it restricts access, even if it is misspelled.
func MayRestrict(name string) bool {
	name = strings.ReplaceAll(strings.ToLower(name), "frameoptions", "") // a response header, unlike TLS options
	parts := []string{"middl", "dleware", "auth", "allowlist", "whitelist", "denylist", "option", "parentref"}
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(name, part) })
}

// hasRestrictingKey reports whether MayRestrict is true for a key at any depth of value.
func hasRestrictingKey(value any) bool {
	for key, inner := range dynamic.AsTree(value) {
		if MayRestrict(key) || hasRestrictingKey(inner) {
			return true
		}
	}
	return false
}

var protocols = []string{"http", "tcp", "udp"}

// misplacedRouter returns the router that a path such as [htp routers shop rule] was meant for, and the rest of the
// path. ok is false if the path is correct or does not refer to a router.
func misplacedRouter(path []string) (protocol, name string, rest []string, ok bool) {
	i := slices.IndexFunc(path[:min(2, len(path))], func(s string) bool { return spelling.IsMisspelling(s, "routers") })
	if i < 0 || i+1 == len(path) {
		return "", "", nil, false
	}
	protocol, name = "http", path[i+1]
	if j := slices.IndexFunc(protocols, func(p string) bool { return spelling.IsMisspelling(path[0], p) }); j >= 0 {
		protocol = protocols[j]
	}
	correct := i == 1 && strings.EqualFold(path[0], protocol) && strings.EqualFold(path[1], "routers") &&
		nameFault(name) == ""
	name = objectid.Named(name).Base()
	if nameFault(name) != "" {
		name = fmt.Sprintf("invalid-%.4x", sha256.Sum256([]byte(path[i+1])))
	}
	return protocol, name, path[i+2:], !correct
}

// ownLabel returns a label's name without its prefix, and whether the prefix is a misspelling of traefik. ok is false
// for the labels of other programs, and for labels that were disabled with a prefix such as xtraefik.
func ownLabel(label string) (rest string, misspelled, ok bool) {
	prefix, rest, _ := strings.Cut(strings.ToLower(label), ".")
	if rest == "" {
		return "", false, false
	}
	_, rest, _ = strings.Cut(label, ".")
	if prefix == "traefik" || prefix == "weir" {
		return rest, false, true
	}
	prefix = strings.Trim(prefix, " \t\"'")
	return rest, true, prefix == "traefik" ||
		(!strings.Contains(prefix, "traefik") && spelling.IsMisspelling(prefix, "traefik"))
}

// adoptMisplaced handles labels that are outside the known sections or have an invalid router name. As in Traefik, they
// are ignored, unless any label of the object may restrict access.
func (d *definer) adoptMisplaced() {
	var own []string
	restricts := false
	for label := range d.object.Labels {
		if rest, _, ok := ownLabel(label); ok {
			own, restricts = append(own, label), restricts || MayRestrict(rest)
		}
	}
	if !restricts {
		return
	}
	slices.Sort(own)
	for _, label := range own {
		rest, misspelled, _ := ownLabel(label)
		path := strings.Split(rest, ".")
		protocol, name, key, misplaced := misplacedRouter(path)
		switch {
		case len(key) > 0 && (misplaced || misspelled):
			// The router is blocked even if the key is invalid or already set.
			_ = d.labels.set(protocol+".routers."+name+"."+strings.Join(key, "."), d.object.Labels[label], false)
			d.labels.add([]string{protocol, "routers", name, label})
		case MayRestrict(rest) && (misspelled || !inSection(rest) || hasPrefixFold(rest, "tls.")):
			d.refuse(label, "unknown label that may restrict access: correct or remove it")
			d.invalid = append(d.invalid, label)
		}
	}
}

// adoptMisplaced handles the routers of a document that are in an unknown section or have an invalid name.
func (d *documentReader) adoptMisplaced(document dynamic.Tree) {
	var index map[string]int // of d.items, by path
	adopt := func(value any, at ...string) {
		protocol, name, _, misplaced := misplacedRouter(at)
		keys := dynamic.AsTree(withProvider(d.provider, "routers", value))
		if !misplaced || keys == nil {
			return
		}
		if index == nil {
			index = make(map[string]int, len(d.items))
			for i := range d.items {
				index[d.items[i].Path] = i
			}
		}
		item := Item{Path: protocol + ".routers." + name + "@" + d.provider, From: d.from(at...)}
		router := maps.Clone(keys)
		i, exists := index[item.Path]
		if exists {
			maps.Copy(router, dynamic.AsTree(d.items[i].Value))
		}
		if !hasRestrictingKey(router) {
			return
		}
		router[strings.Join(at, ".")], item.Value = "", router.Plain()
		if exists {
			d.items[i] = item
			return
		}
		index[item.Path], d.items = len(d.items), append(d.items, item)
	}
	eachKey(document, func(section string, kinds any) {
		eachKey(kinds, func(kind string, objects any) {
			if spelling.IsMisspelling(section, "routers") {
				adopt(objects, section, kind)
			} else if spelling.IsMisspelling(kind, "routers") {
				eachKey(objects, func(name string, value any) { adopt(value, section, kind, name) })
			}
		})
	})
}

// eachKey calls do for each entry of a map, sorted by key. It ignores other values.
func eachKey(value any, do func(key string, value any)) {
	m := dynamic.AsTree(value)
	for _, key := range slices.Sorted(maps.Keys(m)) {
		do(key, m[key])
	}
}
