package plan

import (
	"bytes"
	"maps"
	"slices"
	"strings"
)

// Protocol is the section of the configuration that defines a service.
type Protocol string

// The protocols.
const (
	TCP  Protocol = "tcp"
	UDP  Protocol = "udp"
	HTTP Protocol = "http"
)

// ServiceKey identifies a service. Services of different protocols may have the same name.
type ServiceKey struct {
	Protocol Protocol
	Name     string // as configured, including the provider: shop@docker
}

// MiddlewareKey identifies a TCP or UDP middleware in the same way.
type MiddlewareKey = ServiceKey

// Key returns the key of the protocol's service or middleware with the given name.
func (p Protocol) Key(name string) ServiceKey { return ServiceKey{p, name} }

// String returns the text form, such as shop@http. A TCP service has a suffix only if its name would be ambiguous:
// shop@http@tcp comes from the http provider. The text names pools, is stored, and is sent to other nodes and
// processes, so it must not change.
func (k ServiceKey) String() string {
	if !k.hasSuffix() {
		return k.Name
	}
	return k.Name + "@" + string(k.Protocol)
}

func (k ServiceKey) hasSuffix() bool { return k.Protocol != TCP || ParseServiceKey(k.Name) != k }

// appendText appends what String returns.
func (k ServiceKey) appendText(b []byte) []byte {
	b = append(b, k.Name...)
	if k.hasSuffix() {
		b = append(append(b, '@'), k.Protocol...)
	}
	return b
}

// ParseServiceKey is the inverse of String. Use it only for external input: pools and backends have their keys.
func ParseServiceKey(text string) ServiceKey {
	if i := strings.LastIndexByte(text, '@'); i >= 0 {
		if p := Protocol(text[i+1:]); p == TCP || p == UDP || p == HTTP {
			return p.Key(text[:i])
		}
	}
	return TCP.Key(text)
}

// MarshalText implements encoding.TextMarshaler.
func (k ServiceKey) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *ServiceKey) UnmarshalText(text []byte) error {
	*k = ParseServiceKey(string(text))
	return nil
}

// Matches reports whether a command refers to the service. An empty protocol matches any protocol.
func (k ServiceKey) Matches(name, protocol string) bool {
	return k.Name == name && (protocol == "" || k.Protocol == Protocol(protocol))
}

// Compare orders keys by their text form.
func (k ServiceKey) Compare(other ServiceKey) int {
	n := min(len(k.Name), len(other.Name))
	if c := strings.Compare(k.Name[:n], other.Name[:n]); c != 0 {
		return c
	}
	var a, b [64]byte
	return bytes.Compare(k.appendText(a[:0]), other.appendText(b[:0]))
}

// SortedKeys returns the keys of a map in the order of Compare.
func SortedKeys[V any](m map[ServiceKey]V) []ServiceKey {
	return slices.SortedFunc(maps.Keys(m), ServiceKey.Compare)
}
