package config

import (
	"bytes"
	"fmt"
	"iter"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
)

// Dump returns the effective configuration as YAML, with defaults, environment
// variables and flags applied. Zero values are omitted unless the default differs.
// Loading the dump results in an equal Config.
func (c *Config) Dump() ([]byte, error) { return encode(newDumper(c).tree()) }

func encode(root *yaml.Node) ([]byte, error) {
	var out bytes.Buffer
	enc := yaml.NewEncoder(&out)
	enc.SetIndent(2)
	if err := enc.Encode(root); err != nil {
		return nil, fmt.Errorf("dump configuration: %w", err)
	}
	if err := enc.Close(); err != nil {
		return nil, fmt.Errorf("dump configuration: %w", err)
	}
	return tree.EscapeTemplate(out.Bytes()), nil
}

// dumper converts the values of one configuration to YAML nodes.
type dumper struct {
	config *Config
	hides  bool // replace secrets
	sums   bool // the result is for a checksum, which nodes of different releases compare

	// deferred maps the empty nodes that outline leaves for routing objects to the maps of these objects.
	deferred map[*yaml.Node]reflect.Value
	nodes    []*yaml.Node // reused from one routing object to the next
	used     int          // how many of nodes are in use
}

// layout caches what the dumper needs to know about a struct type.
type layout struct {
	fields         []field
	defaults       reflect.Value
	either         bool  // the type is a name or an object
	scalar, object field // set if either is
}

func newDumper(c *Config) *dumper { return &dumper{config: c} }

// tree returns the configuration as YAML.
func (d *dumper) tree() *yaml.Node {
	c := d.config
	root := d.yamlOf(reflect.ValueOf(c).Elem())
	if c.likeTraefik() && !c.AllowsRemoval() {
		if c.Rollout == (Rollout{}) { // which is left out
			root.Content = append(root.Content, d.text("rollout"), d.node(yaml.MappingNode, "", ""))
		}
		d.writeFalse(inside(root, "rollout"), "allowRemoval")
	}
	if c.Admin.othersOperate && !d.sums {
		d.writeFalse(inside(root, "admin"), "othersReadOnly")
	}
	if !d.sums {
		d.omitImpliedExposure(root)
	}
	return root
}

// outline is like tree, but leaves out the routers, services, middlewares and transports, which objects then converts
// one at a time. The whole tree of 50,000 services would take a gigabyte.
func (d *dumper) outline() *yaml.Node {
	d.deferred = make(map[*yaml.Node]reflect.Value)
	return d.tree()
}

// isDeferred reports whether outline has left out the content of a node.
func (d *dumper) isDeferred(n *yaml.Node) bool {
	return n.Kind == yaml.MappingNode && len(n.Content) == 0 && d.deferred[n].IsValid()
}

// objects returns the objects that outline has left out of a node, in the order of their names. Each object is valid
// only until the next one.
func (d *dumper) objects(n *yaml.Node) iter.Seq2[string, *yaml.Node] {
	objects := d.deferred[n]
	names := dumpedNames(objects)
	return func(yield func(string, *yaml.Node) bool) {
		before := d.used
		for _, name := range names {
			d.used = before
			if !yield(name, d.member(objects, name)) {
				return
			}
		}
	}
}

// dumpedNames returns the sorted keys of a map, without the objects of providers, which are not in a file. m may be the
// zero Value.
func dumpedNames(m reflect.Value) []string {
	if !m.IsValid() {
		return nil
	}
	names, key := make([]string, 0, m.Len()), reflect.New(m.Type().Key()).Elem()
	for entries := m.MapRange(); entries.Next(); {
		key.SetIterKey(entries)
		if !isNamed(m.Type()) || !objectid.HasProvider(key.String()) {
			names = append(names, key.String())
		}
	}
	slices.Sort(names)
	return names
}

// member converts one value of a map, or returns nil if there is no such key. It removes the keys that do not apply to
// UDP entrypoints, and adds the zero values that differ from a conditional default.
func (d *dumper) member(m reflect.Value, name string) *yaml.Node {
	v := m.MapIndex(reflect.ValueOf(name).Convert(m.Type().Key()))
	if !v.IsValid() {
		return nil
	}
	n := d.yamlOf(v)
	if !d.sums {
		d.keepAdaptive(n, name, v.Interface())
	}
	switch o := v.Interface().(type) {
	case *EntryPoint:
		if o.Listen().Network == "udp" {
			for key := range tcpKeys {
				without(n, strings.Split(key, "."))
			}
		}
	case *TCPService:
		if l := o.LoadBalancer; l != nil && l.hasRole() && l.HoldFor == 0 {
			l := inside(n, "loadBalancer")
			l.Content = append(l.Content, d.text("holdFor"), d.text("0s"))
		}
	case *HTTPService:
		switch {
		case !d.config.likeTraefik(): // only Traefik's defaults are true
		case o.LoadBalancer != nil && !o.LoadBalancer.PassiveHealthCheck.EjectLast:
			d.writeFalse(inside(n, "loadBalancer", "passiveHealthCheck"), "ejectLast")
		case o.Weighted != nil && !o.Weighted.KeepShares:
			d.writeFalse(inside(n, "weighted"), "keepShares")
		}
	}
	return n
}

func (d *dumper) writeFalse(section *yaml.Node, key string) {
	section.Content = append(section.Content, d.text(key), d.node(yaml.ScalarNode, "!!bool", "false"))
}

// inside returns the value at a path of keys, which exists.
func inside(n *yaml.Node, keys ...string) *yaml.Node {
	for _, key := range keys {
		i := 0
		for n.Content[i].Value != key {
			i += 2
		}
		n = n.Content[i+1]
	}
	return n
}

// without removes the value at a path of keys from a mapping.
func without(n *yaml.Node, keys []string) {
	for i := 0; i+1 < len(n.Content); i += 2 {
		switch {
		case n.Content[i].Value != keys[0]:
		case len(keys) == 1:
			n.Content = slices.Delete(n.Content, i, i+2)
			return
		default:
			without(n.Content[i+1], keys[1:])
		}
	}
}

// node returns a node without content.
func (d *dumper) node(kind yaml.Kind, tag, value string) *yaml.Node {
	if d.used == len(d.nodes) {
		d.nodes = append(d.nodes, new(yaml.Node))
	}
	n := d.nodes[d.used]
	d.used++
	*n = yaml.Node{Kind: kind, Tag: tag, Value: value, Content: n.Content[:0]}
	return n
}

func (d *dumper) text(s string) *yaml.Node {
	n := d.node(yaml.ScalarNode, "!!str", s)
	n.Style = textStyle(s)
	return n
}

// yamlOf returns v as a YAML node.
func (d *dumper) yamlOf(v reflect.Value) *yaml.Node {
	switch v.Type() {
	case durationType:
		return d.text(Duration(v.Int()).String())
	case prefixType:
		return d.text(v.Interface().(netip.Prefix).String())
	case rawType:
		return yamlRaw(v.String())
	case shareType:
		return d.node(yaml.ScalarNode, "!!float", v.Interface().(Share).String())
	case statusType:
		return d.text(v.Interface().(StatusRange).String())
	}
	switch v.Kind() {
	case reflect.Pointer:
		return d.yamlOf(v.Elem())
	case reflect.Struct:
		return d.yamlStruct(v)
	case reflect.Map:
		n := d.node(yaml.MappingNode, "", "")
		for _, name := range dumpedNames(v) {
			n.Content = append(n.Content, d.text(name), d.member(v, name))
		}
		return n
	case reflect.Slice:
		n := d.node(yaml.SequenceNode, "", "")
		for i := range v.Len() {
			n.Content = append(n.Content, d.yamlOf(v.Index(i)))
		}
		return n
	case reflect.Bool:
		return d.node(yaml.ScalarNode, "!!bool", strconv.FormatBool(v.Bool()))
	case reflect.Int:
		return d.node(yaml.ScalarNode, "!!int", strconv.FormatInt(v.Int(), 10))
	}
	return d.text(v.String())
}

// yamlRaw converts JSON to YAML, of which it is a subset.
func yamlRaw(text string) *yaml.Node {
	var n yaml.Node
	if err := yaml.Unmarshal([]byte(text), &n); err != nil || len(n.Content) != 1 {
		return yamlText(text) // cannot happen: encoding/json wrote it
	}
	return n.Content[0]
}

func yamlText(s string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s, Style: textStyle(s)}
}

// textStyle quotes anything but a line of printable ASCII. YAML's block styles would make trailing spaces and invisible
// characters hard to see.
func textStyle(s string) yaml.Style {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return yaml.DoubleQuotedStyle
		}
	}
	return 0
}

// layouts maps struct types to their *layout, which is read-only.
var layouts sync.Map

func layoutOf(t reflect.Type) *layout {
	if l, ok := layouts.Load(t); ok {
		return l.(*layout)
	}
	l := &layout{fields: keysOf(t), defaults: defaulted(t)}
	l.scalar, l.object, l.either = arms(t)
	layouts.Store(t, l)
	return l
}

func (d *dumper) yamlStruct(v reflect.Value) *yaml.Node {
	l := layoutOf(v.Type())
	if l.either {
		if arm := v.Field(l.object.index); !arm.IsNil() {
			return d.yamlOf(arm)
		}
		return d.yamlOf(v.Field(l.scalar.index))
	}
	n := d.node(yaml.MappingNode, "", "")
	for i := range l.fields {
		f := &l.fields[i]
		value := v.Field(f.index)
		if isEmpty(value) && isEmpty(l.defaults.Field(f.index)) {
			continue
		}
		var inner *yaml.Node
		if d.deferred != nil && holdsObjects(v.Type(), f) {
			inner = d.node(yaml.MappingNode, "", "")
			d.deferred[inner] = value
		} else {
			inner = d.yamlOf(value)
			if d.hides {
				f.secret.hide(inner)
			}
		}
		n.Content = append(n.Content, d.text(f.key), inner)
	}
	return n
}

// holdsObjects reports whether a field is a map of routing objects, such as http.routers. Such a field has secrets
// only inside the objects.
func holdsObjects(section reflect.Type, f *field) bool {
	return f.typ.Kind() == reflect.Map && f.secret == noText &&
		(section == reflect.TypeFor[HTTP]() || section == reflect.TypeFor[TCP]() || section == reflect.TypeFor[UDP]())
}

// isEmpty reports whether a value can be omitted. A pointer to an empty object
// cannot, because it means that the object exists, nor can an empty list that
// differs from nil.
func isEmpty(v reflect.Value) bool {
	if v.Kind() == reflect.Map {
		return v.Len() == 0
	}
	return v.IsZero()
}
