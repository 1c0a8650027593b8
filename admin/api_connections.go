package admin

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Connection is an open client connection, UDP flow or HTTP request.
type Connection struct {
	ID         string    `json:"id"`
	Kind       string    `json:"kind"`     // one of connectionKinds
	Protocol   string    `json:"protocol"` // tcp, udp or http
	Client     string    `json:"client"`   // address and port
	Entrypoint string    `json:"entrypoint"`
	Service    string    `json:"service,omitempty"`    // empty = not routed yet
	Backend    string    `json:"backend,omitempty"`    // empty = none yet
	ServerName string    `json:"serverName,omitempty"` // SNI; untrusted text
	State      string    `json:"state"`                // such as relaying, queued or connecting
	Started    time.Time `json:"started"`
	Seconds    float64   `json:"seconds"` // since Started
	BytesIn    int64     `json:"bytesIn"`
	BytesOut   int64     `json:"bytesOut"`
	Method     string    `json:"method,omitempty"` // requests only; Method, Host and Path are untrusted text
	Host       string    `json:"host,omitempty"`
	Path       string    `json:"path,omitempty"` // a query is shown as ?(hidden)

	SourcePort int    `json:"sourcePort,omitempty"` // the port that the backend sees
	Node       string `json:"node,omitempty"`       // only in a ConnectionReport

	BackendName string `json:"backendName,omitempty"`

	// IdleSeconds is the time since data last moved. It is nil for requests, HTTP/3, and what the kernel forwards.
	IdleSeconds *float64 `json:"idleSeconds,omitempty"`
}

// connectionKinds lists the values of Connection.Kind. An HTTP connection and its requests are listed separately.
var connectionKinds = []string{"connection", "flow", "request"}

// ConnectionFilter selects connections and flows. Empty fields select all.
type ConnectionFilter struct {
	IDs        []string `json:"ids,omitempty"`
	Kind       string   `json:"kind,omitempty"`
	Client     string   `json:"client,omitempty"` // address or network, such as 10.0.0.0/8
	Service    string   `json:"service,omitempty"`
	Protocol   string   `json:"protocol,omitempty"`
	Backend    string   `json:"backend,omitempty"` // address
	Entrypoint string   `json:"entrypoint,omitempty"`
	MinAge     float64  `json:"minAge,omitempty"` // seconds since the start
	SourcePort int      `json:"sourcePort,omitempty"`
}

// CloseConnections is the body of a request to close connections. It must have a condition, or All.
type CloseConnections struct {
	ConnectionFilter
	All bool   `json:"all,omitempty"`
	By  string `json:"by,omitempty"` // name of the operator, up to 64 bytes

	AllNodes bool `json:"allNodes,omitempty"` // closes the matches on all nodes of the cluster
}

// ConnectionQuery requests a ConnectionReport.
type ConnectionQuery struct {
	ConnectionFilter
	ByAge    bool // lists the oldest first, instead of those with the most bytes
	Limit    int
	AllNodes bool // also lists the connections of the other nodes, instead of only counting them
}

// ConnectionReport has the first matching connections, and their number on each node.
type ConnectionReport struct {
	Connections []Connection      `json:"connections"`
	Nodes       []NodeConnections `json:"nodes"`
}

// NodeConnections is the number of matching connections in all processes of a node.
type NodeConnections struct {
	Node  string `json:"node"`
	Self  bool   `json:"self,omitempty"` // the node that was asked
	Count int    `json:"count"`
	Error string `json:"error,omitempty"` // why Count may be too low

	// Uncounted is set by ActiveByNode if Count omits TCP connections with direct server return.
	Uncounted bool `json:"uncounted,omitempty"`
}

// ClosedConnections is the response to CloseConnections.
type ClosedConnections struct {
	Closed int `json:"closed"`
}

// maxAge is the greatest MinAge, about 30 years.
const maxAge = 1e9

func (f *ConnectionFilter) check() error {
	switch {
	case f.Protocol != "" && !slices.Contains(protocols, f.Protocol):
		return errors.New(unknownProtocol(f.Protocol))
	case f.Kind != "" && !slices.Contains(connectionKinds, f.Kind):
		return fmt.Errorf("kind %q is none of %s", f.Kind, strings.Join(connectionKinds, ", "))
	case f.SourcePort < 0 || f.SourcePort > math.MaxUint16:
		return fmt.Errorf("source port %d is not from 1 to %d", f.SourcePort, math.MaxUint16)
	case !(f.MinAge >= 0 && f.MinAge <= maxAge):
		return fmt.Errorf("age %v is not a number of seconds from 0 to %.0f", f.MinAge, maxAge)
	}
	_, err := f.ClientNetwork()
	return err
}

// ClientNetwork returns Client as a network; it is invalid if Client is empty.
func (f *ConnectionFilter) ClientNetwork() (netip.Prefix, error) {
	if f.Client == "" {
		return netip.Prefix{}, nil
	}
	if addr, err := netip.ParseAddr(f.Client); err == nil {
		addr = addr.Unmap()
		return netip.PrefixFrom(addr, addr.BitLen()), nil
	}
	network, err := netip.ParsePrefix(f.Client)
	if err != nil {
		return network, fmt.Errorf("client %q is neither an address nor a network such as 10.0.0.0/8", f.Client)
	}
	return network.Masked(), nil
}

// String describes the filter, such as "client 10.0.0.0/8, open for 1h0m0s".
func (f *ConnectionFilter) String() string {
	var parts []string
	for _, p := range [...]struct{ name, value string }{
		{"ids", strings.Join(f.IDs, " ")}, {"kind", f.Kind}, {"client", f.Client}, {"service", f.Service}, {"protocol", f.Protocol},
		{"backend", f.Backend}, {"entrypoint", f.Entrypoint},
	} {
		if p.value != "" {
			parts = append(parts, p.name+" "+p.value)
		}
	}
	if f.SourcePort > 0 {
		parts = append(parts, fmt.Sprint("source port ", f.SourcePort))
	}
	if f.MinAge > 0 {
		parts = append(parts, "open for "+duration(f.MinAge))
	}
	if len(parts) == 0 {
		return "all"
	}
	return strings.Join(parts, ", ")
}

// IsEmpty reports whether the filter selects everything.
func (f *ConnectionFilter) IsEmpty() bool {
	return len(f.IDs) == 0 && f.Kind == "" && f.Client == "" && f.Service == "" && f.Protocol == "" && f.Backend == "" && f.Entrypoint == "" && f.MinAge == 0 &&
		f.SourcePort == 0
}
