package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/route"
)

const (
	// ReroutedWindow is the age of the oldest requests that callers should pass to Rerouted.
	ReroutedWindow = 5 * time.Minute
	maxRerouted    = 20 // kinds of requests that Rerouted lists
)

// Rerouted describes the recent requests that two plans route differently, the most frequent first.
func Rerouted(from, to *Plan, recent []exchange.RecentRequest) (list []string) {
	slices.SortFunc(recent, func(a, b exchange.RecentRequest) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Host+a.Target, b.Host+b.Target))
	})
	before, after := make(tableCache), make(tableCache)
	for _, r := range recent {
		if old, now := destination(from, r, before), destination(to, r, after); old != now {
			const format = "%s %s%s (%s): %s instead of %s"
			list = append(list, fmt.Sprintf(format, r.Method, r.Host, r.Target, r.Entrypoint, now, old))
		}
	}
	list = distinct(list) // each event loop has its own samples
	switch more := len(list) - maxRerouted; {
	case more == 1:
		return append(list[:maxRerouted], "and 1 more kind of request")
	case more > 1:
		return append(list[:maxRerouted], fmt.Sprintf("and %d more kinds of requests", more))
	}
	return list
}

// tableCache holds the routing tables of one plan, by entrypoint.
type tableCache map[string]*route.Table[HTTPRoute]

// destination describes where the plan routes a request.
func destination(p *Plan, r exchange.RecentRequest, tables tableCache) string {
	e := p.Entrypoints[r.Entrypoint].HTTP
	if e == nil {
		return "nowhere"
	}
	table, cached := tables[r.Entrypoint]
	if !cached {
		table, _ = httpTable(p, e.Routes) // Compile has validated the rules
		tables[r.Entrypoint] = table
	}
	target, query, _ := strings.Cut(r.Target, "?")
	path, _, err := e.Options.Paths.Path([]byte(target))
	if table == nil || err != nil {
		return "nowhere"
	}
	found, ok := table.Match(&route.Request{
		Host: []byte(r.Host), Path: path, RawQuery: []byte(query), Method: []byte(r.Method),
		Headers: ruleHeaders{}, Client: r.Client, TLS: r.TLS,
	})
	if !ok {
		return "404, no router"
	}
	if service := p.HTTP.Routers[found.Name].Service; service != "" {
		return "service " + service
	}
	return "router " + found.Name
}
