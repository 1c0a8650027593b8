package downstreamconn

import (
	"crypto/tls"
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
)

// Info is what is known of a client's connection. Each stream of an HTTP/2 connection has a copy.
type Info struct {
	Settings   *Settings // of the current or last request
	Count      int       // requests so far
	TLS        *TLSInfo  // nil = plaintext
	Began      time.Time
	entrypoint *Entrypoint
	local      netip.AddrPort // that the client has connected to
}

// TLSInfo is what is known of the TLS of a client's connection.
type TLSInfo struct {
	Config     *tls.Config
	Options    string // the name that Config has
	ServerName string // SNI
	Version    uint16
	Cipher     uint16
}

// ServerName is the SNI of the client.
func (i *Info) ServerName() string {
	if i.TLS == nil {
		return ""
	}
	return i.TLS.ServerName
}

// Scheme is the scheme between the client and weir.
func (i *Info) Scheme() string {
	if i.TLS != nil {
		return "https"
	}
	return "http"
}

// ReachedMax reports whether the connection has reached its number of requests or its age.
func (i *Info) ReachedMax(now time.Time) bool {
	set := i.Settings
	return (set.KeepAliveRequests > 0 && i.Count >= set.KeepAliveRequests) ||
		i.isOlder(set.KeepAliveTime, now) || i.isOlder(set.MaxAge, now)
}

// isOlder reports whether the connection has reached its share of an age; 0 = no limit.
func (i *Info) isOlder(limit time.Duration, now time.Time) bool {
	return limit > 0 && now.Sub(i.Began) >= eventloop.SpreadAge(limit, i.Began)
}
