package plan

import (
	"fmt"
	"maps"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

const (
	fewRemoved = 4 // a reload may always remove this many routers or servers, unless it removes all
	namesShown = 5 // length of a list in Summarize
)

// Removal is the error for a plan that removes so much that it is probably a mistake, such as an empty, truncated or
// half-rendered file. Its text says how to confirm the plan.
type Removal struct {
	losses         []string
	ConfirmCommand string // the command that confirms the plan
}

// CheckRemoval returns a *Removal if a plan removes too many routers or servers, or all servers of a remaining service.
// from is nil while the first plan is not active.
func CheckRemoval(from, to *Plan) error {
	if from == nil {
		return nil
	}
	r := &Removal{ConfirmCommand: "weir reload --yes"}
	r.checkLoss("router", routersOf(from), routersOf(to))
	before, after := PoolsOf(from), PoolsOf(to)
	if countServers(after) < countServers(before) { // listing all servers is expensive
		r.checkLoss("server", serversOf(before), serversOf(after))
	}
	maps.DeleteFunc(after, func(key ServiceKey, now *Pool) bool {
		return !now.empty() || before[key] == nil || before[key].empty()
	})
	var emptied []string
	for _, key := range SortedKeys(after) {
		emptied = append(emptied, key.Name)
	}
	switch {
	case len(r.losses) > 0:
	case len(emptied) > 0:
		r.losses = []string{"all servers of " + Summarize(emptied)}
	default:
		return nil
	}
	return r
}

func (p *Pool) empty() bool { return len(p.Endpoints)+len(p.Sources) == 0 }

// checkLoss records a loss if nothing is left, or if the count drops by more than fewRemoved and by more than half.
// Replacing objects with as many others is therefore not a loss. The maps lead from unique IDs to names for the error.
func (r *Removal) checkLoss(noun string, from, to map[string]string) {
	lost := len(from) - len(to)
	if lost <= 0 || (len(to) > 0 && lost <= max(fewRemoved, len(from)/2)) {
		return
	}
	var names []string
	for _, id := range control.SortedKeys(from) {
		if _, stays := to[id]; !stays {
			names = append(names, from[id])
		}
	}
	if len(from) > 1 {
		noun += "s"
	}
	r.losses = append(r.losses, fmt.Sprintf("%d of %d %s (%s)", lost, len(from), noun, Summarize(names)))
}

// Error implements error.
func (r *Removal) Error() string {
	return r.Summary() + "; if that is intended, confirm with " + r.ConfirmCommand +
		", or add rollout.allowRemoval: true"
}

// Summary describes what the plan removes, without saying how to confirm.
func (r *Removal) Summary() string {
	return "this configuration removes " + strings.Join(r.losses, " and ")
}

// Summarize joins the first names of a list, and says how many more there are.
func Summarize(names []string) string {
	text := strings.Join(names[:min(len(names), namesShown)], ", ")
	if more := len(names) - namesShown; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// routersOf returns the routers that are attached to an entrypoint, for checkLoss.
func routersOf(p *Plan) map[string]string {
	used := make(map[string]string)
	add := func(key ServiceKey) {
		if !p.isFurtherBlocker(key) {
			used[key.String()] = key.Name
		}
	}
	for _, e := range p.Entrypoints {
		for _, name := range e.Routers {
			add(TCP.Key(name))
		}
		for _, r := range e.httpRoutes() {
			add(HTTP.Key(r.Router))
		}
		for _, name := range e.udpRouters() {
			add(UDP.Key(name))
		}
	}
	return used
}

// isFurtherBlocker reports whether a router is one of the numbered routers that block for a broken router. Repairing
// that router removes them.
func (p *Plan) isFurtherBlocker(router ServiceKey) bool {
	return objectid.Named(router.Name).IsNumbered() &&
		((router.Protocol == HTTP && p.HTTP.Routers[router.Name].Service == unavailable) ||
			(router.Protocol == TCP && p.Routers[router.Name].Service.Name == unavailable))
}

// countServers returns the number of entries that serversOf would return.
func countServers(pools map[ServiceKey]*Pool) (n int) {
	for _, pool := range pools {
		n += len(pool.Endpoints) + len(pool.Sources)
	}
	return n
}

// serversOf returns the servers of some pools, for checkLoss. A discovery source counts as one server.
func serversOf(pools map[ServiceKey]*Pool) map[string]string {
	all := make(map[string]string)
	for key, pool := range pools {
		add := func(server string) { all[key.String()+" "+server] = key.Name + " " + server }
		for _, e := range pool.Endpoints {
			add(upstream.Show(e.Addr))
		}
		for i := range pool.Sources {
			add(fmt.Sprintf("discovery %d", i+1))
		}
	}
	return all
}

// PoolsOf returns the pools of a plan by the keys of their services.
func PoolsOf(p *Plan) map[ServiceKey]*Pool {
	all := make(map[ServiceKey]*Pool, len(p.Services)+len(p.HTTP.Services))
	for _, key := range p.serviceKeys() {
		if pool := p.Pool(key); pool != nil {
			all[key] = pool
		}
	}
	return all
}
