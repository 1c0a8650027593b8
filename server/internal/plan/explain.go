package plan

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/server/internal/control"
)

// Question is an HTTP request whose route Explain explains.
type Question struct {
	URL        *url.URL // absolute, http or https
	Method     string
	Header     http.Header
	Client     netip.Addr
	Entrypoint string // empty = all that have routers for the URL's scheme
}

// Route is the route of a request at one entrypoint.
type Route struct {
	Entrypoint  string         `json:"entrypoint"`
	Host        string         `json:"host"`             // as seen by rules
	Path        string         `json:"path"`             // as seen by rules and servers
	Router      string         `json:"router,omitempty"` // empty = none matches, the response is 404
	Service     string         `json:"service,omitempty"`
	Middlewares []string       `json:"middlewares,omitempty"`
	Below       []string       `json:"below,omitempty"` // routers that choose the service, by what the middlewares have made of the request
	Why         string         `json:"why"`
	Verdicts    []RouteVerdict `json:"verdicts"` // all routers of the entrypoint, in the order of evaluation
}

// RouteVerdict is the result of one router.
type RouteVerdict struct {
	Router   string `json:"router"`
	Rule     string `json:"rule"`
	Priority int    `json:"priority"`
	Matched  bool   `json:"matched"`
	Finding  string `json:"finding"`
}

// Explain returns which routers match a request, and why. It reads the files that the configuration names, and neither binds nor
// connects. The error is a config.Problems, or says what is wrong with the question.
func Explain(cfg *config.Config, q Question) ([]Route, error) {
	contents, err := ReadFiles(cfg)
	if err != nil {
		return nil, err
	}
	p, err := compile(cfg, contents)
	if err != nil {
		return nil, err
	}
	if e, ok := p.Entrypoints[q.Entrypoint]; q.Entrypoint != "" && (!ok || e.HTTP == nil) {
		return nil, fmt.Errorf("no entrypoint %q with HTTP routers", q.Entrypoint)
	}
	var routes []Route
	for _, name := range control.SortedKeys(p.Entrypoints) {
		front := p.Entrypoints[name].HTTP
		if front == nil || q.Entrypoint != "" && name != q.Entrypoint || q.Entrypoint == "" && !front.serves(q.URL.Scheme == "https") {
			continue
		}
		r, err := p.explain(name, front, q)
		if err != nil {
			return nil, err
		}
		routes = append(routes, r)
	}
	if len(routes) == 0 {
		return nil, fmt.Errorf("no entrypoint has HTTP routers for %s", q.URL.Scheme)
	}
	return routes, nil
}

// serves reports whether the entrypoint has routers with or without TLS.
func (f *HTTPEntrypoint) serves(tls bool) bool {
	for _, r := range f.Routes {
		if (r.TLSKey != "") == tls {
			return true
		}
	}
	return false
}

func (p *Plan) explain(entrypoint string, f *HTTPEntrypoint, q Question) (Route, error) {
	path, _, err := f.Options.Paths.Path([]byte(q.URL.EscapedPath()))
	if err != nil {
		return Route{}, fmt.Errorf("entrypoint %s answers 400: %w", entrypoint, err)
	}
	table, err := p.httpTable(f)
	if err != nil {
		return Route{}, err
	}
	x := table.Explain(&route.Request{
		Host: []byte(q.URL.Host), Path: path, RawQuery: []byte(q.URL.RawQuery), Method: []byte(q.Method),
		Headers: questionHeaders(q.Header), Client: q.Client, TLS: q.URL.Scheme == "https",
	})
	out := Route{Entrypoint: entrypoint, Host: x.Host, Path: x.Path, Why: x.Why}
	if x.Winner != nil {
		out.Router, out.Middlewares = x.Winner.Name, x.Winner.Value.Middlewares
		out.Service = p.HTTP.Routers[out.Router].Service
		for _, at := range x.Winner.Value.Below {
			out.Below = append(out.Below, at.Router)
		}
	}
	for _, v := range x.Verdicts {
		r := p.HTTP.Routers[v.Route.Name]
		out.Verdicts = append(out.Verdicts, RouteVerdict{v.Route.Name, r.Text, r.Priority, v.Matched, v.String()})
	}
	return out, nil
}

// httpTable returns the routing table of an entrypoint, without what serves the requests.
func (p *Plan) httpTable(f *HTTPEntrypoint) (*route.Table[HTTPRoute], error) {
	var routes []*route.Route[HTTPRoute]
	for _, at := range f.Routes {
		r := p.HTTP.Routers[at.Router]
		routes = append(routes, &route.Route[HTTPRoute]{Name: at.Router, Rule: r.Rule, Priority: r.Priority, Rank: r.Rank, TLS: at.TLSKey != "", Value: at})
	}
	return route.NewTable(routes)
}

// questionHeaders gives rules access to the headers of a question.
type questionHeaders http.Header

// Any implements route.Headers.
func (h questionHeaders) Any(name string, match func(value []byte) bool) bool {
	for _, value := range http.Header(h).Values(name) {
		if match([]byte(value)) {
			return true
		}
	}
	return false
}
