// Package connlist describes open connections, flows and requests, filters them, and keeps the top N in a sort order.
package connlist

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Kind is what is listed.
type Kind byte

// The kinds. The value is the first letter of the ID.
const (
	Connection Kind = 't' // TCP, HTTP included
	Flow       Kind = 'u' // UDP
	Request    Kind = 'h' // HTTP
)

var kindNames = map[Kind]string{Connection: "connection", Flow: "flow", Request: "request"}

// String returns the name that the admin API uses.
func (k Kind) String() string { return kindNames[k] }

// ParseKind returns the named kind, or zero.
func ParseKind(name string) Kind {
	for kind, text := range kindNames {
		if text == name {
			return kind
		}
	}
	return 0
}

// ID identifies an open connection, flow or request. IDs are not reused.
type ID struct {
	Kind Kind
	Loop int
	Key  uint64 // unique within the loop
}

// String returns the form that ParseID reads, such as t0-3q2k9x.
func (id ID) String() string {
	return string(rune(id.Kind)) + strconv.Itoa(id.Loop) + "-" + strconv.FormatUint(id.Key, 36)
}

// ParseID parses the result of ID.String.
func ParseID(text string) (ID, error) {
	loop, key, _ := strings.Cut(text, "-")
	if len(loop) > 1 && kindNames[Kind(loop[0])] != "" {
		n, err := strconv.Atoi(loop[1:])
		k, keyErr := strconv.ParseUint(key, 36, 64)
		if id := (ID{Kind(loop[0]), n, k}); err == nil && keyErr == nil && id.String() == text {
			return id, nil
		}
	}
	return ID{}, fmt.Errorf("%q is not the id of a connection", text)
}

// Conn is an open connection, flow or request. Strings from the client may contain any bytes.
type Conn struct {
	ID         ID
	Protocol   string // tcp, udp or http
	Client     netip.AddrPort
	Backend    netip.AddrPort // invalid if none
	Entrypoint string
	Service    string
	Pool       string // the service that has the backend, which may be a child of Service; may be empty
	SourcePort uint16 // the port that the backend sees; zero if unknown
	ServerName string // SNI
	Phase      string
	Start      time.Time
	In, Out    int64
	LastActive time.Time // when data last moved in either direction; zero if unknown

	Method, Host, Path string // of a request
}

// Filter selects connections, flows and requests. A zero field selects all.
type Filter struct {
	IDs        []ID
	Kind       Kind
	Client     netip.Prefix
	Service    string
	Protocol   string // as in Conn
	Backend    netip.AddrPort
	Entrypoint string
	SourcePort uint16
	NoFlows    bool      // excludes UDP flows
	Before     time.Time // selects only what started before this time
}

// Matches reports whether c is selected.
func (f *Filter) Matches(c *Conn) bool {
	switch {
	case f.Kind != 0 && f.Kind != c.ID.Kind,
		f.Client.IsValid() && !f.Client.Contains(c.Client.Addr()),
		f.Service != "" && f.Service != c.Service && f.Service != c.Pool,
		f.SourcePort != 0 && f.SourcePort != c.SourcePort,
		f.NoFlows && c.ID.Kind == Flow,
		f.Protocol != "" && f.Protocol != c.Protocol,
		f.Backend.IsValid() && f.Backend != c.Backend,
		f.Entrypoint != "" && f.Entrypoint != c.Entrypoint,
		!f.Before.IsZero() && !c.Start.Before(f.Before),
		f.IDs != nil && !slices.Contains(f.IDs, c.ID):
		return false
	}
	return true
}

// Order is how a list is sorted.
type Order uint8

// The orders.
const (
	MostBytes Order = iota
	Oldest
)

// Compare returns a negative number if a comes first.
func (o Order) Compare(a, b Conn) int {
	oldest := cmp.Or(a.Start.Compare(b.Start), cmp.Compare(a.ID.Key, b.ID.Key))
	if o == MostBytes {
		return cmp.Or(cmp.Compare(b.In+b.Out, a.In+a.Out), oldest)
	}
	return oldest
}
