package config

import (
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/rule"
)

func (d *decoder) word(p tree.Path, f field, n *tree.Node, v reflect.Value) {
	if name, ok := f.also[strings.ToLower(n.Value)]; ok && n.Kind == tree.Text {
		v.SetString(name)
		return
	}
	value := n.Value
	if i := slices.IndexFunc(f.enum, func(word string) bool { return strings.EqualFold(word, value) }); i >= 0 {
		value = f.enum[i]
	}
	switch {
	case n.Kind != tree.Text:
		d.wrongType(p, n, "text")
	case strings.HasSuffix(n.Value, hidden):
		d.report(p, n.Pos, "is the placeholder for a secret in a dump", "use weir config dump --secrets")
	case n.Value == "" && f.enum != nil && !f.need: // the default, as for Traefik
	case n.Value == "" && f.need:
		d.report(p, n.Pos, "must not be empty", requiredHint(p, f))
	case f.enum != nil && !slices.Contains(f.enum, value):
		d.report(p, n.Pos, fmt.Sprintf("unknown value %q", abbreviated(n.Value)), enumHint(f, n.Value))
	default:
		v.SetString(value)
		d.single(p, n, value)
	}
}

// single reports a value that is not supported, of a key that is.
func (d *decoder) single(p tree.Path, n *tree.Node, value string) {
	if what, ok := traefik.Unsupported[p.Shape+"="+value]; ok {
		d.note(p, n.Pos, fmt.Sprintf("%s is %s", value, unsupportedMessage), what)
	}
}

func (d *decoder) boolean(p tree.Path, n *tree.Node, v reflect.Value) {
	yes, ok := n.Bool()
	if !ok {
		d.wrongType(p, n, "true or false")
		return
	}
	v.SetBool(yes)
	d.single(p, n, strconv.FormatBool(yes))
}

func (d *decoder) number(p tree.Path, f field, n *tree.Node, v reflect.Value) {
	if !isProcessSetting(p) {
		n = n.AsInteger()
	}
	if n.Kind == tree.Text && isSize(f.key) && n.AsInteger().Kind == tree.Text {
		bytes, ok := parseSize(n.Value)
		if !ok {
			d.report(p, n.Pos, fmt.Sprintf("%q is not a size", abbreviated(n.Value)), `write a number of bytes, or a unit as in "10 MB" or "10 MiB"`)
		} else if d.within(p, f, n, bytes, decimal) {
			v.SetInt(bytes)
		}
		return
	}
	if n.Kind != tree.Integer {
		d.wrongType(p, n, "a whole number")
		return
	}
	digits := strings.TrimLeft(n.Value, "+-")
	if len(digits) > 1 && digits[0] == '0' && digits[1] >= '0' && digits[1] <= '9' {
		d.report(p, n.Pos, fmt.Sprintf("the number %s starts with a zero", abbreviated(n.Value)), "some parsers read it as octal; remove the zero")
		return
	}
	i, err := strconv.ParseInt(strings.TrimPrefix(n.Value, "+"), 0, strconv.IntSize)
	if err != nil {
		d.report(p, n.Pos, fmt.Sprintf("the number %s is out of range", abbreviated(n.Value)), "")
		return
	}
	if d.within(p, f, n, i, decimal) {
		v.SetInt(i)
	}
}

func decimal(i int64) string { return strconv.FormatInt(i, 10) }

// within reports whether a number is in the range of its key, and a problem if not.
func (d *decoder) within(p tree.Path, f field, n *tree.Node, i int64, show func(int64) string) bool {
	switch {
	case f.min != nil && i < *f.min:
		d.report(p, n.Pos, fmt.Sprintf("%s is below the minimum of %s", show(i), show(*f.min)), "")
	case f.max != nil && i > *f.max:
		d.report(p, n.Pos, fmt.Sprintf("%s is above the maximum of %s", show(i), show(*f.max)), "")
	default:
		return true
	}
	return false
}

func (d *decoder) duration(p tree.Path, f field, n *tree.Node, v reflect.Value) {
	const form = `write it like "1m30s" or "500ms"`
	var length time.Duration
	n = n.AsInteger()
	switch n.Kind {
	case tree.Text:
		var err error
		if length, err = time.ParseDuration(n.Value); err != nil {
			d.report(p, n.Pos, fmt.Sprintf("%q is not a duration", abbreviated(n.Value)), form)
			return
		}
	case tree.Integer:
		seconds, err := strconv.ParseInt(n.Value, 10, 64)
		if err != nil || seconds > int64(maxDuration/time.Second) || seconds < -int64(maxDuration/time.Second) {
			d.report(p, n.Pos, fmt.Sprintf("%s seconds is out of range", abbreviated(n.Value)), form)
			return
		}
		d.suspectMilliseconds(p, n, seconds, time.Duration(v.Int()))
		length = time.Duration(seconds) * time.Second
	default:
		d.wrongType(p, n, "a duration")
		return
	}
	switch {
	case length < 0 && (f.min == nil || *f.min >= 0):
		d.report(p, n.Pos, fmt.Sprintf("the duration %s is negative", length), "")
	case length > maxDuration:
		d.report(p, n.Pos, fmt.Sprintf("the duration %s is longer than a year", length), "")
	case d.within(p, f, n, int64(length), func(i int64) string { return time.Duration(i).String() }):
		v.SetInt(int64(length))
	}
}

func (d *decoder) share(p tree.Path, n *tree.Node, v reflect.Value) {
	share, err := strconv.ParseFloat(n.Value, 64)
	if n.Kind != tree.Integer && n.Kind != tree.Float && (n.Kind != tree.Text || err != nil) {
		d.wrongType(p, n, "a number from 0 to 1")
		return
	}
	if err != nil || !(share >= 0 && share <= 1) { // false for NaN
		d.report(p, n.Pos, fmt.Sprintf("%s is not a number from 0 to 1", abbreviated(n.Value)), "")
		return
	}
	v.SetFloat(share)
}

func (d *decoder) prefix(p tree.Path, n *tree.Node, v reflect.Value) {
	if n.Kind != tree.Text {
		d.wrongType(p, n, "text")
		return
	}
	prefix, err := rule.ParsePrefix(n.Value)
	if err != nil {
		d.report(p, n.Pos, abbreviated(err.Error()), `write an address or a network such as "10.0.0.0/8"`)
		return
	}
	v.Set(reflect.ValueOf(prefix))
}

func (d *decoder) status(p tree.Path, n *tree.Node, v reflect.Value) {
	if n.Kind != tree.Text && n.Kind != tree.Integer {
		d.wrongType(p, n, "a status or a range of them")
		return
	}
	status, err := ParseStatusRange(n.Value)
	if err != nil {
		d.report(p, n.Pos, err.Error(), `write it like "404" or "500-504"`)
		return
	}
	v.Set(reflect.ValueOf(status))
}

// maxDuration keeps sums and products of configured durations from overflowing.
const maxDuration = 366 * 24 * time.Hour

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
	d.suspectVariable(p, field{}, n)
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
