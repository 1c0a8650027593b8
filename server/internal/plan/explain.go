package plan

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/server/internal/control"
)

// Question is the HTTP request that Explain routes.
type Question struct {
	URL        *url.URL // absolute, http or https
	Method     string
	Header     http.Header
	Client     netip.Addr
	Entrypoint string // empty means all entrypoints that have routers for the URL's scheme
}

// Route is the route of a request at one entrypoint.
type Route struct {
	Entrypoint  string         `json:"entrypoint"`
	Host        string         `json:"host"`             // as seen by rules
	Path        string         `json:"path"`             // as seen by rules and servers
	Router      string         `json:"router,omitempty"` // empty if no router matches; the response is then 404
	Service     string         `json:"service,omitempty"`
	Middlewares []string       `json:"middlewares,omitempty"`
	Below       []string       `json:"below,omitempty"` // child routers, which see the request after the middlewares
	Why         string         `json:"why"`
	Verdicts    []RouteVerdict `json:"verdicts"` // all routers of the entrypoint, in evaluation order
}

// RouteVerdict says whether one router matches a request, and why.
type RouteVerdict struct {
	Router   string `json:"router"`
	Rule     string `json:"rule"`
	Priority int    `json:"priority"`
	Matched  bool   `json:"matched"`
	Finding  string `json:"finding"`
}

// Explain returns which routers match a request, and why. It reads the files that the configuration refers to, but
// neither binds nor connects. The error is a config.Problems, or says what is wrong with the question.
func Explain(cfg *config.Config, q Question) ([]Route, error) {
	p, err := readAndCompile(nil, cfg)
	if err != nil {
		return nil, err
	}
	return p.Explain(q, func(rule string) string { return rule })
}

// Explain returns which routers match a request, and why. Every rule and matcher in the result has passed through
// redact. It is safe on any goroutine.
func (p *Plan) Explain(q Question, redact func(rule string) string) (routes []Route, err error) {
	if q.URL.Scheme != "http" && q.URL.Scheme != "https" {
		return nil, fmt.Errorf(`%s:// needs the routing tables of a running weir: use "weir explain"`, q.URL.Scheme)
	}
	if q.Entrypoint != "" && p.Entrypoints[q.Entrypoint].HTTP == nil {
		return nil, fmt.Errorf("no entrypoint %q with HTTP routers", q.Entrypoint)
	}
	hasScheme := func(r HTTPRoute) bool { return (r.TLSKey != "") == (q.URL.Scheme == "https") }
	for _, name := range control.SortedKeys(p.Entrypoints) {
		e := p.Entrypoints[name]
		if (q.Entrypoint == "" && slices.ContainsFunc(e.httpRoutes(), hasScheme)) ||
			(q.Entrypoint != "" && name == q.Entrypoint) {
			r, err := p.explain(name, e.HTTP, q, redact)
			if err != nil {
				return nil, err
			}
			routes = append(routes, r)
		}
	}
	if len(routes) == 0 {
		return nil, fmt.Errorf("no entrypoint has HTTP routers for %s", q.URL.Scheme)
	}
	return routes, nil
}

func (p *Plan) explain(entrypoint string, e *HTTPEntrypoint, q Question, redact func(string) string) (Route, error) {
	path, _, err := e.Options.Paths.Path([]byte(q.URL.EscapedPath()))
	if err != nil {
		return Route{}, fmt.Errorf("entrypoint %s responds with 400: %w", entrypoint, err)
	}
	table, err := httpTable(p, e.Routes)
	if err != nil {
		return Route{}, err
	}
	request := &route.Request{
		Host: []byte(q.URL.Host), Path: path, RawQuery: []byte(q.URL.RawQuery), Method: []byte(q.Method),
		Headers: ruleHeaders(q.Header), Client: q.Client, TLS: q.URL.Scheme == "https",
	}
	x := table.Explain(request)
	out := Route{Entrypoint: entrypoint, Host: x.Host, Path: x.Path, Why: x.Why}
	if x.Winner != nil {
		serving, others, err := table.Select(request, x.Winner)
		if err != nil {
			return Route{}, fmt.Errorf("entrypoint %s responds with 400: %w", entrypoint, err)
		}
		if serving.Route != x.Winner {
			x.Winner, out.Why = serving.Route, fmt.Sprintf("a server may read the path as %s", serving.Path)
		}
		for _, o := range others {
			out.Why += fmt.Sprintf("; the restrictions of %s apply too, for the path %s", o.Route.Name, o.Path)
		}
		out.Router, out.Middlewares = x.Winner.Name, x.Winner.Value.Middlewares
		out.Service = p.HTTP.Routers[out.Router].Service
		for _, child := range x.Winner.Value.Children {
			out.Below = append(out.Below, child.Router)
		}
	}
	for _, v := range x.Verdicts {
		r := p.HTTP.Routers[v.Route.Name]
		finding := v.String()
		for _, f := range v.Findings {
			finding = strings.ReplaceAll(finding, f.Matcher.String(), redact(f.Matcher.String()))
		}
		out.Verdicts = append(out.Verdicts, RouteVerdict{v.Route.Name, redact(r.Text), r.Priority, v.Matched, finding})
	}
	return out, nil
}

// httpTable returns a routing table that can match requests, but not serve them.
func httpTable(p *Plan, routes []HTTPRoute) (*route.Table[HTTPRoute], error) {
	var entries []*route.Route[HTTPRoute]
	for _, at := range routes {
		r := p.HTTP.Routers[at.Router]
		entries = append(entries, &route.Route[HTTPRoute]{
			Name: at.Router, Rule: r.Rule, Priority: r.Priority, Rank: r.Rank, TLS: at.TLSKey != "", Value: at,
			Guards: p.GuardsOf(at).Names(),
		})
	}
	return route.NewTable(entries)
}

// ruleHeaders adapts http.Header to route.Headers.
type ruleHeaders http.Header

func (h ruleHeaders) Any(name string, match func(value []byte) bool) bool {
	return slices.ContainsFunc(http.Header(h).Values(name), func(value string) bool { return match([]byte(value)) })
}
