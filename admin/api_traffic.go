package admin

import (
	"cmp"
	"time"
)

// TrafficReport describes recent traffic. In the server, its lists are complete and in display order. Client.Top sorts
// them worst first.
type TrafficReport struct {
	Traffic
	Services []ServiceTraffic `json:"services"`
	Backends []BackendTraffic `json:"backends"`
	Slowest  []BackendTraffic `json:"slowest,omitempty"` // only Client.Top sets Slowest and Clients
	Clients  []ClientTraffic  `json:"clients,omitempty"`
}

// Traffic has the rates and latencies of the last minutes, in total and for each entrypoint.
type Traffic struct {
	Time        time.Time           `json:"time"`
	Total       TotalTraffic        `json:"total"`
	Entrypoints []EntrypointTraffic `json:"entrypoints"`
}

// Rates holds the per-second rates and the latencies of a time window.
type Rates struct {
	Seconds     float64 `json:"seconds"`     // length of the window
	Connections float64 `json:"connections"` // new connections or UDP flows
	Requests    float64 `json:"requests"`    // HTTP requests that ended
	Aborted     float64 `json:"aborted"`     // HTTP requests without a complete response, mostly because the client left
	Errors      float64 `json:"errors"`      // HTTP responses 5xx; connections and flows that weir or a backend failed
	ErrorShare  float64 `json:"errorShare"`  // errors among HTTP requests and the connections of other protocols: 0 to 1
	BytesIn     float64 `json:"bytesIn"`     // from clients
	BytesOut    float64 `json:"bytesOut"`    // to clients

	Datagrams    float64 `json:"datagrams,omitempty"`    // forwarded from UDP clients; not counted for backends
	Open         int64   `json:"open,omitempty"`         // connections and flows at the end of the window
	QueueSeconds float64 `json:"queueSeconds,omitempty"` // average wait of a TCP service's new connections

	// Quantiles of the latency, accurate to 12.5%. For HTTP, latency is the time from the request to the backend's
	// response; for TCP, the time to connect; for UDP, the time until the first response to a flow.
	P50 float64 `json:"p50,omitempty"` // seconds; missing if there is no latency
	P90 float64 `json:"p90,omitempty"` // likewise
	P99 float64 `json:"p99,omitempty"` // likewise
}

// Recent has the rates of three windows. Each ends now and is a few seconds longer than its name, or shorter soon after
// the start.
type Recent struct {
	Last10s Rates `json:"last10s"`
	Last1m  Rates `json:"last1m"`
	Last5m  Rates `json:"last5m"`
}

// TrafficPoint has the rates of five seconds. In the history of a service or backend, the points before the last minute
// cover up to a minute each.
type TrafficPoint struct {
	Time time.Time `json:"time"` // end of the window
	Rates
}

// TotalTraffic is the traffic of all entrypoints.
type TotalTraffic struct {
	Active int64 `json:"active"` // open connections and flows
	Max    int64 `json:"max"`    // limit of connections; 0 = none
	Recent
	History []TrafficPoint `json:"history,omitempty"` // the last 5 minutes, oldest first
}

// EntrypointTraffic is the traffic of an entrypoint.
type EntrypointTraffic struct {
	Name     string `json:"name"`
	Protocol string `json:"protocol"` // tcp or udp
	Address  string `json:"address"`
	Active   int64  `json:"active"`
	Max      int64  `json:"max"` // 0 = no separate limit
	Recent
	History []TrafficPoint `json:"history,omitempty"` // as in TotalTraffic

	Flowless bool `json:"flowless,omitempty"` // UDP with affinity: none, whose clients are not recorded
}

// ServiceTraffic is the traffic of a service.
type ServiceTraffic struct {
	Service  string    `json:"service"`
	Protocol string    `json:"protocol"`
	State    string    `json:"state"` // one of serviceStates
	Reason   string    `json:"reason,omitempty"`
	Since    time.Time `json:"since,omitzero"` // time of the last change of State; zero if it is ok
	Backends int       `json:"backends"`
	InUse    int       `json:"inUse"` // backends that get new connections
	Active   int64     `json:"active"`
	Waiting  int64     `json:"waiting"` // queued connections and requests
	Recent
}

// BackendTraffic is the traffic of a backend.
type BackendTraffic struct {
	Service    string    `json:"service"`
	Protocol   string    `json:"protocol"`
	Address    string    `json:"address"`
	Name       string    `json:"name,omitempty"`
	State      string    `json:"state"` // one of backendStates
	Reason     string    `json:"reason,omitempty"`
	Since      time.Time `json:"since,omitzero"`       // time of the last change of State; zero if it is up
	Health     string    `json:"health"`               // up, down or unknown
	Role       string    `json:"role,omitempty"`       // as in Backend
	LagSeconds float64   `json:"lagSeconds,omitempty"` // as in Backend
	Backup     bool      `json:"backup,omitempty"`     // as in Backend
	Ejected    bool      `json:"ejected"`
	Draining   bool      `json:"draining"`
	Weight     int       `json:"weight"`
	Active     int64     `json:"active"`
	Max        int64     `json:"max"` // 0 = no limit
	Recent

	BackendHistory
	Connections uint64 `json:"connections,omitempty"` // total
}

// The states, the worst first.
var (
	serviceStates = []string{"down", "panic", "queueing", "held", "failing", "degraded", "ok"}
	backendStates = []string{"down", "ejected", "failing", "draining", "unused", "unknown", "up", "standby"}
)

// rate returns requests or datagrams if there are any, else connections.
func (r *Rates) rate() float64 { return cmp.Or(r.Requests, r.Datagrams, r.Connections) }

// ClientTraffic is a client's traffic in the last minute. Rates are per second.
type ClientTraffic struct {
	Client      string  `json:"client"`      // address
	Active      int     `json:"active"`      // open connections and flows
	Connections float64 `json:"connections"` // ended connections
	Requests    float64 `json:"requests"`    // HTTP requests that ended
	BytesIn     float64 `json:"bytesIn"`
	BytesOut    float64 `json:"bytesOut"`
}
