package main

import (
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/bench/load"
)

// shape is the name of a configuration. Every balancer has a template for it, or a reason why not.
type shape string

const (
	shapeTCP        shape = "tcp"        // one entrypoint with one backend
	shapeSNI        shape = "sni"        // TLS passthrough to one of two backends by server name
	shapeUDP        shape = "udp"        // a flow ends by a timeout
	shapeUDPDNS     shape = "udp-dns"    // DNS
	shapeSyslog     shape = "syslog"     // UDP without responses
	shapeHTTP       shape = "http"       // HTTP with one router and one backend
	shapeRoute      shape = "route"      // HTTP with a router for each path of each host
	shapeHTTPS      shape = "https"      // HTTP/1.1 over TLS
	shapeProduction shape = "production" // HTTPS with a JSON access log, metrics and five middlewares
	shapeHTTP2      shape = "http2"      // HTTP/2 over TLS
	shapeHTTP3      shape = "http3"
)

// secure reports whether the balancer terminates TLS.
func (s shape) secure() bool {
	return s == shapeHTTPS || s == shapeProduction || s == shapeHTTP2 || s == shapeHTTP3
}

// unit is the unit of a cost.
type unit string

const (
	perExchange unit = "µs"    // CPU time
	perGigabyte unit = "ms/GB" // CPU time
	perIdle     unit = "KiB"   // growth of the resident memory
)

// scenario is a kind of load to measure. It is plain data for the load tools and the templates of the balancers.
type scenario struct {
	name, title string
	shape       shape
	application application   // nil means the tools of package load
	defaults    *defaultsSpec // see measureDefaults
	forwarding  string        // weir's setting, if the kernel carries the traffic; see measureSession
	exchange    load.Exchange
	connections int
	streams     int // concurrent requests per connection, for HTTP/2 and HTTP/3
	targets     load.Targets
	flows       *load.FlowSpec // for UDP, without addresses and times
	rate        float64        // exchanges per second; 0 means a closed loop
	idle        bool           // the connections stay idle, and memory is measured
	mlkem       bool           // the key exchange is X25519MLKEM768 instead of X25519
	rsa         bool           // the certificate has an RSA key instead of P-256
	target      float64        // the highest ratio to the cheapest rival that weir aims for; 0 means none
}

func (s scenario) unit() unit {
	switch {
	case s.idle:
		return perIdle
	case s.exchange.Answer >= megabyte:
		return perGigabyte
	}
	return perExchange
}

// network returns the protocol between client and balancer.
func (s scenario) network() string {
	if s.called("udp") || s.shape == shapeUDPDNS {
		return "udp"
	}
	return "tcp"
}

// schedule returns the number of rounds and the length of a turn, given the usual ones.
func (s scenario) schedule(rounds int, turn time.Duration) (int, time.Duration) {
	switch {
	case s.rate >= 20_000 && s.shape == shapeTCP: // the rivals are close, and queues make p99 vary
		return 5 * rounds, 2 * turn
	case s.rate > 0: // percentiles need many requests
		return 2 * rounds, 2 * turn
	case s.application != nil: // a turn includes the logins
		return rounds, 2 * turn
	case s.unit() == perGigabyte, s.shape == shapeHTTP2: // windows must grow, and h2load's turns include its handshakes
		return (rounds + 1) / 2, 2 * turn
	}
	return rounds, turn
}

func (s scenario) newOutcome() *outcome {
	return &outcome{Name: s.name, Title: s.title, Unit: s.unit(), Offered: s.rate, Target: s.target}
}

// called reports whether name is the scenario's name or its first word.
func (s scenario) called(name string) bool {
	family, _, _ := strings.Cut(s.name, "-")
	return s.name == name || family == name
}

const (
	askSize    = 64
	answerSize = 128
	kilobyte   = 1024
	megabyte   = 1_000_000
	gigabyte   = 1e9

	idleConnections = 8000 // each needs up to two descriptors of the balancer
)

// sniNames are the server names of the two backends in shapeSNI.
var sniNames = [2]string{"one.bench.test", "two.bench.test"}

func scenarios() []scenario {
	return slices.Concat(tcpScenarios(), udpScenarios(), httpScenarios(), tlsScenarios(), streamScenarios(), defaultsScenarios())
}

func tcpScenarios() []scenario {
	ping := load.Exchange{Request: askSize, Answer: answerSize}
	bulk := load.Exchange{Request: askSize, Answer: 10 * megabyte}
	return []scenario{
		{name: "tcp-postgres", title: "PostgreSQL query", shape: shapeTCP, application: postgresApp{}, connections: 16},
		{name: readmeScenario, title: "PostgreSQL session, README's tier", shape: shapeTCP, forwarding: "offload", target: 0.15},
		{name: "tcp-redis", title: "Redis request", shape: shapeTCP, application: redisApp{}, connections: 50},
		{name: "tcp-offload", title: "Redis session, offloaded", shape: shapeTCP, forwarding: "offload", target: 0.2},
		{name: "tcp-kernel", title: "Redis session, kernel forwarding", shape: shapeTCP, forwarding: "kernel", target: 0.2},
		{name: "tcp-keepalive", title: "TCP round trip", shape: shapeTCP, exchange: ping, connections: 64},
		{name: "tcp-5000", title: "TCP round trip at 5,000/s", shape: shapeTCP, exchange: ping, connections: 64, rate: 5000},
		{name: "tcp-20000", title: "TCP round trip at 20,000/s", shape: shapeTCP, exchange: ping, connections: 64, rate: 20_000},
		{name: "tcp-connect", title: "Short TCP connection", shape: shapeTCP, exchange: closing(ping), connections: 64, target: 0.9},
		{name: "tcp-sni", title: "Short TCP connection routed by SNI", shape: shapeSNI, exchange: closing(ping), connections: 64},
		{name: "tcp-download", title: "TCP bulk transfer", shape: shapeTCP, exchange: bulk, connections: 8, target: 0.95},
		{name: "tcp-idle", title: "Idle TCP connection", shape: shapeTCP, exchange: ping, connections: idleConnections, idle: true},
	}
}

func udpScenarios() []scenario {
	small := load.Datagrams{Size: askSize}
	return []scenario{
		{
			name: "udp-roundtrip", title: "UDP round trip", shape: shapeUDP, connections: 32,
			flows: &load.FlowSpec{InFlight: 4, Datagrams: small},
		},
		{name: "udp-dns", title: "DNS query, 16 clients", shape: shapeUDPDNS, application: dnsApp{}, connections: 16},
		{name: "udp-dns-256", title: "DNS query, 256 clients", shape: shapeUDPDNS, application: dnsApp{}, connections: 256},
		{name: "udp-syslog", title: "Syslog message", shape: shapeSyslog, application: syslogApp{}, connections: 64},
		{
			name: "udp-idle", title: "Idle UDP flow", shape: shapeUDP, connections: idleConnections, idle: true,
			flows: &load.FlowSpec{InFlight: 1, Sockets: 32, Datagrams: small},
		},
	}
}

func httpScenarios() []scenario {
	get := load.Exchange{Answer: answerSize, HTTP: true}
	bulk := load.Exchange{Answer: 10 * megabyte, HTTP: true}
	return []scenario{
		{name: "http-keepalive", title: "HTTP request", shape: shapeHTTP, exchange: get, connections: 64, target: 0.75},
		{name: "http-20000", title: "HTTP request at 20,000/s", shape: shapeHTTP, exchange: get, connections: 64, rate: 20_000},
		{
			name: "http-routers", title: "HTTP request with 1,000 routers", shape: shapeRoute, exchange: get, connections: 64,
			targets: load.Targets{Hosts: 100, Paths: 10},
		},
		{name: "http-connect", title: "Short HTTP connection", shape: shapeHTTP, exchange: closing(get), connections: 64, target: 0.9},
		{name: "http-download", title: "HTTP bulk transfer", shape: shapeHTTP, exchange: bulk, connections: 8},
		{name: "http-idle", title: "Idle HTTP connection", shape: shapeHTTP, exchange: get, connections: idleConnections, idle: true},
	}
}

// tlsScenarios have few handshakes in flight, because those that span the ends of a turn make its cost inexact.
func tlsScenarios() []scenario {
	get := load.Exchange{Answer: answerSize, HTTP: true}
	once := closing(get)
	return []scenario{
		{name: "https-keepalive", title: "HTTPS request", shape: shapeHTTPS, exchange: get, connections: 64},
		{name: "https-production", title: "HTTPS request with production profile", shape: shapeProduction, exchange: get, connections: 64},
		{name: "https-handshake", title: "TLS handshake with X25519", shape: shapeHTTPS, exchange: once, connections: 8},
		{name: "https-mlkem", title: "TLS handshake with X25519MLKEM768", shape: shapeHTTPS, exchange: once, connections: 8, mlkem: true, target: 0.85},
		{name: "https-rsa", title: "TLS handshake with RSA 2048", shape: shapeHTTPS, exchange: once, connections: 8, rsa: true},
	}
}

// streamScenarios use HTTP/2 and HTTP/3 on the client side. The backend gets HTTP/1.1.
func streamScenarios() []scenario {
	get := load.Exchange{Answer: kilobyte, HTTP: true}
	bulk := load.Exchange{Answer: megabyte, HTTP: true}
	return []scenario{
		{name: "http2-streams", title: "HTTP/2 request", shape: shapeHTTP2, exchange: get, connections: 4, streams: 25},
		{name: "http2-download", title: "HTTP/2 bulk transfer", shape: shapeHTTP2, exchange: bulk, connections: 2, streams: 4},
		{name: "http3-streams", title: "HTTP/3 request", shape: shapeHTTP3, exchange: get, connections: 10, streams: 10, target: 1.25},
		{name: "http3-handshake", title: "HTTP/3 handshake", shape: shapeHTTP3, exchange: closing(get), connections: 8, streams: 1},
		{name: "http3-download", title: "HTTP/3 bulk transfer", shape: shapeHTTP3, exchange: bulk, connections: 2, streams: 1},
		{name: "http3-idle", title: "Idle HTTP/3 connection", shape: shapeHTTP3, exchange: get, connections: 1000, streams: 1, idle: true},
	}
}

// closing returns the exchange with a connection of its own.
func closing(e load.Exchange) load.Exchange {
	e.Close = true
	return e
}

// over returns a/b, or 0 if b is 0.
func over(a, b float64) float64 {
	if b == 0 {
		return 0
	}
	return a / b
}
