package provider

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// maxDepth is the largest number of parts in the name of a label. Traefik's longest one has 9.
const maxDepth = 16

// tree is a label's value, or what labels with a common beginning define. Names are compared without their case.
type tree struct {
	name     string
	value    string
	has      bool // there is a label with this very name
	children []*tree
}

// sections are the beginnings of labels that define something. For other labels, such as those of Traefik 1, see adoptMisplaced.
var sections = []string{"http", "tcp", "udp", "tls", "enable", "docker."}

// inSection reports whether the name of a label, without its prefix, starts with one of the sections.
func inSection(name string) bool {
	return slices.ContainsFunc(sections, func(section string) bool { return hasPrefixFold(name, section) })
}

// parseLabels reads labels in Traefik's language. Those that begin with weir instead of traefik override the others.
func parseLabels(labels map[string]string) (*tree, []Refusal) {
	root := new(tree)
	var wrong []Refusal
	for _, prefix := range []string{"traefik.", "weir."} {
		for _, label := range slices.Sorted(maps.Keys(labels)) {
			if len(label) <= len(prefix) || !strings.EqualFold(label[:len(prefix)], prefix) {
				continue
			}
			if !inSection(label[len(prefix):]) {
				continue
			}
			if err := root.set(label[len(prefix):], labels[label], prefix == "weir."); err != nil {
				wrong = append(wrong, Refusal{Path: label, Reason: err.Error()})
			}
		}
	}
	for _, t := range root.children {
		switch strings.ToLower(t.name) {
		case "http", "tcp", "udp", "enable", "docker":
		default:
			wrong = append(wrong, Refusal{Path: "traefik." + t.name, Reason: "unknown label"})
		}
	}
	return root, wrong
}

// set adds a label.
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
		if part == "" || !isIndex && strings.Contains(part, "]") {
			return fmt.Errorf("%q is not the name of a label", name)
		}
	}
	if t = t.add(parts); t.has && !override && t.value != value {
		return errors.New("another label has the same name in different letter case")
	}
	t.value, t.has = value, true
	return nil
}

// add returns what is below a path of names, which it creates if necessary.
func (t *tree) add(path []string) *tree {
	for _, name := range path {
		next := t.get(name)
		if next == nil {
			next = &tree{name: name}
			t.children = append(t.children, next)
		}
		t = next
	}
	return t
}

// get returns what is below a path of names, or nil. t may be nil.
func (t *tree) get(path ...string) *tree {
	for _, name := range path {
		if t == nil {
			return nil
		}
		i := slices.IndexFunc(t.children, func(c *tree) bool { return strings.EqualFold(c.name, name) })
		if i < 0 {
			return nil
		}
		t = t.children[i]
	}
	return t
}

// text returns the value of a label below t without surrounding spaces, or "".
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

// switches are the objects that a label without value turns on.
var switches = []string{"tls", "sticky", "cookie", "compress", "contenttype", "healthcheck", "proxyprotocol"}

// data returns t as maps, lists and texts; nil if it is turned off.
func (t *tree) data() any {
	if len(t.children) == 0 {
		if t.value == "" && slices.Contains(switches, strings.ToLower(t.name)) {
			return "true"
		}
		return t.value
	}
	on, err := isTrue(t.value)
	switch own := t.has && t.value != ""; {
	case own && err != nil: // such as middlewares=a beside middlewares[0]=b
		m := t.fields()
		m[""] = t.value // config refuses this key; to ignore one of the two could let everybody in
		return m
	case own && !on:
		return nil
	case strings.HasPrefix(t.children[0].name, "["):
		return t.items()
	}
	return t.fields()
}

// fields returns the children of t by their names.
func (t *tree) fields() map[string]any {
	m := make(map[string]any, len(t.children))
	for _, c := range t.children {
		if v := c.data(); v != nil {
			m[c.name] = v
		}
	}
	return m
}

// isTrue returns what a switch is set to.
func isTrue(text string) (bool, error) {
	return strconv.ParseBool(strings.ToLower(strings.TrimSpace(text)))
}

// items returns the children of a list in the order of their indexes.
func (t *tree) items() []any {
	index := func(c *tree) int {
		n, _ := strconv.Atoi(strings.Trim(c.name, "[]")) // set has checked it
		return n
	}
	var list []any
	for _, c := range slices.SortedFunc(slices.Values(t.children), func(a, b *tree) int { return index(a) - index(b) }) {
		if v := c.data(); v != nil {
			list = append(list, v)
		}
	}
	return list
}
