package tree

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Describe returns a description of the node for error messages.
func (n *Node) Describe() string {
	switch n.Kind {
	case Text:
		return fmt.Sprintf("the text %q", Abbreviate(n.Value))
	case Integer, Float:
		return "the number " + Abbreviate(n.Value)
	case Boolean:
		return n.Value
	case Timestamp:
		return "the date " + Abbreviate(n.Value)
	case List:
		return "a list"
	case Mapping:
		return "a map"
	}
	return "nothing"
}

// IsEmpty reports whether a document has no content, for example only comments. n may be nil.
func (n *Node) IsEmpty() bool {
	return n == nil || n.Kind == Null || (n.Kind == Mapping && len(n.entries) == 0)
}

// Bool returns the value of a boolean, quoted or not. ok is false for anything
// else.
func (n *Node) Bool() (yes, ok bool) {
	if n.Kind != Boolean && n.Kind != Text {
		return false, false
	}
	yes = strings.EqualFold(n.Value, "true")
	return yes, yes || strings.EqualFold(n.Value, "false")
}

// AsInteger converts text with digits, and floats such as 1e9, to an integer, as Traefik does. Like the other As
// methods, it does not modify n.
func (n *Node) AsInteger() *Node {
	const exact = 1 << 53 // float64 represents all integers up to here exactly
	switch {
	case n.Kind == Text && isDigits(strings.TrimLeft(n.Value, "+-")):
		return &Node{Kind: Integer, Pos: n.Pos, Value: n.Value}
	case n.Kind == Float:
		f, err := strconv.ParseFloat(n.Value, 64)
		if err == nil && f == math.Trunc(f) && math.Abs(f) <= exact {
			return &Node{Kind: Integer, Pos: n.Pos, Value: strconv.FormatFloat(f, 'f', 0, 64)}
		}
	}
	return n
}

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// AsText converts a boolean or a plain decimal integer to text. It returns other nodes unchanged, including numbers
// whose notation is ambiguous in YAML.
func (n *Node) AsText() *Node {
	digits := strings.TrimPrefix(n.Value, "-")
	switch {
	case n.Kind == Boolean:
	case n.Kind == Integer && isDigits(digits) && (digits == "0" || digits[0] != '0'):
	default:
		return n
	}
	return &Node{Kind: Text, Pos: n.Pos, Value: strings.ToLower(n.Value)}
}

// AsList splits a scalar at its commas.
func (n *Node) AsList() *Node {
	out := &Node{Kind: List, Pos: n.Pos}
	for item := range strings.SplitSeq(n.Value, ",") {
		out.Items = append(out.Items, &Node{Kind: n.Kind, Pos: n.Pos, Value: strings.TrimSpace(item)})
	}
	return out
}

// Elements returns the elements of a list, which may be written as comma-separated text. n may be nil. Any other value
// is returned as the only element so that the decoder rejects it: it may be meant as a middleware that restricts
// access.
func (n *Node) Elements() []*Node {
	switch {
	case n == nil:
		return nil
	case n.Kind == Text:
		return n.AsList().Items
	case n.Kind == List:
		return n.Items
	}
	return []*Node{n}
}

// Scalars returns all scalars in a tree. Null counts as empty text.
func (n *Node) Scalars() (all []string) {
	if n.Kind != List && n.Kind != Mapping {
		return []string{n.Value}
	}
	for _, item := range n.Items {
		all = append(all, item.Scalars()...)
	}
	for _, e := range n.entries {
		all = append(all, e.Value.Scalars()...)
	}
	return all
}

// FromValue converts a provider's maps, lists and strings to a tree in which every node has the position pos.
func FromValue(value any, pos Position) *Node {
	switch v := value.(type) {
	case map[string]any:
		n := &Node{Kind: Mapping, Pos: pos}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			n.Put(Entry{Key: key, Pos: pos, Value: FromValue(v[key], pos)})
		}
		return n
	case []any:
		n := &Node{Kind: List, Pos: pos, Provided: true}
		for _, item := range v {
			n.Items = append(n.Items, FromValue(item, pos))
		}
		return n
	}
	return &Node{Kind: Text, Pos: pos, Value: fmt.Sprint(value), Provided: true}
}
