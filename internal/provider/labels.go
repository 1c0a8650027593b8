package provider

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// maxDepth limits the parts of a label's name. Traefik's longest label has 9.
const maxDepth = 16

// tree is a node in the tree of label names. Names are case-insensitive.
type tree struct {
	name     string
	value    string
	hasValue bool // a label has exactly this name
	children []*tree
	byName   map[string]*tree // the children by foldCase of their names; nil while there are at most fewChildren
}

// fewChildren is the number of children up to which a node is searched without an index.
const fewChildren = 8

func foldCase(name string) string { return strings.ToLower(strings.ToUpper(name)) }

// sections are the prefixes of labels that define something. adoptMisplaced handles the others, such as Traefik 1's.
var sections = []string{"http", "tcp", "udp", "tls", "enable", "docker."}

func inSection(name string) bool {
	return slices.ContainsFunc(sections, func(section string) bool { return hasPrefixFold(name, section) })
}

// parseLabels parses labels in Traefik's format. Labels with the prefix weir override those with the prefix traefik.
func parseLabels(labels map[string]string) (*tree, []Refusal) {
	root := new(tree)
	var invalid []Refusal
	sorted := slices.Sorted(maps.Keys(labels))
	for _, prefix := range []string{"traefik.", "weir."} {
		for _, label := range sorted {
			if !hasPrefixFold(label, prefix) || !inSection(label[len(prefix):]) {
				continue
			}
			if err := root.set(label[len(prefix):], labels[label], prefix == "weir."); err != nil {
				invalid = append(invalid, Refusal{Path: label, Reason: err.Error()})
			}
		}
	}
	for _, t := range root.children {
		switch strings.ToLower(t.name) {
		case "http", "tcp", "udp", "enable", "docker":
		default:
			invalid = append(invalid, Refusal{Path: "traefik." + t.name, Reason: "unknown label"})
		}
	}
	return root, invalid
}

func (t *tree) set(name, value string, override bool) error {
	parts := strings.Split(strings.ReplaceAll(name, "[", ".["), ".")
	if len(parts) > maxDepth {
		return fmt.Errorf("has more than %d parts", maxDepth)
	}
	for _, part := range parts {
		index, isIndex := strings.CutPrefix(part, "[")
		if isIndex {
			index, isIndex = strings.CutSuffix(index, "]")
			if _, err := strconv.ParseUint(index, 10, 16); err != nil || !isIndex {
				return fmt.Errorf("%q is not an index such as [0]", part)
			}
		}
		if part == "" || (!isIndex && strings.Contains(part, "]")) {
			return fmt.Errorf("%q is not the name of a label", name)
		}
	}
	if t = t.add(parts); t.hasValue && !override && t.value != value {
		return errors.New("another label has the same name in different letter case")
	}
	t.value, t.hasValue = value, true
	return nil
}

// add returns the node at path, and creates it if necessary.
func (t *tree) add(path []string) *tree {
	for _, name := range path {
		next := t.get(name)
		if next == nil {
			next = &tree{name: name}
			t.addChild(next)
		}
		t = next
	}
	return t
}

func (t *tree) addChild(child *tree) {
	t.children = append(t.children, child)
	switch {
	case t.byName != nil:
		t.byName[foldCase(child.name)] = child
	case len(t.children) > fewChildren:
		t.byName = make(map[string]*tree)
		for _, c := range t.children {
			t.byName[foldCase(c.name)] = c
		}
	}
}

// get returns the node at path, or nil. t may be nil.
func (t *tree) get(path ...string) *tree {
	for _, name := range path {
		if t == nil {
			return nil
		}
		if t.byName != nil {
			t = t.byName[foldCase(name)]
			continue
		}
		i := slices.IndexFunc(t.children, func(c *tree) bool { return strings.EqualFold(c.name, name) })
		if i < 0 {
			return nil
		}
		t = t.children[i]
	}
	return t
}

// text returns the trimmed value at path, or "".
func (t *tree) text(path ...string) string {
	if t = t.get(path...); t == nil {
		return ""
	}
	return strings.TrimSpace(t.value)
}

// list returns the children of t; t may be nil.
func (t *tree) list() []*tree {
	if t == nil {
		return nil
	}
	return t.children
}

// switches are the objects that a label with an empty value enables.
var switches = []string{"tls", "sticky", "cookie", "compress", "contenttype", "healthcheck", "proxyprotocol"}

// data converts t to maps, lists and strings. It returns nil if t is disabled.
func (t *tree) data() any {
	if len(t.children) == 0 {
		if t.value == "" && slices.Contains(switches, strings.ToLower(t.name)) {
			return "true"
		}
		return t.value
	}
	on, err := isTrue(t.value)
	switch own := t.hasValue && t.value != ""; {
	case own && err != nil: // such as both middlewares=a and middlewares[0]=b
		m := t.fields()
		m[""] = t.value // package config rejects this key; ignoring either label could lift a restriction
		return m.Plain()
	case own && !on:
		return nil
	case strings.HasPrefix(t.children[0].name, "["):
		return t.items()
	}
	return t.fields().Plain()
}

func (t *tree) fields() dynamic.Tree {
	m := make(dynamic.Tree, len(t.children))
	for _, c := range t.children {
		if v := c.data(); v != nil {
			m[c.name] = v
		}
	}
	return m
}

func isTrue(text string) (bool, error) {
	return strconv.ParseBool(strings.ToLower(strings.TrimSpace(text)))
}

// items returns the children of a list in the order of their indexes.
func (t *tree) items() []any {
	index := func(c *tree) int {
		n, _ := strconv.Atoi(strings.Trim(c.name, "[]")) // validated by set
		return n
	}
	var list []any
	byIndex := func(a, b *tree) int { return index(a) - index(b) }
	for _, c := range slices.SortedFunc(slices.Values(t.children), byIndex) {
		if v := c.data(); v != nil {
			list = append(list, v)
		}
	}
	return list
}
