package admin

import "time"

// TraefikMetrics has what the metrics with Traefik's names need in addition to the rest of a State. The names of
// routers and services end in their provider, as in app@file. Objects without requests are omitted.
type TraefikMetrics struct {
	Entrypoints, Routers, Services []TraefikSeries

	Servers      []TraefikServer // only those with a health check
	Certificates []TraefikCertificate
	ReloadedAt   time.Time // when a configuration was last loaded successfully
}

// TraefikSeries has the counters of an entrypoint, a router or a service.
type TraefikSeries struct {
	Name     string
	Service  string // the service of a router; empty for other objects
	Requests []TraefikRequests
	TLS      []TraefikTLSRequests
	Retries  uint64 // zero unless the object is a service
}

// TraefikRequests counts the requests with one status, method and protocol.
type TraefikRequests struct {
	Code              int
	Method, Protocol  string
	Duration          Histogram
	BytesIn, BytesOut uint64
}

// TraefikTLSRequests counts the requests with one TLS version and cipher.
type TraefikTLSRequests struct {
	Version, Cipher string
	Requests        uint64
}

// TraefikServer is the health of a server.
type TraefikServer struct {
	Service, URL string
	Up           bool
}

// TraefikCertificate is a certificate that weir presents to clients.
type TraefikCertificate struct {
	CommonName string
	Serial     string   // in decimal
	Names      []string // DNS names, sorted
	NotAfter   time.Time
}
