package plan

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/route"
)

const (
	// ReroutedSince is how far back requests are compared.
	ReroutedSince = 5 * time.Minute
	// maxRerouted is how many kinds of requests a comparison lists.
	maxRerouted = 20
)

// Rerouted compares where two plans route recent requests, and describes those that would go elsewhere, the most frequent first.
func Rerouted(from, to *Plan, recent []exchange.RecentRequest) []string {
	slices.SortFunc(recent, func(a, b exchange.RecentRequest) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Host+a.Target, b.Host+b.Target))
	})
	before, after := newDestinations(from), newDestinations(to)
	var list []string
	more, listed := 0, make(map[string]bool) // each event loop has samples of its own
	for i := range recent {
		r := &recent[i]
		old, now := before.of(r), after.of(r)
		if old == now {
			continue
		}
		text := fmt.Sprintf("%s %s%s (%s): %s instead of %s", r.Method, r.Host, r.Target, r.Entrypoint, now, old)
		if listed[text] {
			continue
		}
		if listed[text] = true; len(listed) > maxRerouted {
			more++
			continue
		}
		list = append(list, text)
	}
	if more > 0 {
		list = append(list, fmt.Sprintf("and %d more kinds of requests", more))
	}
	return list
}

// destinations finds where a plan routes requests.
type destinations struct {
	plan   *Plan
	tables map[string]*route.Table[HTTPRoute] // by entrypoint; nil = it has no HTTP routers
}

func newDestinations(p *Plan) destinations {
	return destinations{p, make(map[string]*route.Table[HTTPRoute])}
}

func (d destinations) of(r *exchange.RecentRequest) string {
	front := d.plan.Entrypoints[r.Entrypoint].HTTP
	if front == nil {
		return "nowhere"
	}
	table, known := d.tables[r.Entrypoint]
	if !known {
		table, _ = d.plan.httpTable(front) // compile has made one already, so it cannot fail
		d.tables[r.Entrypoint] = table
	}
	target, query, _ := strings.Cut(r.Target, "?")
	path, _, err := front.Options.Paths.Path([]byte(target))
	if table == nil || err != nil {
		return "nowhere"
	}
	found, ok := table.Match(&route.Request{
		Host: []byte(r.Host), Path: path, RawQuery: []byte(query), Method: []byte(r.Method), Headers: questionHeaders(http.Header{}),
		Client: r.Client, TLS: r.TLS,
	})
	if !ok {
		return "404, no router"
	}
	if service := d.plan.HTTP.Routers[found.Name].Service; service != "" {
		return "service " + service
	}
	return "router " + found.Name
}
