// Package appproto lists the application protocols that weir recognizes, and what follows from each.
package appproto

import (
	"slices"
	"time"
)

// Protocol describes an application protocol. It must not be modified.
type Protocol struct {
	Network      string   // tcp or udp
	Checks       []string // types of health checks that identify it
	Ports        []uint16 // ports that identify it
	RelatedPorts []uint16 // ports of poolers and variants, which do not identify it
	Names        []string // parts of names that suggest it; only warnings and the default strategy may rely on them

	Database     bool   // a waiting client that closes its side of the connection has left
	DefaultCheck string // replaces an implied check that only connects
	WithoutLogin string // the harm of a check that only connects
	NeedsLogin   bool   // sending other data does not avoid that harm

	Responses       int                        // default number of responses that end a flow
	ResponseTimeout time.Duration              // default time after which a server counts as silent
	IsRequest       func(datagram []byte) bool // selects the flows to which ResponseTimeout applies
}

// The protocols that other packages treat specially.
var (
	Unknown = &Protocol{}
	MySQL   = &Protocol{
		Network: "tcp", Checks: []string{"mysql"}, Ports: []uint16{3306}, RelatedPorts: []uint16{33060},
		Names: []string{"mysql", "mariadb", "galera"}, Database: true, DefaultCheck: "mysql", NeedsLogin: true,
		WithoutLogin: "MySQL and MariaDB block weir's address after max_connect_errors connections without a login",
	}
	Postgres = &Protocol{
		Network: "tcp", Checks: []string{"postgres", "patroni"}, Ports: []uint16{5432}, RelatedPorts: []uint16{6432},
		Names: []string{"postgres"}, Database: true, DefaultCheck: "postgres",
		WithoutLogin: "PostgreSQL writes a line to its log for every connection without a login",
	}
	MongoDB = &Protocol{Network: "tcp", Checks: []string{"mongodb"}, Ports: []uint16{27017}, Database: true}
	// Resolvers use a new source port for each query, and would soon reach the limit of flows if these stayed open.
	DNS = &Protocol{Network: "udp", Checks: []string{"dns"}, Ports: []uint16{53}, Responses: 1}
)

// All lists the protocols in their order of precedence.
var All = []*Protocol{
	MySQL,
	Postgres,
	{Network: "tcp", Checks: []string{"redis"}, Ports: []uint16{6379}, Database: true},
	MongoDB,
	DNS,
	{Network: "udp", Ports: []uint16{123}, ResponseTimeout: 2 * time.Second, IsRequest: isNTPRequest},
	// RADIUS servers delay rejections by a second.
	{Network: "udp", Ports: []uint16{1645, 1646, 1812, 1813}, ResponseTimeout: 2 * time.Second, IsRequest: isRADIUSRequest},
}

// The parts of warnings about services that spread the connections of one client over several servers.
const (
	MySQLCancels = "MySQL clients cancel a query on a new connection, by a number that is not unique: " +
		"on another server, it can end a query of another client"
	PostgresCancels = "PostgreSQL clients cancel a query on a new connection, which the kernel at entryPoints.%s " +
		"may send to another server"
	MongoDBCursors = "MongoDB clients continue a cursor on any of their connections, but only one server knows it"
	UseHash        = "write strategy: hrw, which always uses the same server for a client address"
)

// Recognize returns the protocol of a service, or Unknown. The type of its health check, which may be empty, takes
// precedence over the ports of its servers. One TCP port is enough. UDP ports must all agree, because a wrong guess
// would end flows early.
func Recognize(network, check string, ports []uint16) *Protocol {
	for _, p := range All {
		if p.Network == network && slices.Contains(p.Checks, check) {
			return p
		}
	}
	for _, p := range All {
		if p.Network != network || !slices.ContainsFunc(ports, p.HasPort) {
			continue
		}
		if network == "tcp" || !slices.ContainsFunc(ports, func(port uint16) bool { return !p.HasPort(port) }) {
			return p
		}
	}
	return Unknown
}

// HasPort reports whether a port identifies the protocol.
func (p *Protocol) HasPort(port uint16) bool { return slices.Contains(p.Ports, port) }

// OnPort returns the protocol that has a port among its own or its related ports, or Unknown. It does not allocate.
func OnPort(network string, port uint16) *Protocol {
	for _, p := range All {
		if (p.HasPort(port) || slices.Contains(p.RelatedPorts, port)) && p.Network == network {
			return p
		}
	}
	return Unknown
}
