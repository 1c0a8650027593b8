package config

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
)

// Hidden reads the content of [Config.DumpHidden] as JSON. Reading a part costs only as much as that part, and reading
// the whole needs memory for only one object at a time. Its methods are safe for concurrent use.
//
// A protocol is http, tcp or udp. A kind is a key below a protocol, such as routers.
type Hidden struct{ config *Config }

// Hidden returns the view of the configuration without secrets.
func (c *Config) Hidden() Hidden { return Hidden{c} }

func (h Hidden) dumper() *dumper {
	d := newDumper(h.config)
	d.hides = true
	return d
}

// WriteJSON writes the whole configuration, indented and with sorted keys.
func (h Hidden) WriteJSON(w io.Writer) error {
	d := h.dumper()
	return d.writeJSON(w, d.outline())
}

// Settings returns the configuration without the sections http, tcp and udp.
func (h Hidden) Settings() []byte {
	d := h.dumper()
	root := d.outline()
	for _, protocol := range []string{"http", "tcp", "udp"} {
		without(root, []string{protocol})
	}
	return d.json(root)
}

// Names returns the sorted names of the objects of one kind.
func (h Hidden) Names(protocol, kind string) []string { return dumpedNames(h.objects(protocol, kind)) }

// Object returns one object, or nil if it does not exist.
func (h Hidden) Object(protocol, kind, name string) []byte {
	objects, d := h.objects(protocol, kind), h.dumper()
	if !objects.IsValid() || objectid.HasProvider(name) {
		return nil
	}
	if n := d.member(objects, name); n != nil {
		return d.json(n)
	}
	return nil
}

// EachRouter calls do with the middlewares of each router, in any order. It also reports the routers
// that weir adds, whose names contain an @. do must not modify the slice.
func (h Hidden) EachRouter(protocol string, do func(name string, middlewares []string)) {
	switch protocol {
	case "http":
		for name, r := range h.config.http().Routers {
			do(name, r.Middlewares)
		}
	case "tcp":
		for name, r := range h.config.TCP.Routers {
			do(name, r.Middlewares)
		}
	case "udp":
		for name, r := range h.config.udp().Routers {
			do(name, r.Middlewares)
		}
	}
}

// objects returns the map of the objects of one kind, or the zero Value if there is no such kind.
func (h Hidden) objects(protocol, kind string) reflect.Value {
	sections := map[string]any{"http": h.config.http(), "tcp": &h.config.TCP, "udp": h.config.udp()}
	if sections[protocol] == nil {
		return reflect.Value{}
	}
	section := reflect.ValueOf(sections[protocol]).Elem()
	for _, f := range keysOf(section.Type()) {
		if f.key == kind && holdsObjects(section.Type(), &f) {
			return section.Field(f.index)
		}
	}
	return reflect.Value{}
}

func (d *dumper) json(n *yaml.Node) []byte {
	var out bytes.Buffer
	_ = d.writeJSON(&out, n) // a bytes.Buffer never fails
	return out.Bytes()
}

func (d *dumper) writeJSON(out io.Writer, n *yaml.Node) error {
	w := jsonWriter{dumper: d, out: bufio.NewWriterSize(out, 1024)}
	w.value(n, 0)
	return w.out.Flush()
}

// jsonWriter writes YAML nodes in the format of json.MarshalIndent.
type jsonWriter struct {
	dumper *dumper
	out    *bufio.Writer
	failed bool // out has failed, and Flush returns the error
}

func (w *jsonWriter) write(text string) {
	if _, err := w.out.WriteString(text); err != nil {
		w.failed = true
	}
}

func (w *jsonWriter) value(n *yaml.Node, depth int) {
	count := 0
	// next begins an element of a list or mapping.
	next := func() {
		if count++; count > 1 {
			w.write(",")
		}
		w.newline(depth + 1)
	}
	member := func(key string, value *yaml.Node) {
		next()
		w.text(key)
		w.write(": ")
		w.value(value, depth+1)
	}
	brackets := "{}"
	switch {
	case n.Kind == yaml.ScalarNode && n.Tag != "!!str" && json.Valid([]byte(n.Value)):
		w.write(n.Value)
		return
	case n.Kind == yaml.ScalarNode:
		w.text(n.Value)
		return
	case n.Kind == yaml.SequenceNode:
		brackets = "[]"
		w.write("[")
		for _, item := range n.Content {
			next()
			w.value(item, depth+1)
		}
	case w.dumper.isDeferred(n):
		w.write("{")
		for name, object := range w.dumper.objects(n) {
			member(name, object)
			if w.failed {
				break
			}
		}
	default:
		w.write("{")
		pairs := slices.Collect(slices.Chunk(n.Content, 2))
		slices.SortFunc(pairs, func(a, b []*yaml.Node) int { return strings.Compare(a[0].Value, b[0].Value) })
		for _, pair := range pairs {
			member(pair[0].Value, pair[1])
		}
	}
	if count > 0 {
		w.newline(depth)
	}
	w.write(brackets[1:])
}

func (w *jsonWriter) newline(depth int) {
	w.write("\n")
	for range depth {
		w.write("  ")
	}
}

// text writes a string. Like Dump, it escapes the braces that would start a template action.
func (w *jsonWriter) text(s string) {
	if textStyle(s) == 0 && !strings.ContainsAny(s, `"\<>&{`) {
		w.write(`"`)
		w.write(s)
		w.write(`"`)
		return
	}
	quoted, _ := json.Marshal(s) // never fails for a string
	w.write(string(tree.EscapeTemplate(quoted)))
}
