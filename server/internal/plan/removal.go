package plan

import (
	"fmt"
	"strings"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

const (
	// fewRemoved is how many routers or servers a reload may always take away, unless none is left.
	fewRemoved = 4
	// namesShown is how many names of removed things an error has.
	namesShown = 5
)

// Removal is what a new plan takes away from the one in force, if that is so much that it is probably a mistake, such as an empty,
// truncated or half-rendered file. It is an error that says how to confirm.
type Removal struct {
	losses []loss
	empty  []string // services that lose all their servers and stay

	Confirm string // command that confirms it
}

// loss is how many things of one kind a new plan lacks.
type loss struct {
	noun        string
	before, now int
	names       []string // of those that are gone
}

// tooMuch reports whether nothing is left, or whether more than fewRemoved are gone, and with them more than half. Things that are
// replaced by as many others are not gone.
func (l loss) tooMuch() bool {
	gone := l.before - l.now
	return l.now == 0 && l.before > 0 || gone > fewRemoved && gone > l.before/2
}

// CheckRemoval returns a *removal if a plan takes away too much.
func CheckRemoval(from, to *Plan) error {
	r := Removal{Confirm: "weir reload --yes"}
	for _, l := range []loss{
		lossOf("routers", routersOf(from), routersOf(to)),
		lossOf("servers", serversOf(from), serversOf(to)),
	} {
		if l.tooMuch() {
			r.losses = append(r.losses, l)
		}
	}
	before, now := poolSizes(from), poolSizes(to)
	for _, key := range SortedKeys(before) {
		if n, stays := now[key]; stays && n == 0 && before[key] > 0 {
			r.empty = append(r.empty, key.Name)
		}
	}
	if len(r.losses)+len(r.empty) == 0 {
		return nil
	}
	return &r
}

// lossOf compares two maps from unique IDs to the names that an error shows.
func lossOf(noun string, from, to map[string]string) loss {
	l := loss{noun: noun, before: len(from), now: len(to)}
	for _, id := range control.SortedKeys(from) {
		if _, stays := to[id]; !stays {
			l.names = append(l.names, from[id])
		}
	}
	return l
}

// Error implements error.
func (r *Removal) Error() string {
	return r.What() + "; if that is intended, confirm with " + r.Confirm + ", or set rollout.allowRemoval: true in it"
}

// What says what goes.
func (r *Removal) What() string {
	var parts []string
	for _, l := range r.losses {
		parts = append(parts, fmt.Sprintf("%d of %d %s (%s)", l.before-l.now, l.before, l.noun, Summarize(l.names)))
	}
	if len(r.empty) > 0 && len(r.losses) == 0 {
		parts = append(parts, "all servers of "+Summarize(r.empty))
	}
	return "this configuration takes away " + strings.Join(parts, " and ")
}

// Summarize joins the first names, and says how many there are beyond.
func Summarize(names []string) string {
	text := strings.Join(names[:min(len(names), namesShown)], ", ")
	if more := len(names) - namesShown; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// routersOf returns the routers that an entrypoint uses.
func routersOf(p *Plan) map[string]string {
	used := make(map[string]string)
	for _, e := range p.Entrypoints {
		for _, name := range e.Routers {
			used[TCP.Key(name).String()] = name
		}
		if e.HTTP != nil {
			for _, r := range e.HTTP.Routes {
				used[HTTP.Key(r.Router).String()] = r.Router
			}
		}
		if e.UDP != nil {
			for _, name := range e.UDP.Routers {
				used[UDP.Key(name).String()] = name
			}
		}
	}
	return used
}

// serversOf returns the servers of all services. A source of discovery counts as one.
func serversOf(p *Plan) map[string]string {
	all := make(map[string]string)
	for key, pool := range PoolsOf(p) {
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

func poolSizes(p *Plan) map[ServiceKey]int {
	sizes := make(map[ServiceKey]int)
	for key, pool := range PoolsOf(p) {
		sizes[key] = len(pool.Endpoints) + len(pool.Sources)
	}
	return sizes
}

// PoolsOf returns the pools of a plan by their keys.
func PoolsOf(p *Plan) map[ServiceKey]*Pool {
	all := make(map[ServiceKey]*Pool)
	for key, s := range p.Services {
		if s.Pool != nil {
			all[key] = s.Pool
		}
	}
	for name, s := range p.HTTP.Services {
		if s.Pool != nil {
			all[HTTP.Key(name)] = s.Pool
		}
	}
	return all
}
