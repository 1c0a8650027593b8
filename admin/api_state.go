package admin

import (
	"fmt"
	"time"
)

// State is everything that the admin endpoint shows, at one time. Lists are in display order.
type State struct {
	Now         time.Time // time of the snapshot
	Version     string
	Commit      string
	GoVersion   string
	PID         int
	Started     time.Time
	NotReady    []string // reasons; empty = ready
	Forwarding  []string // firewall problems that affect kernel forwarding
	Generation  uint64   // number of the current configuration; 1 = the one at start
	ConfigHash  string   // hash of the current configuration
	Reloads     Reloads
	LogLevel    string
	Loops       []Loop
	Connections Connections
	Flows       Flows
	Conntrack   Conntrack
	Offload     Offload
	Kept        *KeptConnections // nil unless an entrypoint has keepConnections
	Memory      Memory
	Ended       map[string]uint64 // ended connections, by reason
	AccessLog   AccessLog
	Spans       Spans
	Entrypoints []Entrypoint
	Routers     []Router
	Services    []Service
	Backends    []Backend
	Sources     []Source
	Cluster     *Cluster // nil = not in a cluster
	BGP         []BGPSession

	ClusterSuspended bool `json:"-"` // Cluster may be nil because of an upgrade

	// Numbers of routers and services, set if Routers and Services are omitted.
	TotalRouters, TotalServices int

	Compressions []Compression       // of compress middlewares; only for metrics
	StickTables  []StickTable        // only for metrics
	AddressPools []AddressPool       // only for metrics
	Expiries     []CertificateExpiry // of certificates; only for metrics

	Failovers []Failovers // set with Services or Backends

	Traefik *TraefikMetrics `json:"-"` // nil unless TraefikPart was requested

	OldProcesses []OldProcess // replaced processes that still have connections
}

// Reloads counts reloads of the configuration.
type Reloads struct {
	Succeeded uint64     `json:"succeeded"`
	Failed    uint64     `json:"failed"`
	Last      LastReload `json:"last"` // includes the initial load

	IgnoredFiles string `json:"ignoredFiles,omitempty"` // why the configuration files are ignored, if they are
}

// LastReload is the last load of a configuration.
type LastReload struct {
	At    time.Time `json:"at,omitzero"`
	OK    bool      `json:"ok"`
	Error string    `json:"error,omitempty"`
}

// Loop is an event loop.
type Loop struct {
	Active int64 `json:"active"` // open client connections
}

// Connections counts client connections of the whole process, and connections to HTTP backends.
type Connections struct {
	Active         int64 `json:"active"`
	Max            int64 `json:"max"`            // limit; 0 = none
	HTTPBackend    int64 `json:"httpBackend"`    // including idle ones
	MaxHTTPBackend int64 `json:"maxHTTPBackend"` // limit; 0 = none
}

// Flows counts the UDP flows of the whole process.
type Flows struct {
	Active int64 `json:"active"`
	Max    int64 `json:"max"` // limit; 0 = none
}

// Conntrack counts all connections that the kernel tracks, including other programs' connections. It is zero without
// connection tracking.
type Conntrack struct{ Active, Max int64 }

// AccessLog counts access log records.
type AccessLog struct {
	Written uint64 `json:"written"`
	Dropped uint64 `json:"dropped"`
	Errors  uint64 `json:"errors"`
}

// Spans counts spans of requests.
type Spans struct {
	Exported uint64 `json:"exported"`
	Failed   uint64 `json:"failed"`  // rejected by the collector, or not delivered
	Dropped  uint64 `json:"dropped"` // not sent, because the queue was full or weir stopped
}

// Entrypoint is the state of an entrypoint.
type Entrypoint struct {
	Name         string            `json:"name"`
	Protocol     string            `json:"protocol"`    // tcp or udp
	Address      string            `json:"address"`     // listen address, with the actual port if 0 was configured
	Connections  uint64            `json:"connections"` // for UDP: flows, also in the following fields
	Active       int64             `json:"active"`
	Max          int64             `json:"max"` // 0 = no separate limit
	BytesIn      uint64            `json:"bytesIn"`
	BytesOut     uint64            `json:"bytesOut"`
	AcceptErrors uint64            `json:"acceptErrors"`
	Rejected     map[string]uint64 `json:"rejected"` // rejected connections and requests, by reason; empty for UDP

	HTTP  *HTTPStats  `json:"http,omitempty"`  // nil = no HTTP
	HTTP2 *HTTP2Stats `json:"http2,omitempty"` // likewise
	HTTP3 *HTTP3Stats `json:"http3,omitempty"` // nil = no HTTP/3
	UDP   *UDPStats   `json:"udp,omitempty"`   // nil = no UDP
}

// Router is the state of a router.
type Router struct {
	Name        string   `json:"name"`
	Protocol    string   `json:"protocol"`
	Entrypoints []string `json:"entrypoints"`
	Rule        string   `json:"rule"` // empty for most UDP routers
	Priority    int      `json:"priority"`
	TLS         string   `json:"tls,omitempty"` // passthrough, terminated or empty
	Middlewares []string `json:"middlewares,omitempty"`
	Service     string   `json:"service"`

	HTTP *HTTPStats `json:"http,omitempty"` // nil = no HTTP
}

// Service is the state of a service, which consists of backends or of other services.
type Service struct {
	Name           string            `json:"name"`
	Protocol       string            `json:"protocol"`
	Kind           string            `json:"kind"`               // loadBalancer, weighted or failover
	Strategy       string            `json:"strategy,omitempty"` // only for loadBalancer
	Services       []string          `json:"services,omitempty"` // nested services of weighted and failover
	Connections    uint64            `json:"connections"`
	Active         int64             `json:"active"`
	BytesIn        uint64            `json:"bytesIn"`
	BytesOut       uint64            `json:"bytesOut"`
	Retries        uint64            `json:"retries"`
	RetriesRefused uint64            `json:"retriesRefused"` // retries rejected by the retry budget
	Waiting        int64             `json:"waiting"`        // queued connections and requests
	Idle           int64             `json:"idle"`           // idle HTTP connections to backends
	QueueOverflows uint64            `json:"queueOverflows"`
	QueueSeconds   float64           `json:"queueSeconds,omitempty"` // total wait of the TCP connections that got a server
	Backends       int               `json:"backends"`
	InUse          int               `json:"inUse"` // backends that get new connections
	Tier           int               `json:"tier"`  // priority of these backends
	Panic          bool              `json:"panic"` // health is ignored because too few backends are healthy
	Ended          map[string]uint64 `json:"ended"` // ended connections, by reason; empty for UDP, see UDPStats

	Held bool `json:"held,omitempty"` // an operator holds the service, so new clients wait and InUse is zero

	// Peak is the highest known value of Active. Active is sampled every five seconds, so a shorter burst counts only
	// with its share on the busiest backend.
	Peak int64 `json:"peak,omitempty"`

	HTTP *HTTPStats `json:"http,omitempty"` // nil = no HTTP
	UDP  *UDPStats  `json:"udp,omitempty"`  // nil = no UDP
}

// Backend is a server of a service.
type Backend struct {
	Service         string    `json:"service"`
	Protocol        string    `json:"protocol"`
	Address         string    `json:"address"`
	Name            string    `json:"name,omitempty"`
	Sources         []string  `json:"sources,omitempty"`        // discovery sources that list it, or configuration; empty if the service has no discovery
	Health          string    `json:"health"`                   // up, down or unknown (not probed yet; counts as usable)
	Since           time.Time `json:"since,omitzero"`           // time of the last change of health
	LastCheck       time.Time `json:"lastCheck,omitzero"`       // zero = never checked
	LastCheckError  string    `json:"lastCheckError,omitempty"` // empty = success
	Role            string    `json:"role,omitempty"`           // primary or replica, as the server has reported to a role check
	LagSeconds      float64   `json:"lagSeconds,omitempty"`     // of a replica
	LagKnown        bool      `json:"lagKnown,omitempty"`       // a LagSeconds of zero was measured
	RoleConflict    bool      `json:"roleConflict,omitempty"`   // it claims to be the primary and is not accepted; LastCheckError says why
	Standby         bool      `json:"standby,omitempty"`        // the service uses one server at a time, and that is another server
	OtherRole       bool      `json:"otherRole,omitempty"`      // it is healthy, and Health is down only because it lacks WantedRole
	WantedRole      string    `json:"wantedRole,omitempty"`     // primary or replica with a role check; active with activeStandby
	Host            string    `json:"host,omitempty"`           // the configured host name
	Zone            string    `json:"zone,omitempty"`
	Checks          uint64    `json:"checks"`
	CheckFailures   uint64    `json:"checkFailures"`
	Weight          int       `json:"weight"`
	Priority        int       `json:"priority"`
	Backup          bool      `json:"backup,omitempty"` // another server of the service has a lower Priority
	Active          int64     `json:"active"`
	Max             int64     `json:"max"` // 0 = no limit
	Connections     uint64    `json:"connections"`
	ConnectFailures uint64    `json:"connectFailures"` // including timeouts; for UDP: ICMP errors
	ConnectTimeouts uint64    `json:"connectTimeouts"`
	ConnectSeconds  float64   `json:"connectSeconds"` // duration of the last connect
	BytesIn         uint64    `json:"bytesIn"`
	BytesOut        uint64    `json:"bytesOut"`
	Ejections       uint64    `json:"ejections"`
	EjectedUntil    time.Time `json:"ejectedUntil,omitzero"`   // zero = not ejected
	SlowStartUntil  time.Time `json:"slowStartUntil,omitzero"` // zero = no slow start
	Draining        bool      `json:"draining"`
	Reason          string    `json:"reason,omitempty"`  // reason for the health state, in a cluster
	Votes           []string  `json:"votes,omitempty"`   // health reports of other nodes, and whether they count, one per line
	Duty            bool      `json:"duty,omitempty"`    // this node probes it for the cluster
	Probers         []string  `json:"probers,omitempty"` // nodes that probe it

	HTTP *HTTPStats `json:"http,omitempty"` // nil = no HTTP

	ReplicationError string `json:"replicationError,omitempty"` // why a replica does not get the primary's changes

	BackendHistory
}

// Memory is the state of the memory budget. Its Limit is zero if there is no budget.
type Memory struct {
	Limit  int64  `json:"limit"`  // bytes that the process may use
	Source string `json:"source"` // where the limit comes from
	Used   int64  `json:"used"`   // bytes that traffic occupies
	Room   int64  `json:"room"`   // bytes that traffic may occupy
	Level  string `json:"level"`  // overload level: normal, shrink, close-idle, drop-stalled or refuse
	Step   int    `json:"step"`   // overload level as a number, from 0 for normal to 4 for refuse

	Spilled        uint64 `json:"spilled"`        // bodies written to disk to free memory
	ClosedIdle     uint64 `json:"closedIdle"`     // idle connections closed to free memory
	DroppedStalled uint64 `json:"droppedStalled"` // stalled connections dropped to free memory
	Refused        uint64 `json:"refused"`        // connections and requests refused for lack of memory
}

// Usage describes how much memory traffic occupies, as in "traffic uses 12.0 MiB of 128 MiB".
func (m Memory) Usage() string {
	return fmt.Sprintf("traffic uses %s of %s", size(uint64(max(m.Used, 0))), size(uint64(max(m.Room, 0))))
}

// Offload counts the connections that weir routes and then leaves to the kernel. It is empty if no entrypoint does so.
type Offload struct {
	Offloaded uint64
	Relayed   map[string]uint64 // connections that could not be offloaded, by reason
	Entries   int64             // in the kernel's table
}

// StickTable is the state of a stick table on this node.
type StickTable struct {
	Name      string
	Entries   int
	Evictions uint64 // entries that were removed before they expired
}
