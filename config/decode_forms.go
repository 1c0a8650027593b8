package config

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// Traefik accepts some values in several forms. The functions here convert them to
// the form that the decoder expects, and return anything else unchanged, for the
// decoder to reject.

// wholeNumber converts text with digits, and floats such as 1e9, to an integer.
func wholeNumber(n *node) *node {
	const exact = 1 << 53 // float64 represents all integers up to here exactly
	switch {
	case n.kind == text && isDigits(strings.TrimLeft(n.value, "+-")):
		return &node{kind: integer, pos: n.pos, value: n.value}
	case n.kind == float:
		f, err := strconv.ParseFloat(n.value, 64)
		if err == nil && f == math.Trunc(f) && math.Abs(f) <= exact {
			return &node{kind: integer, pos: n.pos, value: strconv.FormatFloat(f, 'f', 0, 64)}
		}
	}
	return n
}

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// parseBool returns the value of a boolean, quoted or not. ok is false for anything
// else.
func parseBool(n *node) (yes, ok bool) {
	if n.kind != boolean && n.kind != text {
		return false, false
	}
	yes = strings.EqualFold(n.value, "true")
	return yes, yes || strings.EqualFold(n.value, "false")
}

// listed converts text with commas to a list. Elements of a list are not split.
func listed(n *node) *node {
	out := &node{kind: list, pos: n.pos}
	for item := range strings.SplitSeq(n.value, ",") {
		out.items = append(out.items, &node{kind: n.kind, pos: n.pos, value: strings.TrimSpace(item)})
	}
	return out
}

// plainText converts a number or boolean to text as written. Numbers that YAML
// allows in several notations are excluded.
func plainText(n *node) *node {
	digits := strings.TrimPrefix(n.value, "-")
	switch {
	case n.kind == boolean:
	case n.kind == integer && isDigits(digits) && (digits == "0" || digits[0] != '0'):
	default:
		return n
	}
	return &node{kind: text, pos: n.pos, value: strings.ToLower(n.value)}
}

// isAbsent reports whether the value of a key means that its object is absent.
func isAbsent(f field, n *node) bool {
	yes, ok := parseBool(n)
	return ok && !yes && f.toggle != "" || n.kind == null && f.toggle == "null"
}

// isProcessSetting reports whether a key is a process setting. Traefik has no such
// keys, so its alternative forms are not accepted there.
func isProcessSetting(p path) bool {
	section, _, _ := strings.Cut(p.shape, ".")
	return slices.Contains(processSections, section)
}
