package protocol

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// DefaultTimeout is the default timeout of a probe.
const DefaultTimeout = time.Second

// Params configures a Prober. Each field applies only to the kinds named with it. The zero value is valid for every kind
// except command.
type Params struct {
	// Port is used instead of the port of the backend unless it is 0. Patroni, for example, has its HTTP API on another
	// port than the database.
	Port uint16

	// ProxyProtocol is the version of the PROXY header, 1 or 2, that the backend requires; 0 = none. The header has the
	// addresses of the connection itself. Version 2 uses the LOCAL command. dns and udp send it before each datagram
	// and support only version 2.
	ProxyProtocol int

	// Source is the local address for probes of servers with its IP version. command ignores it.
	Source netip.Addr

	// TLS enables TLS for tcp, http, patroni, grpc, redis, mongodb, and dns over TCP; nil = plaintext. tls always uses it.
	// With Role.Want or a Query, postgres and mysql require TLS if this field is set; otherwise they use TLS if the
	// server has it, without verifying the certificate.
	TLS *TLS

	// StartTLS applies TLS also to postgres and mysql probes that have neither Role.Want nor a Query.
	StartTLS bool

	// ExpectWithin is the number of bytes of a response or body that tcp, tls and http search; 0 = 64 KiB.
	ExpectWithin int

	Exchange SendExpect   // tcp, tls, udp
	Steps    []SendExpect // tcp, tls, udp: several exchanges on one connection, instead of Exchange
	DNS      DNS          // dns
	HTTP     HTTP         // http, patroni; tftp: only Path
	GRPC     GRPC         // grpc
	Login    Login        // postgres, mysql; radius: Password is the shared secret
	Role     RoleCheck    // postgres, mysql, redis, mongodb; patroni: only Want
	Query    Query        // postgres, mysql
	Command  []string     // command: the program and its arguments
}

// TLS configures TLS for probes. By default certificates are not verified: the probe checks whether the server is working.
type TLS struct {
	ServerName string         // SNI and, if verified, name in the certificate; default: no SNI, and the address
	RootCAs    *x509.CertPool // non-nil: verify the certificate with these
	Verify     bool           // verify the certificate, with the system's CAs if RootCAs is nil
	NextProtos []string       // ALPN, in order of preference; ignored for http and grpc

	// InsecureSkipVerify has precedence over RootCAs and Verify. It is set if verification is disabled for the traffic
	// to the server.
	InsecureSkipVerify bool

	// SkipNameVerify makes postgres and mysql verify only the certificate's chain.
	SkipNameVerify bool

	// Certificates are the client certificates. In TLS 1.3, a server can reject them only after the client has finished
	// the handshake, so only probes that read a response detect it.
	Certificates []tls.Certificate

	// Detect makes a tcp check use plaintext for servers whose connections do not begin with TLS.
	Detect bool

	// Direct limits Detect to databases: any other server fails unless its connections begin with TLS.
	Direct bool

	// Opening is the first exchange of traffic that begins in plaintext. With Detect, it makes a server fail that
	// accepts only TLS.
	Opening *SendExpect
}

// SendExpect is the data for tcp, tls and udp probes. If it is empty, tcp and tls probes only connect, and udp probes
// send an empty datagram, as in RFC 867 and RFC 868, and accept any response.
type SendExpect struct {
	Send []byte // udp: at most 65,507 bytes

	// Expect must occur in the first 64 KiB of the response; empty = no response is read. udp: it must occur in one
	// datagram, and others are ignored; empty = any datagram.
	Expect []byte
	Regexp string // tcp and tls: must match the response too
}

// DNS is the query of a dns probe. NOERROR and NXDOMAIN are successes.
type DNS struct {
	// Name is the name to query, in ASCII, with or without the final dot; empty = the root. If a resolver must forward
	// the query, the result depends on other servers too. Authoritative servers reject names outside of their zones.
	// If Name is empty and Params.Role has Peers, a server that responds fails only if another one resolves the query.
	Name string

	RecordType string // A, AAAA, SRV, SOA and so on; empty = A
	TCP        bool   // query over TCP instead of UDP

	// Expect, if set, must equal the address, text or host name in one record of the response.
	Expect string
}

// HTTP is the request of an http probe.
type HTTP struct {
	Method  string      // default GET
	Path    string      // with the query if any; default /
	Host    string      // default: the address of the server
	Headers http.Header // additional headers
	Status  int         // expected status; 0 = any from 200 to 399
	Expect  []byte      // must occur in the body, within the first 64 KiB of the response

	MaxStatus int // if above Status, the codes between them are expected too

	// FollowRedirects follows redirects (301, 302, 303, 307, 308), at most 5, each on a new connection. Only redirects
	// to the same scheme, host and port are followed, because other servers say nothing about this one. Other
	// redirects, and responses with the expected status, are final.
	FollowRedirects bool

	HTTP2 bool // use HTTP/2 with prior knowledge if there is no TLS; with TLS the version is negotiated
	HTTP1 bool // do not offer HTTP/2 with TLS

	Version          string // HTTP/1.0 or HTTP/1.1, without ALPN; takes precedence over HTTP2
	NoDefaultHeaders bool   // send User-Agent, Accept and Host only if they are set
}

// GRPC is the call of a grpc probe: Check of grpc.health.v1.Health. Only SERVING is a success.
type GRPC struct {
	Service string // at most 1 KiB; empty = the server as a whole
	Host    string // :authority, and default server name for TLS; default: the address of the server
}

// Login has the login data for database probes. Without RoleCheck.Want or a Query the password is not used: a rejected
// login shows that the server is working, too.
type Login struct {
	User     string // default: weir; redis: default. If an account without password and privileges exists, the database logs nothing
	Password string
	Database string // postgres; default: the user name, and with RoleCheck.Want: postgres
	Strict   bool   // a full server fails the probe, as does a rejected login; for mysql, only that of a given User

	// FallbackDatabase is used at a PostgreSQL server that rejects the login to Database. It needs RoleCheck.Want or a
	// Query.
	FallbackDatabase string

	// Certificate is presented to a PostgreSQL server if the connection uses TLS, with or without Params.TLS.
	Certificate *tls.Certificate
}

// kinds has the constructor for each kind of prober.
var kinds = map[string]func(target, Params) (Prober, error){
	"tcp":      newTCP,
	"tls":      newTLS,
	"udp":      newUDP,
	"dns":      newDNS,
	"http":     newHTTP,
	"grpc":     newGRPC,
	"postgres": newPostgres,
	"mysql":    newMySQL,
	"redis":    newRedis,
	"mongodb":  newMongoDB,
	"patroni":  newPatroni,
	"tftp":     newTFTP,
	"ping":     newPing,
	"radius":   newRADIUS,
	"ntp":      newNTP,
	"stun":     newSTUN,
	"sip":      newSIP,
	"command":  newCommand,
}

// New returns a prober of one of the kinds.
func New(kind string, p Params) (Prober, error) {
	build, ok := kinds[kind]
	if !ok {
		return nil, fmt.Errorf("health check type %q is not one of %s", kind, strings.Join(Kinds(), ", "))
	}
	t, err := newTarget(p)
	if err != nil {
		return nil, err
	}
	prober, err := build(t, p)
	if err != nil {
		return nil, fmt.Errorf("%s health check: %w", kind, err)
	}
	return prober, nil
}

// Kinds returns the supported kinds, sorted.
func Kinds() []string { return slices.Sorted(maps.Keys(kinds)) }
