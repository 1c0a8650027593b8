package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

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
	tolerant := c.skips || isProvided(router)
	var usable []string
	var first Problem
	for i, name := range *names {
		here, hint := fmt.Sprintf("%s[%d]", at, i), ""
		name = strings.TrimSuffix(name, "@file")
		message := c.entryPointProblem(router, name, network)
		switch {
		case c.cfg.EntryPoints[name] == nil:
			hint = missingHint(name, entryPoints, sortedKeys(c.cfg.EntryPoints))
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
	if *names = usable; len(usable) == 0 {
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
	if !c.confinementAt(router).allowsEntryPoint(name, providerOf(router)) {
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
	c.report(tree.Path{Text: at}, c.positionOf(at), "there is no "+strings.ToUpper(network)+" entrypoint to listen on", hint)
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
	var marked, all []string
	for _, name := range sortedKeys(c.cfg.EntryPoints) {
		e := c.cfg.EntryPoints[name]
		if e.Listen().Network != network || isProvided(name) {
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
