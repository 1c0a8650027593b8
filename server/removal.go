package server

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/weirlb/weir/upstream"
)

const (
	// fewRemoved is how many routers or servers a reload may always take away, unless none is left.
	fewRemoved = 4
	// namesShown is how many names of removed things an error has.
	namesShown = 5
)

// removal is what a new plan takes away from the one in force, if that is so much that it is probably a mistake, such as an empty,
// truncated or half-rendered file. It is an error that says how to confirm.
type removal struct {
	losses []loss
	empty  []string // services that lose all their servers and stay

	confirm string // command that confirms it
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

// checkRemoval returns a *removal if a plan takes away too much.
func checkRemoval(from, to *plan) error {
	r := removal{confirm: "weir reload --yes"}
	for _, l := range []loss{
		lossOf("routers", routersOf(from), routersOf(to)),
		lossOf("servers", serversOf(from), serversOf(to)),
	} {
		if l.tooMuch() {
			r.losses = append(r.losses, l)
		}
	}
	before, now := poolSizes(from), poolSizes(to)
	for _, key := range sortedKeys(before) {
		if n, stays := now[key]; stays && n == 0 && before[key] > 0 {
			r.empty = append(r.empty, key)
		}
	}
	if len(r.losses)+len(r.empty) == 0 {
		return nil
	}
	return &r
}

// checkNextStart returns an error if a process that starts now would take away too much, or lose a configuration that overrides the files.
// Whatever else is wrong with the files is left to that process.
func (s *Server) checkNextStart() error {
	if s.options.Load == nil {
		return nil
	}
	next := s.load("upgrade", false, s.options.Load)
	if next.ignored != nil {
		if err := s.history.checkOverrideSaved(); err != nil {
			return fmt.Errorf("the new process would return to the configuration files, because the active configuration cannot be saved: %w; "+
				"update the files, or return to them with weir reload --yes", err)
		}
	}
	if next.err != nil {
		return nil
	}
	return s.checkLossFrom(s.view.Load().plan, &next)
}

// checkLossFrom returns a *removal if a configuration takes away too much of a plan, and neither a person nor the configuration has confirmed that.
func (s *Server) checkLossFrom(from *plan, l *loadResult) error {
	if l.confirmed || l.cfg.Rollout.AllowRemoval {
		return nil
	}
	err := checkRemoval(from, l.plan)
	var r *removal
	if errors.As(err, &r) && l.cfg.AllowsRemoval() {
		s.log.Warn(r.what() + ", which takes effect, as in Traefik; to refuse such files, set rollout.allowRemoval: false in them")
		return nil
	}
	return err
}

func lossOf(noun string, from, to map[string]bool) loss {
	l := loss{noun: noun, before: len(from), now: len(to)}
	for _, name := range sortedKeys(from) {
		if !to[name] {
			l.names = append(l.names, name)
		}
	}
	return l
}

// Error implements error.
func (r *removal) Error() string {
	return r.what() + "; if that is intended, confirm with " + r.confirm + ", or set rollout.allowRemoval: true in it"
}

// what says what goes.
func (r *removal) what() string {
	var parts []string
	for _, l := range r.losses {
		parts = append(parts, fmt.Sprintf("%d of %d %s (%s)", l.before-l.now, l.before, l.noun, someOf(l.names)))
	}
	if len(r.empty) > 0 && len(r.losses) == 0 {
		parts = append(parts, "all servers of "+someOf(r.empty))
	}
	return "this configuration takes away " + strings.Join(parts, " and ")
}

// protocolSuffix matches the protocol at the end of a key, which an address may follow.
var protocolSuffix = regexp.MustCompile("(?:" + httpSuffix + "|" + udpSuffix + "|" + tcpSuffix + ")([ ,]|$)")

// someOf joins the first names, without the protocols that are in their keys, and says how many there are beyond.
func someOf(keys []string) string {
	text := strings.Join(keys[:min(len(keys), namesShown)], ", ")
	if more := len(keys) - namesShown; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return protocolSuffix.ReplaceAllString(text, "$1")
}

// routersOf returns the routers that an entrypoint uses.
func routersOf(p *plan) map[string]bool {
	used := make(map[string]bool)
	for _, e := range p.entrypoints {
		for _, name := range e.routers {
			used[tcpKey(name)] = true
		}
		if e.http != nil {
			for _, r := range e.http.routes {
				used[httpKey(r.router)] = true
			}
		}
		if e.udp != nil {
			for _, name := range e.udp.routers {
				used[udpKey(name)] = true
			}
		}
	}
	return used
}

// serversOf returns the servers of all services. A source of discovery counts as one.
func serversOf(p *plan) map[string]bool {
	all := make(map[string]bool)
	for key, pool := range poolsOf(p) {
		for _, e := range pool.endpoints {
			all[key+" "+upstream.Show(e.Addr)] = true
		}
		for i := range pool.sources {
			all[fmt.Sprintf("%s discovery %d", key, i+1)] = true
		}
	}
	return all
}

func poolSizes(p *plan) map[string]int {
	sizes := make(map[string]int)
	for key, pool := range poolsOf(p) {
		sizes[key] = len(pool.endpoints) + len(pool.sources)
	}
	return sizes
}

// poolsOf returns the pools of a plan by their keys.
func poolsOf(p *plan) map[string]*poolPlan {
	all := make(map[string]*poolPlan)
	for key, s := range p.services {
		if s.pool != nil {
			all[key] = s.pool
		}
	}
	for name, s := range p.http.services {
		if s.pool != nil {
			all[httpKey(name)] = s.pool
		}
	}
	return all
}
