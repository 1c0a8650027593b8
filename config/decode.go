package config

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/rule"
)

// decoder fills the configuration types from a tree. It continues after a problem,
// so that one run reports all of them.
type decoder struct {
	problems Problems
	origin   origin
	broken   map[string]bool // paths whose value was rejected, or is deliberately empty: further checks skip them
	warnings Problems
	copies   []checkedRef // references that the loader has replaced by a copy of the object
	provided bool         // the current value is from a provider, see admit

	// What the checker needs to know of the loader's work.
	root              *node               // the decoded tree
	files             *node               // the tree of the files before anything was left out
	leftOut           map[string]omission // by path, such as http.routers.shop
	skips             bool                // objects of the files with a problem are left out
	internals         map[string]bool     // internal services that the files enable
	defaultRuleSyntax string
	defaultTransport  string // the entry of http.serversTransports for services that name none
}

// decodeRoot decodes a whole document. Values with a problem keep their default.
func decodeRoot(root *node) (*Config, *decoder) {
	d := &decoder{origin: origin{at: map[string]position{"": root.pos}}, broken: map[string]bool{}}
	d.root, d.leftOut = root, make(map[string]omission)
	cfg := new(Config)
	v := reflect.ValueOf(cfg).Elem()
	setDefaults(v)
	d.object(path{}, field{}, root, v)
	cfg.origin = d.origin
	return cfg, d
}

// report adds a problem and marks the value at the path as unusable.
func (d *decoder) report(p path, at position, message, hint string) {
	d.broken[p.text] = true
	d.note(p, at, message, hint)
}

// note adds a problem with a value that stays usable, so that the checks that
// depend on it still run.
func (d *decoder) note(p path, at position, message, hint string) {
	d.problems = append(d.problems, Problem{
		File: at.file, Line: at.line, Col: at.col, Path: p.text, Message: message, Hint: hint,
	})
}

func (d *decoder) wrongType(p path, n *node, expected string) {
	hint := ""
	switch {
	case n.kind == null:
		hint = "remove the key, or give it a value"
		if expected == "a map" {
			hint = "remove the key, or write {} for the defaults"
		}
	case expected == "text" && n.kind != list && n.kind != mapping:
		hint = "put it in quotes"
	case expected == "a whole number" && wholeNumber(n).kind == integer:
		hint = "remove the quotes"
	}
	d.report(p, n.pos, fmt.Sprintf("expected %s, found %s", expected, n.describe()), hint)
}

// value decodes n into v, which already contains its default.
func (d *decoder) value(p path, f field, n *node, v reflect.Value) {
	switch {
	case v.Type() == durationType:
		d.duration(p, f, n, v)
	case v.Type() == prefixType:
		d.prefix(p, n, v)
	case v.Type() == statusType:
		d.status(p, n, v)
	case v.Type() == rawType:
		d.rawOptions(p, n, v)
	case v.Type() == shareType:
		d.share(p, n, v)
	case v.Kind() == reflect.Pointer:
		fresh := reflect.New(v.Type().Elem())
		setDefaults(fresh.Elem())
		if yes, _ := parseBool(n); yes && f.toggle != "" {
			n = &node{kind: mapping, pos: n.pos}
		}
		d.value(p, f, n, fresh.Elem())
		v.Set(fresh)
	case v.Kind() == reflect.Struct:
		d.structure(p, f, n, v)
	case v.Kind() == reflect.Map:
		d.named(p, n, v)
	case v.Kind() == reflect.Slice:
		d.items(p, f, n, v)
	case v.Kind() == reflect.String:
		d.word(p, f, n, v)
	case v.Kind() == reflect.Bool:
		d.boolean(p, n, v)
	case v.Kind() == reflect.Int:
		d.number(p, f, n, v)
	default:
		panic(fmt.Sprintf("config: no decoder for %s at %s", v.Type(), p.shape))
	}
}

// untrusted decodes a value that a provider defines.
func (d *decoder) untrusted(p path, n *node, v reflect.Value) {
	d.provided = true
	d.value(p, field{}, n, v)
	d.provided = false
}

// structure decodes an object, or one member of a name-or-object type.
func (d *decoder) structure(p path, f field, n *node, v reflect.Value) {
	scalar, object, ok := arms(v.Type())
	switch {
	case !ok:
		d.object(p, f, n, v)
	case n.kind == mapping:
		if n.copyOf != "" {
			d.copies = append(d.copies, checkedRef{p.text, n.copyOf})
		}
		d.value(p, object, n, v.Field(object.index))
	case n.kind == text:
		d.value(p, scalar, n, v.Field(scalar.index))
	default:
		d.wrongType(p, n, "a name or a map")
	}
}

// object decodes a mapping with known keys.
func (d *decoder) object(p path, f field, n *node, v reflect.Value) {
	if n.kind != mapping {
		if n.kind == text && f.toggle != "" {
			d.report(p, n.pos, "expected a map, found "+n.describe(), "true means {}, false means absent")
			return
		}
		d.wrongType(p, n, "a map")
		return
	}
	d.duplicates(p, n)
	fields := keysOf(v.Type())
	for i := range n.entries {
		e := &n.entries[i]
		at := slices.IndexFunc(fields, func(f field) bool { return f.key == e.key })
		if at < 0 {
			d.unknown(p, e, fields)
			continue
		}
		if isAbsent(fields[at], e.value) {
			continue
		}
		here := p.key(e.key)
		d.origin.at[here.text] = e.at()
		if d.provided && !d.admit(here, fields[at], e) {
			continue
		}
		d.value(here, fields[at], e.value, v.Field(fields[at].index))
		d.emptyRestriction(here, e, v.Field(fields[at].index))
		if what, ok := notImplemented[here.shape]; ok {
			d.note(here, e.pos, notImplementedMessage, what)
		}
	}
	for _, f := range fields {
		if f.need && n.get(f.key) == nil && v.Field(f.index).IsZero() {
			d.report(p.key(f.key), d.origin.at[p.text], "missing", strings.TrimSuffix(f.doc, " (restart)"))
		}
	}
}

// emptyRestriction warns of a key that restricts access and is empty. That is the result of an unset variable.
func (d *decoder) emptyRestriction(p path, e *entry, v reflect.Value) {
	restricts := e.key == "middlewares" && v.Kind() == reflect.Slice || e.key == "options" && v.Kind() == reflect.String ||
		e.key == entryPoints && strings.HasSuffix(p.shape, ".routers.*.entryPoints") && e.value.kind == text
	if at := e.at(); restricts && v.Len() == 0 {
		d.warnings = append(d.warnings, Problem{
			File: at.file, Line: at.line, Col: at.col, Path: p.text,
			Message: "is empty, so it restricts nothing", Hint: "check for an unset variable, or remove the key",
		})
	}
}

// duplicates reports duplicate keys of a mapping. The first one is used.
func (d *decoder) duplicates(p path, n *node) {
	for _, e := range n.duplicates {
		first := n.entries[n.index[e.key]].pos
		d.note(path{text: joined(p.text, abbreviated(e.key))}, e.pos, fmt.Sprintf("duplicate key, first given on line %d", first.line), "")
	}
}

// unknown reports an unknown key: one that is not implemented yet, one of Traefik,
// or a typing error.
func (d *decoder) unknown(p path, e *entry, fields []field) {
	if d.provided && e.key == provider.FaultKey {
		d.note(p, e.pos, e.value.value, "")
		return
	}
	if key, what, ok := listedKey(notImplemented, p, e.key); ok {
		d.report(p.key(key), e.pos, notImplementedMessage, what)
		return
	}
	if key, what, ok := listedKey(traefikOnly, p, e.key); ok {
		d.report(p.key(key), e.pos, unsupportedMessage, what)
		return
	}
	keys := make([]string, len(fields))
	for i, f := range fields {
		keys[i] = f.key
	}
	hint := suggestion(e.key, keys)
	if p.text == "" && slices.Contains([]string{"routers", "services", "middlewares"}, strings.ToLower(e.key)) {
		hint = "it belongs to http, tcp or udp: indent it, and write that above it"
	}
	if hint == "" && len(keys) > 0 {
		hint = "known here: " + strings.Join(keys, ", ")
	}
	d.report(path{text: joined(p.text, abbreviated(e.key))}, e.pos, "unknown key", hint)
}

// listedKey looks up a key of the object at a path in a table of shapes. Letter
// case is ignored.
func listedKey(table map[string]string, p path, written string) (key, what string, ok bool) {
	if what, ok := table[p.key(written).shape]; ok {
		return written, what, true
	}
	for shape, what := range table {
		if strings.EqualFold(shape, p.key(written).shape) {
			return shape[strings.LastIndexByte(shape, '.')+1:], what, true
		}
	}
	return "", "", false
}

// named decodes a mapping whose keys are names chosen by the user.
func (d *decoder) named(p path, n *node, v reflect.Value) {
	if n.kind != mapping {
		d.wrongType(p, n, "a map")
		return
	}
	d.duplicates(p, n)
	if len(n.entries) == 0 {
		return
	}
	out := reflect.MakeMapWithSize(v.Type(), len(n.entries))
	for i := range n.entries {
		e := &n.entries[i]
		if wrong := nameError(e.key, isNamed(v.Type()) && !e.provided); wrong != nil {
			d.report(p, e.pos, wrong.message, wrong.hint)
			continue
		}
		here := p.name(e.key)
		d.origin.at[here.text] = e.at()
		item := defaulted(v.Type().Elem())
		value := e.value
		if item.Kind() == reflect.String && item.Type() != rawType {
			value = plainText(value)
		}
		if e.provided && providerOf(e.key) != "internal" {
			d.untrusted(here, value, item)
		} else {
			d.value(here, field{}, value, item)
		}
		out.SetMapIndex(reflect.ValueOf(e.key), item)
	}
	v.Set(out)
}

// isNamed reports whether the keys of a map are names of objects, as opposed to
// header names and the like.
func isNamed(t reflect.Type) bool { return t.Elem().Kind() == reflect.Pointer }

// nameError returns an error for names that cannot be used. Names appear in log
// lines, metric labels and URLs. Object names must not contain @, which separates
// a name from its provider.
func nameError(name string, object bool) *valueError {
	const maxLen = 255
	switch {
	case name == "":
		return &valueError{message: "a name must not be empty"}
	case len(name) > maxLen:
		return &valueError{message: fmt.Sprintf("the name %q is longer than %d bytes", abbreviated(name), maxLen)}
	case strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return &valueError{message: fmt.Sprintf("the name %q has a control character", abbreviated(name))}
	case object && strings.ContainsRune(name, '@'):
		return &valueError{fmt.Sprintf("the name %q has an @", name), "the part after @ is the provider of a name; remove it"}
	}
	return nil
}

func (d *decoder) items(p path, f field, n *node, v reflect.Value) {
	switch {
	case f.lone && n.kind == mapping:
		d.lone(p, n, v)
		return
	case f.lone && n.kind != list:
		d.wrongType(p, n, "a map or a list of maps")
		return
	case isObject(v.Type().Elem()) && n.kind == mapping && len(n.entries) == 0: // no items
	case n.provided && n.kind == text && n.value == "": // a label without value
	case n.kind == text && !isObject(v.Type().Elem()), n.kind == integer && v.Type().Elem() == statusType:
		n = listed(n)
	case n.kind != list:
		d.wrongType(p, n, "a list")
		return
	}
	if len(n.items) == 0 {
		v.SetZero()
		switch {
		case f.need:
			d.report(p, n.pos, "must not be empty", f.doc)
		case v.Type() == reflect.TypeFor[[]HTTPServer](): // explicitly empty: every request gets 503
			v.Set(reflect.MakeSlice(v.Type(), 0, 0))
			d.broken[p.text] = true
		case n.provided: // the service has no server at present
			d.broken[p.text] = true
		}
		return
	}
	out := reflect.MakeSlice(v.Type(), len(n.items), len(n.items))
	for i, item := range n.items {
		here := p.item(i)
		d.origin.at[here.text] = item.pos
		setDefaults(out.Index(i))
		d.value(here, field{need: true, also: f.also}, item, out.Index(i))
	}
	v.Set(out)
}

// lone decodes an object written in place of a list with that object alone. Its
// path is that of the list, its shape that of an element.
func (d *decoder) lone(p path, n *node, v reflect.Value) {
	out := reflect.MakeSlice(v.Type(), 1, 1)
	setDefaults(out.Index(0))
	d.value(path{p.text, p.shape + "[]"}, field{need: true}, n, out.Index(0))
	v.Set(out)
}

func (d *decoder) word(p path, f field, n *node, v reflect.Value) {
	if name, ok := f.also[strings.ToLower(n.value)]; ok && n.kind == text {
		v.SetString(name)
		return
	}
	value := n.value
	if i := slices.IndexFunc(f.enum, func(word string) bool { return strings.EqualFold(word, value) }); i >= 0 {
		value = f.enum[i]
	}
	switch {
	case n.kind != text:
		d.wrongType(p, n, "text")
	case strings.HasSuffix(n.value, hidden):
		d.report(p, n.pos, "is the placeholder for a secret in a dump", "use weir config dump --secrets")
	case n.value == "" && f.enum != nil && !f.need: // the default, as for Traefik
	case n.value == "" && f.need:
		d.report(p, n.pos, "must not be empty", f.doc)
	case f.enum != nil && !slices.Contains(f.enum, value):
		hint := suggestion(n.value, f.enum)
		if hint == "" {
			hint = "one of " + strings.Join(f.enum, ", ")
		}
		d.report(p, n.pos, fmt.Sprintf("unknown value %q", abbreviated(n.value)), hint)
	default:
		v.SetString(value)
		d.single(p, n, value)
	}
}

// single reports a value that is not supported, of a key that is.
func (d *decoder) single(p path, n *node, value string) {
	if what, ok := notImplemented[p.shape+"="+value]; ok {
		d.note(p, n.pos, fmt.Sprintf("%s is %s", value, notImplementedMessage), what)
	}
	if what, ok := traefikOnly[p.shape+"="+value]; ok {
		d.note(p, n.pos, fmt.Sprintf("%s is %s", value, unsupportedMessage), what)
	}
}

func (d *decoder) boolean(p path, n *node, v reflect.Value) {
	yes, ok := parseBool(n)
	if !ok {
		d.wrongType(p, n, "true or false")
		return
	}
	v.SetBool(yes)
	d.single(p, n, strconv.FormatBool(yes))
}

func (d *decoder) number(p path, f field, n *node, v reflect.Value) {
	if !isProcessSetting(p) {
		n = wholeNumber(n)
	}
	if n.kind == text && isSize(f.key) && wholeNumber(n).kind == text {
		bytes, ok := parseSize(n.value)
		if !ok {
			d.report(p, n.pos, fmt.Sprintf("%q is not a size", abbreviated(n.value)), `write a number of bytes, or a unit as in "10 MB" or "10 MiB"`)
		} else if d.within(p, f, n, bytes, func(i int64) string { return strconv.FormatInt(i, 10) }) {
			v.SetInt(bytes)
		}
		return
	}
	if n.kind != integer {
		d.wrongType(p, n, "a whole number")
		return
	}
	digits := strings.TrimLeft(n.value, "+-")
	if len(digits) > 1 && digits[0] == '0' && digits[1] >= '0' && digits[1] <= '9' {
		d.report(p, n.pos, fmt.Sprintf("the number %s starts with a zero", abbreviated(n.value)), "some parsers read it as octal; remove the zero")
		return
	}
	i, err := strconv.ParseInt(strings.TrimPrefix(n.value, "+"), 0, strconv.IntSize)
	if err != nil {
		d.report(p, n.pos, fmt.Sprintf("the number %s is out of range", abbreviated(n.value)), "")
		return
	}
	show := func(i int64) string { return strconv.FormatInt(i, 10) }
	if d.within(p, f, n, i, show) {
		v.SetInt(i)
	}
}

// within reports whether a number is in the range of its key, and a problem if not.
func (d *decoder) within(p path, f field, n *node, i int64, show func(int64) string) bool {
	switch {
	case f.min != nil && i < *f.min:
		d.report(p, n.pos, fmt.Sprintf("%s is below the minimum of %s", show(i), show(*f.min)), "")
	case f.max != nil && i > *f.max:
		d.report(p, n.pos, fmt.Sprintf("%s is above the maximum of %s", show(i), show(*f.max)), "")
	default:
		return true
	}
	return false
}

func (d *decoder) duration(p path, f field, n *node, v reflect.Value) {
	const form = `write it like "1m30s" or "500ms"`
	var length time.Duration
	n = wholeNumber(n)
	switch n.kind {
	case text:
		var err error
		if length, err = time.ParseDuration(n.value); err != nil {
			d.report(p, n.pos, fmt.Sprintf("%q is not a duration", abbreviated(n.value)), form)
			return
		}
	case integer:
		seconds, err := strconv.ParseInt(n.value, 10, 64)
		if err != nil || seconds > int64(maxDuration/time.Second) || seconds < -int64(maxDuration/time.Second) {
			d.report(p, n.pos, fmt.Sprintf("%s seconds is out of range", abbreviated(n.value)), form)
			return
		}
		length = time.Duration(seconds) * time.Second
	default:
		d.wrongType(p, n, "a duration")
		return
	}
	switch {
	case length < 0 && (f.min == nil || *f.min >= 0):
		d.report(p, n.pos, fmt.Sprintf("the duration %s is negative", length), "")
	case length > maxDuration:
		d.report(p, n.pos, fmt.Sprintf("the duration %s is longer than a year", length), "")
	case d.within(p, f, n, int64(length), func(i int64) string { return time.Duration(i).String() }):
		v.SetInt(int64(length))
	}
}

// maxDuration keeps sums and products of configured durations from overflowing.
const maxDuration = 366 * 24 * time.Hour

func (d *decoder) share(p path, n *node, v reflect.Value) {
	share, err := strconv.ParseFloat(n.value, 64)
	if n.kind != integer && n.kind != float && (n.kind != text || err != nil) {
		d.wrongType(p, n, "a number from 0 to 1")
		return
	}
	if err != nil || !(share >= 0 && share <= 1) { // false for NaN
		d.report(p, n.pos, fmt.Sprintf("%s is not a number from 0 to 1", abbreviated(n.value)), "")
		return
	}
	v.SetFloat(share)
}

func (d *decoder) prefix(p path, n *node, v reflect.Value) {
	if n.kind != text {
		d.wrongType(p, n, "text")
		return
	}
	prefix, err := rule.ParsePrefix(n.value)
	if err != nil {
		d.report(p, n.pos, abbreviated(err.Error()), `write an address or a network such as "10.0.0.0/8"`)
		return
	}
	v.Set(reflect.ValueOf(prefix))
}

func (d *decoder) status(p path, n *node, v reflect.Value) {
	if n.kind != text && n.kind != integer {
		d.wrongType(p, n, "a status or a range of them")
		return
	}
	status, err := ParseStatusRange(n.value)
	if err != nil {
		d.report(p, n.pos, err.Error(), `write it like "404" or "500-504"`)
		return
	}
	v.Set(reflect.ValueOf(status))
}

// brokenAt reports whether the value at the path, or one that contains it, was
// rejected. Further checks would only repeat the problem.
func (d *decoder) brokenAt(at string) bool {
	for at != "" {
		if d.broken[at] {
			return true
		}
		at = at[:max(strings.LastIndexAny(at, ".["), 0)]
	}
	return false
}

// sortedKeys returns the names of a map in order, so that problems are reported in
// the same order on every run.
func sortedKeys[V any](m map[string]V) []string {
	return slices.Sorted(maps.Keys(m))
}
