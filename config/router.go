package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/rule"
)

var protocols = []string{"http", "tcp", "udp"}

func ruleFamily(protocol string) rule.Family {
	if protocol == "http" {
		return rule.HTTP
	}
	return rule.TCP
}

func networkOf(protocol string) string {
	if protocol == "udp" {
		return "udp"
	}
	return "tcp"
}

// routerView has what the routers of all protocols have in common.
type routerView struct {
	name, rule, service  string
	priority             int // 0 = by the rule
	entryPoints, parents []string
	middlewares          []string
	tls                  bool
}

// routersOf returns the routers of a protocol, sorted by name.
func (c *checker) routersOf(protocol string) (all []routerView) {
	switch cfg := c.cfg; {
	case protocol == "http" && cfg.HTTP != nil:
		all = make([]routerView, 0, len(cfg.HTTP.Routers))
		for name, r := range sorted(cfg.HTTP.Routers) {
			all = append(all, routerView{name, r.Rule, r.Service, r.Priority, r.EntryPoints, r.ParentRefs, r.Middlewares, r.TLS != nil})
		}
	case protocol == "tcp":
		for name, r := range sorted(cfg.TCP.Routers) {
			all = append(all, routerView{name, r.Rule, r.Service, r.Priority, r.EntryPoints, nil, r.Middlewares, r.TLS != nil})
		}
	case protocol == "udp" && cfg.UDP != nil:
		for name, r := range sorted(cfg.UDP.Routers) {
			all = append(all, routerView{name, r.Rule, r.Service, r.Priority, r.EntryPoints, nil, r.Middlewares, false})
		}
	}
	return all
}

// addBlocker adds a router that refuses everything it matches.
func (c *checker) addBlocker(protocol string, r routerView) {
	switch protocol {
	case "http":
		blocker := &HTTPRouter{Rule: r.rule, Priority: r.priority, EntryPoints: r.entryPoints, ParentRefs: r.parents, Service: unavailable}
		if r.tls {
			blocker.TLS = new(HTTPRouterTLS)
		}
		addTo(&c.cfg.HTTP.Routers, r.name, blocker)
		for _, name := range r.parents {
			parent := c.cfg.HTTP.Routers[name]
			at, _ := slices.BinarySearch(parent.Below, r.name)
			parent.Below = slices.Insert(parent.Below, at, r.name)
		}
	case "tcp":
		blocker := &TCPRouter{Rule: r.rule, Priority: r.priority, EntryPoints: r.entryPoints, Service: unavailable}
		if r.tls {
			blocker.TLS = &RouterTLS{Passthrough: !readsPostgres(r.rule)}
		}
		addTo(&c.cfg.TCP.Routers, r.name, blocker)
	case "udp":
		addTo(&c.cfg.UDP.Routers, r.name, &UDPRouter{Rule: r.rule, Priority: r.priority, EntryPoints: r.entryPoints, Service: unavailable})
	}
}

func (c *checker) deleteRouter(protocol, name string) {
	switch protocol {
	case "http":
		delete(c.cfg.HTTP.Routers, name)
	case "tcp":
		delete(c.cfg.TCP.Routers, name)
	case "udp":
		delete(c.cfg.UDP.Routers, name)
	}
}

// routerEntryPoints checks the entrypoints of the router at a path, and sets the default ones if it names none. Routers of providers, and those
// of the files with onError: skip, skip an entrypoint that they cannot use.
func (c *checker) routerEntryPoints(router string, names *[]string, network string) {
	at := router + ".entryPoints"
	if len(*names) == 0 {
		c.useDefaultEntryPoints(at, names, network)
		return
	}
	if c.brokenAt(entryPoints) {
		return
	}
	tolerant := c.skips || objectid.HasProvider(router)
	var usable []string
	var first Problem
	for i, name := range *names {
		here, hint := fmt.Sprintf("%s[%d]", at, i), ""
		name = objectid.Named(name).Key()
		message := c.entryPointProblem(router, name, network)
		switch {
		case c.cfg.EntryPoints[name] == nil:
			hint = hintForMissing(c, name, entryPoints, c.cfg.EntryPoints)
		case slices.Contains(usable, name):
			message = fmt.Sprintf("%q is listed twice", name)
		}
		switch {
		case message == "":
			usable = append(usable, name)
		case tolerant:
			c.warn(here, message+"; the router skips this entrypoint", hint)
			addTo(&c.skippedEntryPoints, router, append(c.skippedEntryPoints[router], name))
			if first.Path == "" {
				first = Problem{Path: here, Message: message, Hint: hint}
			}
		default:
			c.fail(here, message, hint)
			usable = append(usable, name) // keeps the positions for later problems
		}
	}
	*names = usable
	if len(usable) == 0 {
		c.fail(first.Path, first.Message, first.Hint)
	}
}

// entryPointProblem returns why the router at a path cannot use an entrypoint, or "".
func (c *checker) entryPointProblem(router, name, network string) string {
	e := c.cfg.EntryPoints[name]
	if e == nil {
		return fmt.Sprintf("no %q in entryPoints", abbreviated(name))
	}
	if l, err := ParseListen(e.Address); err == nil && l.Network != network {
		return fmt.Sprintf("%q listens on %s and this router is for %s", name, l.Network, network)
	}
	if !c.confinementAt(router).allowsEntryPoint(name, objectid.ProviderOf(router)) {
		return fmt.Sprintf("providers.confinement does not allow the entrypoint %q", name)
	}
	return ""
}

func (c *checker) useDefaultEntryPoints(at string, names *[]string, network string) {
	*names = c.defaultEntryPointsOf(at, network)
	if len(*names) > 0 || c.brokenWithin(entryPoints) || c.brokenAt(entryPoints) {
		return
	}
	hint := "add one to entryPoints"
	if c.confinementAt(at) != nil {
		hint += " and to providers.confinement"
	}
	if network == "udp" {
		hint += `, with an address that ends in /udp`
	}
	c.report(tree.Path{Text: at}, c.cfg.positionOf(at), "there is no "+strings.ToUpper(network)+" entrypoint to listen on", hint)
}

// defaultEntryPointsOf returns the default entrypoints that the router at a path may use. If confinement allows none of them, it returns the
// allowed entrypoints.
func (c *checker) defaultEntryPointsOf(router, network string) []string {
	names := c.defaultEntryPoints(network)
	limits := c.confinementAt(router)
	if limits == nil || limits.EntryPoints == nil {
		return names
	}
	unusable := func(name string) bool { return c.entryPointProblem(router, name, network) != "" }
	if names = slices.DeleteFunc(names, unusable); len(names) == 0 {
		return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(limits.EntryPoints))), unusable)
	}
	return names
}

// defaultEntryPoints returns the entrypoints of the network that are marked
// asDefault, or all if none is. UDP entrypoints cannot be marked. As in Traefik, an
// entrypoint called traefik is only used by routers that name it: there it has the
// dashboard. Those of providers are for their own routers.
func (c *checker) defaultEntryPoints(network string) []string {
	names, cached := c.defaultsByNetwork[network]
	if !cached {
		names = defaultEntryPointsIn(c.cfg.EntryPoints, network)
		addTo(&c.defaultsByNetwork, network, names)
	}
	return slices.Clone(names)
}

func defaultEntryPointsIn(entryPoints map[string]*EntryPoint, network string) []string {
	var marked, all []string
	for name, e := range sorted(entryPoints) {
		if e.Listen().Network != network || objectid.HasProvider(name) || e.Dedicated {
			continue
		}
		all = append(all, name)
		if e.AsDefault {
			marked = append(marked, name)
		}
	}
	if len(marked) > 0 {
		return marked
	}
	if len(all) > 1 {
		all = slices.DeleteFunc(all, func(name string) bool { return name == "traefik" })
	}
	return all
}

// rule checks a router's rule. tls is true if the router accepts TLS connections.
func (c *checker) rule(at, written string, family rule.Family, tls bool) {
	if written == "" {
		return // reported as missing
	}
	expr, err := rule.Parse(written)
	if err != nil {
		var wrong *rule.Error
		if !errors.As(err, &wrong) {
			wrong = &rule.Error{Message: err.Error()}
		}
		reportRuleError(c, at, wrong)
		return
	}
	for _, wrong := range rule.Check(expr, family) {
		reportRuleError(c, at, wrong)
	}
	warnOfV2Syntax(c, at, expr)
	if family != rule.TCP || tls {
		return
	}
	for m := range rule.Matches(expr) {
		if m.Name == "ClientIP" || m.ReadsPostgres() || (m.Name == "HostSNI" && len(m.Args) == 1 && m.Args[0] == "*") {
			continue
		}
		reportRuleError(c, at, &rule.Error{
			Offset:  m.Offset,
			Message: m.String() + " matches only TLS connections, which this router does not accept",
			Hint:    "add tls: {} to terminate TLS, or tls: { passthrough: true }",
		})
		return
	}
}

// readsPostgres reports whether a rule can be parsed and reads PostgreSQL's startup message.
func readsPostgres(written string) bool {
	expr, err := rule.Parse(written)
	return err == nil && rule.ReadsPostgres(expr)
}

// postgresMatcher finds such matchers in a rule that may have errors.
var postgresMatcher = regexp.MustCompile(`(?i)postgres\w*\s*\(`)

// inBraces is how arguments had expressions in Traefik v2, such as {id:[0-9]+}.
var inBraces = regexp.MustCompile(`\{[A-Za-z_]\w*(:[^}]*)?\}`)

// warnOfV2Syntax warns of such arguments: they match only the braces themselves.
func warnOfV2Syntax(c *checker, at string, expr rule.Expr) {
	for m := range rule.Matches(expr) {
		switch m.Name {
		case "Path", "PathPrefix", "HostRegexp", "HostSNIRegexp":
			if found := inBraces.FindString(m.Args[0]); found != "" {
				c.warn(at, fmt.Sprintf("%s matches only these characters: expressions in braces are the syntax of Traefik v2", abbreviated(found)),
					"add ruleSyntax: v2 to the router")
				return
			}
		}
	}
}

// reportRuleError reports a problem in a rule. Unlike fail, it reports several for one
// value.
func reportRuleError(c *checker, at string, wrong *rule.Error) {
	c.report(tree.Path{Text: at}, c.cfg.positionOf(at),
		fmt.Sprintf("%s, at character %d of the rule", wrong.Message, wrong.Offset+1), wrong.Hint)
}

// sameRules warns of routers that match the same traffic with the same priority. Only the first of them is ever used.
func (c *checker) sameRules(protocol string) {
	type routeKey struct {
		entryPoint, rule string
		tls              bool
		priority         int
	}
	routers := slices.DeleteFunc(c.routersOf(protocol),
		func(r routerView) bool { return r.rule == "" || r.service == unavailable })
	if protocol != "udp" {
		ranks := make(map[string]int) // by provider
		for _, r := range routers {
			if _, known := ranks[objectid.ProviderOf(r.name)]; !known {
				ranks[objectid.ProviderOf(r.name)] = c.cfg.Providers.Rank(r.name)
			}
		}
		slices.SortStableFunc(routers, func(a, b routerView) int {
			return ranks[objectid.ProviderOf(a.name)] - ranks[objectid.ProviderOf(b.name)]
		})
	}
	taken := make(map[routeKey]string, len(routers)) // name of the first router
	for _, r := range routers {
		for _, e := range r.entryPoints {
			key := routeKey{e, strings.TrimSpace(r.rule), r.tls, r.priority}
			if first, twice := taken[key]; twice {
				c.warnf(protocol+".routers."+r.name+".rule", "change a rule or a priority",
					"duplicates the rule of %s.routers.%s, which gets all matching traffic of entrypoint %s", protocol, first, e)
				break
			}
			taken[key] = r.name
		}
	}
}
