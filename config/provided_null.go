package config

import (
	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/provider"
)

// normalizeDocument is normalizeKeys for a provider's document. It also replaces the nulls whose omission could lift a
// restriction by empty values.
func normalizeDocument(root *tree.Node) Problems {
	problems := normalizeKeys(root)
	for _, protocol := range root.Entries() {
		for _, kind := range protocol.Value.Entries() {
			for _, object := range kind.Value.Entries() {
				switch kind.Key {
				case "routers":
					keepRouterNulls(object.Value)
				case "middlewares":
					keepMiddlewareNulls(object.Value, nil)
				}
			}
		}
	}
	return problems
}

func keepRouterNulls(router *tree.Node) {
	for _, e := range router.Entries() {
		if e.Key != "middlewares" && e.Key != "parentRefs" {
			continue
		}
		if n := e.Value; n.Kind == tree.Null && n.Value == "" { // a YAML key without any value
			*n = tree.Node{Kind: tree.List, Pos: n.Pos, Items: []*tree.Node{{Kind: tree.Text, Pos: n.Pos}}}
		}
		for _, item := range e.Value.Items {
			emptyIfNull(item)
		}
	}
}

// keepMiddlewareNulls processes the value at a path within a middleware.
func keepMiddlewareNulls(n *tree.Node, path []string) {
	for _, item := range n.Items {
		emptyIfNull(item)
		keepMiddlewareNulls(item, path)
	}
	for _, e := range n.Entries() {
		here := append(path, e.Key)
		switch {
		case e.Value.Kind != tree.Null:
			keepMiddlewareNulls(e.Value, here)
		case provider.NullIsEmpty(here), len(n.Entries()) == 1 && provider.IsOptionalRestriction(e.Key):
			emptyIfNull(e.Value)
		}
	}
}

func emptyIfNull(n *tree.Node) {
	if n.Kind == tree.Null {
		*n = tree.Node{Kind: tree.Text, Pos: n.Pos}
	}
}
