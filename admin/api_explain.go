package admin

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// Question describes a request, connection or UDP flow whose route is to be explained.
type Question struct {
	URL        *url.URL // absolute; http, https, tcp, tls, postgres or udp
	Method     string
	Header     http.Header
	Client     netip.Addr
	Entrypoint string // empty means all entrypoints that have routers for the URL's scheme
}

// ParseQuestion returns the question for a request. A header has the form "Name: value". The method defaults to GET,
// and the client to 127.0.0.1.
func ParseQuestion(rawURL, method string, headers []string, client, entrypoint string) (Question, error) {
	q := Question{
		Method: strings.ToUpper(cmp.Or(method, http.MethodGet)), Header: http.Header{}, Entrypoint: entrypoint,
	}
	u, err := url.Parse(rawURL)
	schemes := []string{"http", "https", "tcp", "tls", "postgres", "postgresql", "udp"}
	if err != nil || !slices.Contains(schemes, u.Scheme) || u.Host == "" {
		return q, fmt.Errorf("%q is not an http, https, tcp, tls, postgres or udp URL", rawURL)
	}
	if u.User != nil {
		u.User = url.User(u.User.Username()) // a password must not be sent
	}
	u.Path, q.URL = cmp.Or(u.Path, "/"), u
	for _, f := range headers {
		name, value, ok := strings.Cut(f, ":")
		if !ok {
			return q, fmt.Errorf("header %q is not \"Name: value\"", f)
		}
		q.Header.Add(strings.TrimSpace(name), strings.TrimSpace(value))
	}
	if host := q.Header.Get("Host"); host != "" {
		u.Host = host // as with curl
	}
	if q.Client, err = netip.ParseAddr(cmp.Or(client, "127.0.0.1")); err != nil {
		return q, fmt.Errorf("client %q is not an IP address", client)
	}
	return q, nil
}

// Explanation is the route that a request would take from one entrypoint.
type Explanation struct {
	Protocol    string   `json:"protocol,omitempty"` // tcp or udp, and then Host is the server name; empty for HTTP
	Entrypoint  string   `json:"entrypoint"`
	Host        string   `json:"host"`                  // as rules see it
	Path        string   `json:"path"`                  // as rules see it
	Router      string   `json:"router,omitempty"`      // empty if no router matches; the response is then 404
	Service     string   `json:"service,omitempty"`     // empty if a middleware responds or a child router decides
	Middlewares []string `json:"middlewares,omitempty"` // in the order in which they run
	Below       []string `json:"below,omitempty"`       // child routers, which see the request after the middlewares
	Why         string   `json:"why"`                   // why the router takes precedence over other matches

	Verdicts []Verdict          `json:"verdicts"`           // all routers of the entrypoint, in evaluation order
	Services []ExplainedService `json:"services,omitempty"` // Service, followed by the services nested in it

	// RefusedBy is the ipAllowList or ipDenyList that refuses the client. Services is then the route of admitted clients.
	RefusedBy string `json:"refusedBy,omitempty"`
	// NotEvaluated lists the middlewares whose decision about the client is unknown.
	NotEvaluated []string `json:"notEvaluated,omitempty"`
}

// Verdict says whether a router matches a request, and why. The values in header and query matchers are hidden.
type Verdict struct {
	Router   string `json:"router"`
	Rule     string `json:"rule"`
	Priority int    `json:"priority"`
	Matched  bool   `json:"matched"`
	Finding  string `json:"finding"`
}

// ExplainedService is a service that a request can reach.
type ExplainedService struct {
	Name     string            `json:"name"`
	Kind     string            `json:"kind"`               // as in Service
	State    string            `json:"state,omitempty"`    // as in ServiceTraffic; only for a load balancer
	Reason   string            `json:"reason,omitempty"`   // why the state is not ok
	Services []string          `json:"services,omitempty"` // nested services
	Servers  []ExplainedServer `json:"servers,omitempty"`

	Strategy string `json:"strategy,omitempty"` // only for a load balancer
	Chosen   string `json:"chosen,omitempty"`   // address of the server that the client would get, if that is determined
	Choice   string `json:"choice,omitempty"`   // why that server, or why it is not determined
}

// ExplainedServer is a server that a request can reach.
type ExplainedServer struct {
	Address string `json:"address"`
	Name    string `json:"name,omitempty"`
	State   string `json:"state"`            // as in BackendTraffic
	Reason  string `json:"reason,omitempty"` // why the state is not up
	Health  string `json:"health"`           // the result of health checks: up, down or unknown
	Weight  int    `json:"weight"`
	Backup  bool   `json:"backup,omitempty"` // as in Backend
}

// ExplainedAddress is the state of a virtual IP, or of a server in one service, with its causes.
type ExplainedAddress struct {
	Kind     string   `json:"kind"` // server or virtual IP
	Address  string   `json:"address"`
	Name     string   `json:"name,omitempty"` // Name, Service and Protocol are only for a server
	Service  string   `json:"service,omitempty"`
	Protocol string   `json:"protocol,omitempty"`
	State    string   `json:"state"` // for people; the words may change
	Reason   string   `json:"reason,omitempty"`
	Evidence []string `json:"evidence,omitempty"`
	Change   string   `json:"change"` // what would change the state
}
