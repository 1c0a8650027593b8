package config

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"io"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/config/internal/tree"
)

// Dump returns the effective configuration as YAML, with defaults, environment
// variables and flags applied. Zero values are omitted unless the default differs.
// Loading the dump results in an equal Config.
func (c *Config) Dump() ([]byte, error) { return encode(c.tree(dumper{})) }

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

// dumper converts values to YAML.
type dumper struct {
	hides bool // secrets
}

// tree returns the configuration as YAML, without keys that do not apply to UDP
// entrypoints.
func (c *Config) tree(d dumper) *yaml.Node {
	root := d.yamlOf(reflect.ValueOf(c).Elem())
	for name, e := range c.EntryPoints {
		if e.Listen().Network == "udp" {
			for key := range tcpKeys {
				without(root, append([]string{"entryPoints", name}, strings.Split(key, ".")...))
			}
		}
	}
	for name, s := range c.TCP.Services {
		if l := s.LoadBalancer; l != nil && !isProvided(name) && l.hasRole() && l.HoldFor == 0 {
			l := inside(root, "tcp", "services", name, "loadBalancer")
			l.Content = append(l.Content, yamlText("holdFor"), yamlText("0s")) // not the default
		}
	}
	if c.likeTraefik() {
		c.writeOtherDefaults(root)
	}
	return root
}

// writeOtherDefaults adds false where Traefik's default is true.
func (c *Config) writeOtherDefaults(root *yaml.Node) {
	write := func(key string, keys ...string) {
		section := inside(root, keys...)
		section.Content = append(section.Content, yamlText(key), &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: "false"})
	}
	if !c.AllowsRemoval() {
		if c.Rollout == (Rollout{}) { // which is left out
			root.Content = append(root.Content, yamlText("rollout"), &yaml.Node{Kind: yaml.MappingNode})
		}
		write("allowRemoval", "rollout")
	}
	for name, s := range c.http().Services {
		switch at := []string{"http", "services", name}; {
		case isProvided(name):
		case s.LoadBalancer != nil && !s.LoadBalancer.PassiveHealthCheck.EjectLast:
			write("ejectLast", append(at, "loadBalancer", "passiveHealthCheck")...)
		case s.Weighted != nil && !s.Weighted.KeepShares:
			write("keepShares", append(at, "weighted")...)
		}
	}
}

// inside returns the value at a path of keys, which exists.
func inside(n *yaml.Node, keys ...string) *yaml.Node {
	for _, key := range keys {
		i := slices.IndexFunc(n.Content, func(k *yaml.Node) bool { return k.Value == key })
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

// yamlOf returns v as a YAML node.
func (d dumper) yamlOf(v reflect.Value) *yaml.Node {
	switch {
	case v.Type() == durationType:
		return yamlText(v.Interface().(Duration).String())
	case v.Type() == prefixType:
		return yamlText(v.Interface().(netip.Prefix).String())
	case v.Type() == rawType:
		return yamlRaw(v.String())
	case v.Type() == shareType:
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!float", Value: v.Interface().(Share).String()}
	case v.Type() == statusType:
		return yamlText(v.Interface().(StatusRange).String())
	}
	switch v.Kind() {
	case reflect.Pointer:
		return d.yamlOf(v.Elem())
	case reflect.Struct:
		return d.yamlStruct(v)
	case reflect.Map:
		n := &yaml.Node{Kind: yaml.MappingNode}
		names := v.MapKeys()
		slices.SortFunc(names, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
		for _, key := range names {
			name := key.String()
			if isNamed(v.Type()) && isProvided(name) {
				continue // not in a file
			}
			n.Content = append(n.Content, yamlText(name), d.yamlOf(v.MapIndex(key)))
		}
		return n
	case reflect.Slice:
		n := &yaml.Node{Kind: yaml.SequenceNode}
		for i := range v.Len() {
			n.Content = append(n.Content, d.yamlOf(v.Index(i)))
		}
		return n
	case reflect.Bool:
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: strconv.FormatBool(v.Bool())}
	case reflect.Int:
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!int", Value: strconv.FormatInt(v.Int(), 10)}
	}
	return yamlText(v.String())
}

// yamlRaw converts JSON to YAML, of which it is a subset.
func yamlRaw(text string) *yaml.Node {
	var n yaml.Node
	if err := yaml.Unmarshal([]byte(text), &n); err != nil || len(n.Content) != 1 {
		return yamlText(text) // cannot happen: encoding/json wrote it
	}
	return n.Content[0]
}

// yamlText quotes anything but a line of printable ASCII. YAML's block styles would
// make trailing spaces and invisible characters hard to see.
func yamlText(s string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s}
	if strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' }) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

func (d dumper) yamlStruct(v reflect.Value) *yaml.Node {
	if scalar, object, ok := arms(v.Type()); ok {
		if arm := v.Field(object.index); !arm.IsNil() {
			return d.yamlOf(arm)
		}
		return d.yamlOf(v.Field(scalar.index))
	}
	n := &yaml.Node{Kind: yaml.MappingNode}
	defaults := defaulted(v.Type())
	for _, f := range keysOf(v.Type()) {
		value := v.Field(f.index)
		if isEmpty(value) && isEmpty(defaults.Field(f.index)) {
			continue
		}
		inner := d.yamlOf(value)
		if d.hides {
			f.secret.hide(inner)
		}
		n.Content = append(n.Content, yamlText(f.key), inner)
	}
	return n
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

// Sum returns a checksum of the effective configuration, which is equal if Dump is equal. It hashes the tree, because
// writing the text for ten thousand services takes seconds and a gigabyte.
func (c *Config) Sum() (sum [sha256.Size]byte) {
	h := sha256.New()
	addNode(h, c.tree(dumper{}))
	h.Sum(sum[:0])
	return sum
}

// addNode hashes a node. The lengths make the encoding unambiguous.
func addNode(h hash.Hash, n *yaml.Node) {
	var b [1 + 3*binary.MaxVarintLen64]byte
	head := append(b[:0], byte(n.Kind))
	head = binary.AppendUvarint(head, uint64(len(n.Tag)))
	head = binary.AppendUvarint(head, uint64(len(n.Value)))
	head = binary.AppendUvarint(head, uint64(len(n.Content)))
	_, _ = h.Write(head) // never fails
	_, _ = io.WriteString(h, n.Tag)
	_, _ = io.WriteString(h, n.Value)
	for _, inner := range n.Content {
		addNode(h, inner)
	}
}
