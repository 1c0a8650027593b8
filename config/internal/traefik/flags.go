package traefik

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// FlagsFromEnv converts TRAEFIK_ environment variables to flags. Traefik's keys contain no underscores, so every
// underscore separates two keys.
func FlagsFromEnv(environ []string) (flags []string) {
	for _, v := range environ {
		name, value, _ := strings.Cut(v, "=")
		if rest, ok := strings.CutPrefix(name, "TRAEFIK_"); ok && rest != "" {
			flags = append(flags, "--"+strings.ToLower(strings.ReplaceAll(rest, "_", "."))+"="+value)
		}
	}
	slices.Sort(flags)
	return flags
}

// ParseFlags converts flags such as --entryPoints.web.address=:80 to a tree. A flag without value is true.
func ParseFlags(flags []string) (*tree.Node, tree.Problems) {
	root := &tree.Node{Kind: tree.Mapping}
	for i := 0; i < len(flags); i++ {
		name, value, given := strings.Cut(strings.TrimLeft(flags[i], "-"), "=")
		pos := tree.Position{File: "flag --" + name}
		if !strings.HasPrefix(flags[i], "-") || name == "" {
			message := fmt.Sprintf("%q is not a flag of Traefik", tree.Abbreviate(flags[i]))
			return nil, tree.Problems{{File: "command line", Message: message}}
		}
		if strings.EqualFold(name, "configFile") {
			const message = "Traefik ignores all other flags if this one is set"
			return nil, tree.Problems{pos.Problem("", message, "write weir migrate traefik "+value)}
		}
		if !given {
			value = "true"
			if i+1 < len(flags) && !strings.HasPrefix(flags[i+1], "-") {
				i++
				value = flags[i]
			}
		}
		keys := strings.Split(strings.ReplaceAll(strings.ReplaceAll(name, "[", "."), "]", ""), ".")
		if !assign(root, keys, &tree.Node{Kind: tree.Text, Pos: pos, Value: value}) {
			return nil, tree.Problems{{File: pos.File, Message: "contradicts another flag"}}
		}
	}
	return root, nil
}

// assign sets the value at a path of keys and list indexes. It returns false if the path conflicts with the tree.
func assign(n *tree.Node, keys []string, value *tree.Node) bool {
	if len(keys) > tree.MaxDepth || keys[0] == "" {
		return false
	}
	var inner *tree.Node
	if index, err := strconv.Atoi(keys[0]); err == nil && (n.Kind == tree.List || len(n.Entries()) == 0) {
		n.Kind = tree.List
		if index < 0 || index > len(n.Items) {
			return false
		}
		if index == len(n.Items) {
			n.Items = append(n.Items, &tree.Node{Kind: tree.Mapping, Pos: value.Pos})
		}
		if len(keys) == 1 {
			n.Items[index] = value
			return true
		}
		inner = n.Items[index]
	} else {
		for _, e := range n.Entries() {
			if strings.EqualFold(e.Key, keys[0]) {
				keys[0] = e.Key
			}
		}
		inner = n.Get(keys[0])
		if len(keys) == 1 {
			if inner == nil {
				n.Put(tree.Entry{Key: keys[0], Pos: value.Pos, Value: value})
			}
			return inner == nil || value.Value == "true" // --api --api.insecure
		}
		if inner == nil {
			inner = &tree.Node{Kind: tree.Mapping, Pos: value.Pos}
			n.Put(tree.Entry{Key: keys[0], Pos: value.Pos, Value: inner})
		}
	}
	if inner.Kind == tree.Text && inner.Value == "true" {
		*inner = tree.Node{Kind: tree.Mapping, Pos: inner.Pos}
	}
	return inner.Kind != tree.Text && assign(inner, keys[1:], value)
}
