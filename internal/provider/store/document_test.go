package store

import (
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/test/random"
)

// edited returns a copy of a tree with another value at a path. nil deletes the value.
func edited(tree dynamic.Tree, value any, path ...string) map[string]any {
	next := make(map[string]any)
	maps.Copy(next, tree)
	if len(path) > 1 {
		value = edited(tree.Child(path[0]), value, path[1:]...)
	}
	next[path[0]] = value
	if value == nil {
		delete(next, path[0])
	}
	return next
}

func dotted(path ...string) string { return strings.Join(path, ".") }

func TestDocumentDecoderEqualsFullConversion(t *testing.T) {
	r := random.New(t)
	pick := func(usual, rare string) string {
		if r.IntN(10) == 0 {
			usual = rare
		}
		words := strings.Fields(usual)
		return words[r.IntN(len(words))]
	}
	for range random.Scaled(500) {
		d, document := documentDecoder{provider: "http", from: dotted}, dynamic.Tree{}
		for range 20 {
			path := []string{
				pick("http tcp", "HTTP htp"), pick("routers services", "Routers router"), pick("a b 0", "a@x"),
				pick("service middlewares", "loadBalancer"),
			}
			values := []any{nil, nil, "a", "b", []any{"a"}}
			document = edited(document, values[r.IntN(len(values))], path[:min(1+r.IntN(12), 4)]...)
			items, refused := d.decode(document)
			want, wantRefused := provider.Document("http", document, dotted)
			if (len(items)+len(want) > 0 && !reflect.DeepEqual(items, want)) || !reflect.DeepEqual(refused, wantRefused) {
				t.Fatalf("%v:\ngot  %v, %v\nwant %v, %v", document, items, refused, want, wantRefused)
			}
		}
	}
}

func TestDocumentDecoderKeepsUnchangedItems(t *testing.T) {
	d := documentDecoder{provider: "http", from: dotted}
	first := func() dynamic.Tree { return edited(nil, "s", "http", "routers", "a", "service") }
	before, _ := d.decode(first())
	after, _ := d.decode(edited(first(), "s", "http", "routers", "b", "service"))
	if changed, _ := changedItems(before, after); len(changed) != 1 {
		t.Errorf("converted %v, want only b", changed)
	}
}
