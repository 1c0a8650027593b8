package admin

import (
	"errors"
	"fmt"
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
}

// CloseConnections is the body of a request to close connections. It must have a condition, or All.
type CloseConnections struct {
	ConnectionFilter
	All bool   `json:"all,omitempty"`
	By  string `json:"by,omitempty"` // name of the operator, up to 64 bytes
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
	return len(f.IDs) == 0 && f.Kind == "" && f.Client == "" && f.Service == "" && f.Protocol == "" && f.Backend == "" && f.Entrypoint == "" && f.MinAge == 0
}
