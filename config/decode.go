package config

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider"
)

// decoder fills the configuration types from a tree. It continues after a problem,
// so that one run reports all of them.
type decoder struct {
	problems   Problems
	origin     *tree.PositionIndex
	broken     map[string]bool // paths whose value was rejected, or is deliberately empty: further checks skip them
	hasBroken  map[string]bool // paths that contain a broken path; see brokenWithin
	warnings   Problems
	suspicions map[string]Problem // by path, see reportSuspicions
	copies     []checkedRef       // references that the loader has replaced by a copy of the object
	nested     []checkedRef       // references of providers' objects to other objects of the same section
	provided   bool               // the current value is from a provider, see admit

	// What the checker needs to know of the loader's work.
	root              *tree.Node          // the decoded tree
	files             func() *tree.Node   // returns the tree of the files before anything was left out
	packed            *tree.Packed        // the same tree; nil if nothing can be left out
	leftOut           map[string]omission // by path, such as http.routers.shop
	skips             bool                // objects of the files with a problem are left out
	partial           bool                // the tree is that of an Excerpt
	internals         map[string]bool     // internal services that the files enable
	defaultRuleSyntax string
	defaultTransport  string // the entry of http.serversTransports for services that name none
}

// newDecoder returns a decoder for the value at a path.
func newDecoder(path string, n *tree.Node) *decoder {
	d := &decoder{origin: tree.NewPositionIndex(n.Count()), broken: make(map[string]bool)}
	d.origin.Set(path, n.Pos)
	return d
}

// decodeRoot decodes a whole document. Values with a problem keep their default.
func decodeRoot(root *tree.Node) (*Config, *decoder) {
	d := newDecoder("", root)
	d.root, d.leftOut = root, make(map[string]omission)
	d.files = func() *tree.Node { return root }
	cfg := new(Config)
	v := reflect.ValueOf(cfg).Elem()
	setDefaults(v)
	d.object(tree.Path{}, field{}, root, v)
	cfg.origin = d.origin
	return cfg, d
}

// report adds a problem and marks the value at the path as unusable.
func (d *decoder) report(p tree.Path, at tree.Position, message, hint string) {
	d.markBroken(p.Text)
	d.note(p, at, message, hint)
}

// markBroken makes further checks skip the value at a path.
func (d *decoder) markBroken(at string) {
	d.broken[at] = true
	for i := strings.LastIndexByte(at, '.'); i >= 0 && !d.hasBroken[at[:i]]; i = strings.LastIndexByte(at[:i], '.') {
		addTo(&d.hasBroken, at[:i], true)
	}
}

// note adds a problem with a value that stays usable, so that the checks that
// depend on it still run.
func (d *decoder) note(p tree.Path, at tree.Position, message, hint string) {
	d.problems = append(d.problems, at.Problem(p.Text, message, hint))
}

func (d *decoder) wrongType(p tree.Path, n *tree.Node, expected string) {
	hint := ""
	switch {
	case n.Kind == tree.Null:
		hint = "give it a value, or remove the key"
		if expected == "a map" {
			hint = "indent its keys below it, write {} for the defaults, or remove the key"
		}
	case textfile.FindNoBreakSpace([]byte(n.Value)) >= 0:
		hint = "it has " + textfile.NoBreakSpace
	case n.Kind == tree.Integer && p.Shape == "entryPoints.*.address":
		hint = fmt.Sprintf(`write ":%s" to listen on that port`, abbreviated(n.Value))
	case n.Kind == tree.Mapping && strings.HasSuffix(strings.TrimSuffix(p.Shape, "[]"), ".middlewares"):
		section := cmp.Or(siteOf(p.Shape).protocol, "http")
		hint = "define the middleware under " + section + ".middlewares.NAME, and write middlewares: [NAME] here"
	case exampleValues[p.Shape] != "":
		hint = "write it like " + exampleValues[p.Shape]
	case expected == "text" && n.Kind != tree.List && n.Kind != tree.Mapping:
		hint = "put it in quotes"
	case expected == "a whole number" && n.AsInteger().Kind == tree.Integer:
		hint = "remove the quotes"
	}
	d.report(p, n.Pos, fmt.Sprintf("expected %s, found %s", expected, n.Describe()), hint)
}

// value decodes n into v, which already contains its default.
func (d *decoder) value(p tree.Path, f field, n *tree.Node, v reflect.Value) {
	if v.Kind() != reflect.Slice { // its elements come here too
		d.suspectVariable(p, f, n)
	}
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
		if yes, _ := n.Bool(); yes && f.toggle != "" {
			n = &tree.Node{Kind: tree.Mapping, Pos: n.Pos}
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
		panic(fmt.Sprintf("config: no decoder for %s at %s", v.Type(), p.Shape))
	}
}

// untrusted decodes a value that a provider defines.
func (d *decoder) untrusted(p tree.Path, n *tree.Node, v reflect.Value) {
	d.provided = true
	d.value(p, field{}, n, v)
	d.provided = false
}

// structure decodes an object, or one member of a name-or-object type.
func (d *decoder) structure(p tree.Path, f field, n *tree.Node, v reflect.Value) {
	switch l := layoutOf(v.Type()); {
	case !l.either:
		d.object(p, f, n, v)
	case n.Kind == tree.Mapping:
		if n.CopyOf != "" {
			d.copies = append(d.copies, checkedRef{p.Text, n.CopyOf})
		}
		d.value(p, l.object, n, v.Field(l.object.index))
	case n.Kind == tree.Text:
		d.value(p, l.scalar, n, v.Field(l.scalar.index))
	default:
		d.wrongType(p, n, "a name or a map")
	}
}

// notAnObject reports a value in place of a mapping of the type t.
func (d *decoder) notAnObject(p tree.Path, f field, n *tree.Node, t reflect.Type) {
	message := "expected a map, found " + n.Describe()
	switch example := objectExample(n, t); {
	case textfile.FindNoBreakSpace([]byte(n.Value)) >= 0, n.Kind == tree.Null:
		d.wrongType(p, n, "a map")
	case f.key == "proxyProtocol":
		d.report(p, n.Pos, message, sendProxyHint)
	case example != "":
		d.report(p, n.Pos, message, "write it like "+example)
	case n.Kind == tree.Text && f.toggle != "":
		d.report(p, n.Pos, message, "true means {}, false means absent")
	default:
		d.wrongType(p, n, "a map")
	}
}

// object decodes a mapping with known keys.
func (d *decoder) object(p tree.Path, f field, n *tree.Node, v reflect.Value) {
	if n.Kind != tree.Mapping {
		d.notAnObject(p, f, n, v.Type())
		return
	}
	d.duplicates(p, n)
	fields := keysOf(v.Type())
	for _, e := range n.Entries() {
		at := slices.IndexFunc(fields, func(f field) bool { return f.key == e.Key })
		if at < 0 {
			d.unknown(p, n, e, fields)
			continue
		}
		if isAbsent(fields[at], e.Value) {
			continue
		}
		here := p.Key(e.Key)
		d.origin.Set(here.Text, e.ProblemPos())
		if d.provided && !d.admit(here, fields[at], e) {
			continue
		}
		d.value(here, fields[at], e.Value, v.Field(fields[at].index))
		d.emptyRestriction(here, e, v.Field(fields[at].index))
	}
	for i := range fields {
		if f := &fields[i]; f.need && n.Get(f.key) == nil && v.Field(f.index).IsZero() {
			d.report(p.Key(f.key), d.origin.Of(p.Text), "missing", requiredHint(p.Key(f.key), *f))
		}
	}
}

// emptyRestriction reports a key that restricts access and is empty. That is the result of an unset variable.
func (d *decoder) emptyRestriction(p tree.Path, e tree.Entry, v reflect.Value) {
	const hint = "check for an unset variable, or remove the key"
	if (e.Key == "allowedHosts" || e.Key == "authResponseHeaders") && e.Value.Kind == tree.Text && v.Len() == 0 {
		d.report(p, e.ProblemPos(), "must not be empty", hint)
	}
	restricts := (e.Key == "middlewares" && v.Kind() == reflect.Slice) || (e.Key == "options" && v.Kind() == reflect.String) ||
		e.Key == "authResponseHeadersRegex" ||
		(e.Key == entryPoints && strings.HasSuffix(p.Shape, ".routers.*.entryPoints") && e.Value.Kind == tree.Text)
	at := e.ProblemPos()
	if restricts && v.Len() == 0 {
		d.warnings = append(d.warnings, at.Problem(p.Text, "is empty, so it restricts nothing", hint))
	}
}

// duplicates reports duplicate keys of a mapping. The first one is used.
func (d *decoder) duplicates(p tree.Path, n *tree.Node) {
	for _, e := range n.Duplicates() {
		first, _ := n.Lookup(e.Key)
		d.note(tree.Path{Text: tree.JoinPath(p.Text, abbreviated(e.Key))}, e.Pos, fmt.Sprintf("duplicate key, first given on line %d", first.Pos.Line), "")
	}
}

// unknown reports an unknown key: one that is not implemented yet, one of Traefik,
// or a typing error.
func (d *decoder) unknown(p tree.Path, n *tree.Node, e tree.Entry, fields []field) {
	if d.provided && e.Key == provider.FaultKey {
		d.note(p, e.Pos, e.Value.Value, "")
		return
	}
	if len(d.problems) > 10_000 { // a YAML alias can repeat unknown keys a million times, and hints are slow
		d.report(tree.Path{Text: tree.JoinPath(p.Text, abbreviated(e.Key))}, e.Pos, "unknown key", "")
		return
	}
	if key, what, ok := listedKey(traefik.Unsupported, p, e.Key); ok {
		d.report(p.Key(key), e.Pos, unsupportedMessage, what)
		return
	}
	keys := make([]string, len(fields))
	for i, f := range fields {
		keys[i] = f.key
	}
	if p.Text == "" {
		keys = append(keys, listenSection)
	}
	hint := cmp.Or(misplacedHint(n, fields, e.Key), siteOf(p.Shape).hint(e.Key, keys))
	if p.Text == "" && slices.Contains([]string{"routers", "services", "middlewares"}, strings.ToLower(e.Key)) {
		hint = "it belongs to http, tcp or udp: indent it, and write that above it"
	}
	if textfile.FindNoBreakSpace([]byte(e.Key)) >= 0 {
		hint = "it has " + textfile.NoBreakSpace
	}
	d.report(tree.Path{Text: tree.JoinPath(p.Text, abbreviated(e.Key))}, e.Pos, "unknown key", hint)
}

// listedKey looks up a key of the object at a path in a table of shapes. Letter
// case is ignored.
func listedKey(table map[string]string, p tree.Path, written string) (key, what string, ok bool) {
	if what, ok := table[p.Key(written).Shape]; ok {
		return written, what, true
	}
	for shape, what := range table {
		if strings.EqualFold(shape, p.Key(written).Shape) {
			return shape[strings.LastIndexByte(shape, '.')+1:], what, true
		}
	}
	return "", "", false
}

// named decodes a mapping whose keys are names chosen by the user.
func (d *decoder) named(p tree.Path, n *tree.Node, v reflect.Value) {
	if n.Kind != tree.Mapping {
		d.wrongType(p, n, "a map")
		return
	}
	d.duplicates(p, n)
	if len(n.Entries()) == 0 {
		return
	}
	out := reflect.MakeMapWithSize(v.Type(), len(n.Entries()))
	for _, e := range n.Entries() {
		if wrong := nameError(e.Key, isNamed(v.Type()) && !e.Provided); wrong != nil {
			d.report(p, e.Pos, wrong.message, wrong.hint)
			continue
		}
		here := p.Name(e.Key)
		d.origin.Set(here.Text, e.ProblemPos())
		item := defaulted(v.Type().Elem())
		value := e.Value
		if item.Kind() == reflect.String && item.Type() != rawType {
			value = value.AsText()
		}
		if e.Provided && objectid.ProviderOf(e.Key) != objectid.Internal {
			d.untrusted(here, value, item)
		} else {
			d.value(here, field{}, value, item)
		}
		out.SetMapIndex(reflect.ValueOf(e.Key), item)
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
	case object && objectid.HasProvider(name):
		return &valueError{fmt.Sprintf("the name %q has an @", name), "the part after @ is the provider of a name; remove it"}
	}
	return nil
}

func (d *decoder) items(p tree.Path, f field, n *tree.Node, v reflect.Value) {
	switch {
	case f.lone && n.Kind == tree.Mapping:
		d.lone(p, n, v)
		return
	case f.lone && n.Kind != tree.List:
		d.wrongType(p, n, "a map or a list of maps")
		return
	case isObject(v.Type().Elem()) && n.Kind == tree.Mapping && len(n.Entries()) == 0: // no items
	case n.Provided && n.Kind == tree.Text && n.Value == "": // a label without value
	case n.Kind == tree.Text && !isObject(v.Type().Elem()), n.Kind == tree.Integer && v.Type().Elem() == statusType:
		n = n.AsList()
	case objectExample(n, v.Type().Elem()) != "":
		d.report(p, n.Pos, "expected a list, found "+n.Describe(), "write it like [ "+objectExample(n, v.Type().Elem())+" ]")
		return
	case n.Kind != tree.List:
		d.wrongType(p, n, "a list")
		return
	}
	if len(n.Items) == 0 {
		v.SetZero()
		switch {
		case f.need:
			d.report(p, n.Pos, "must not be empty", requiredHint(p, f))
		case v.Type() == reflect.TypeFor[[]HTTPServer](): // explicitly empty: every request gets 503
			v.Set(reflect.MakeSlice(v.Type(), 0, 0))
			d.markBroken(p.Text)
		case n.Provided && !strings.Contains(p.Shape, ".middlewares.*."): // the service has no server at present
			d.markBroken(p.Text)
		}
		return
	}
	out := reflect.MakeSlice(v.Type(), len(n.Items), len(n.Items))
	for i, item := range n.Items {
		here := p.Item(i)
		d.origin.Set(here.Text, item.Pos)
		setDefaults(out.Index(i))
		d.value(here, field{need: true, also: f.also}, item, out.Index(i))
	}
	v.Set(out)
}

// lone decodes an object written in place of a list with that object alone. Its
// path is that of the list, its shape that of an element.
func (d *decoder) lone(p tree.Path, n *tree.Node, v reflect.Value) {
	out := reflect.MakeSlice(v.Type(), 1, 1)
	setDefaults(out.Index(0))
	d.value(tree.Path{Text: p.Text, Shape: p.Shape + "[]"}, field{need: true}, n, out.Index(0))
	v.Set(out)
}

// brokenAt reports whether the value at the path, or one that contains it, was
// rejected. Further checks would only repeat the problem.
func (d *decoder) brokenAt(at string) bool {
	if len(d.broken) == 0 {
		return false
	}
	_, broken := ownerIn(d.broken, at)
	return broken
}

// sortedKeys returns the names of a map in order, so that problems are reported in
// the same order on every run.
func sortedKeys[V any](m map[string]V) []string {
	keys := slices.AppendSeq(make([]string, 0, len(m)), maps.Keys(m))
	slices.Sort(keys)
	if len(keys) == 0 {
		return nil
	}
	return keys
}

// sortedKeysIf is like sortedKeys for the wanted values. In a large section, that saves sorting all the others.
func sortedKeysIf[V any](m map[string]V, wanted func(V) bool) (keys []string) {
	for key, v := range m {
		if wanted(v) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// sorted returns the entries of a map in the order of their keys.
func sorted[V any](m map[string]V) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		for _, key := range sortedKeys(m) {
			if !yield(key, m[key]) {
				return
			}
		}
	}
}

// Traefik accepts some values in several forms. The functions here convert them to
// the form that the decoder expects, and return anything else unchanged, for the
// decoder to reject.

// isAbsent reports whether the value of a key means the same as its absence.
func isAbsent(f field, n *tree.Node) bool {
	if f.auto {
		return n.Kind == tree.Text && strings.EqualFold(n.Value, "auto")
	}
	yes, ok := n.Bool()
	return (ok && !yes && f.toggle != "") || (n.Kind == tree.Null && f.toggle == "null")
}

// isProcessSetting reports whether a key is a process setting. Traefik has no such
// keys, so its alternative forms are not accepted there.
func isProcessSetting(p tree.Path) bool {
	section, _, _ := strings.Cut(p.Shape, ".")
	return slices.Contains(processSections, section)
}

const unsupportedMessage = "not supported by weir"
