package config

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// RawOptions has the options of a middleware that was compiled in, as JSON. This
// package does not know their keys.
type RawOptions string

// rawOptions decodes a map with arbitrary keys.
func (d *decoder) rawOptions(p tree.Path, n *tree.Node, v interface{ SetString(string) }) {
	if n.Kind != tree.Mapping {
		d.wrongType(p, n, "a map")
		return
	}
	value, ok := d.plain(p, n)
	if !ok {
		return
	}
	text, err := json.Marshal(value) // sorts keys, so that equal options are equal text
	if err != nil {
		d.report(p, n.Pos, err.Error(), "")
		return
	}
	v.SetString(string(text))
}

// plain converts a node to a value for encoding/json. It does not record positions:
// problems with the options are reported for the map as a whole.
func (d *decoder) plain(p tree.Path, n *tree.Node) (value any, ok bool) {
	switch n.Kind {
	case tree.Boolean:
		return strings.EqualFold(n.Value, "true"), true
	case tree.Integer, tree.Float:
		return d.plainNumber(p, n)
	case tree.List:
		all := []any{}
		for i, item := range n.Items {
			v, ok := d.plain(p.Item(i), item)
			if !ok {
				return nil, false
			}
			all = append(all, v)
		}
		return all, true
	case tree.Mapping:
		d.duplicates(p, n)
		all := map[string]any{}
		for _, e := range n.Entries() {
			v, ok := d.plain(p.Key(e.Key), e.Value)
			if !ok {
				return nil, false
			}
			all[e.Key] = v
		}
		return all, true
	case tree.Null:
		return nil, true
	}
	return n.Value, true
}

func (d *decoder) plainNumber(p tree.Path, n *tree.Node) (value any, ok bool) {
	if i, err := strconv.ParseInt(n.Value, 0, 64); err == nil {
		return i, true
	}
	f, err := strconv.ParseFloat(n.Value, 64)
	if err != nil || math.IsInf(f, 0) || math.IsNaN(f) {
		d.report(p, n.Pos, fmt.Sprintf("the number %s cannot be written in JSON", abbreviated(n.Value)), "quote it to pass it as text")
		return nil, false
	}
	return f, true
}
