package config

import (
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/spelling"
)

// place adds blockers on the entrypoints that a broken router was meant for. Where it has to guess, it chooses only entrypoints that have other
// routers to fall through to: a blocker must not change how an entrypoint treats other protocols.
func (b *blocking) place(at string, w *writtenRouter, e rule.Expr, priority int) {
	declared, guessed := b.declaredEntryPoints(at, w), b.misspelledEntryPoints(at, w.entryPoints)
	if len(w.parents) > 0 && len(w.entryPoints) == 0 { // the unknown parent has the entrypoints and TLS
		declared, guessed = nil, b.usableEntryPoints(at, sortedKeys(b.cfg.EntryPoints))
	}
	tls := w.tls != nil || (b.protocol == "tcp" && needsTLS(e))
	tlsUnknown := len(w.parents) > 0 || (w.tls != nil && w.tls.Kind != tree.Mapping && !strings.EqualFold(w.tls.Value, "true"))
	for _, secure := range []bool{tls, !tls} {
		view := routerView{priority: priority, tls: secure}
		candidates := guessed
		switch {
		case secure == tls:
			view.entryPoints = declared
		case tlsUnknown:
			candidates = slices.Concat(declared, guessed)
		default:
			continue
		}
		view.entryPoints = slices.Concat(view.entryPoints, b.exposed(candidates, secure, e))
		b.add(at, view, e)
	}
}

// coverMisspelledEntryPoints adds blockers for a working router that has skipped an entrypoint.
func (b *blocking) coverMisspelledEntryPoints(at string) {
	name := objectid.Parse(at).Name
	if len(b.misspelledEntryPoints(at, b.skippedEntryPoints[at])) == 0 {
		return
	}
	r := b.working().byName[name]
	if r == nil || r.expr == nil || !b.restrictions.router(at, &readRouters(b.asWritten(b.protocol+".routers", name))[0]) {
		return
	}
	guessed := b.misspelledEntryPoints(at, slices.Concat(r.entryPoints, b.skippedEntryPoints[at]))
	b.add(at, routerView{priority: r.priority, tls: r.tls, entryPoints: b.exposed(guessed, r.tls, r.expr)}, r.expr)
}

// declaredEntryPoints returns the entrypoints of a broken router that it can use.
func (b *blocking) declaredEntryPoints(at string, w *writtenRouter) []string {
	if len(w.entryPoints) == 0 {
		return b.defaultEntryPointsOf(at, networkOf(b.protocol))
	}
	return b.usableEntryPoints(at, w.entryPoints)
}

func (b *blocking) usableEntryPoints(at string, names []string) (usable []string) {
	for _, name := range names {
		name = objectid.Named(strings.TrimSpace(name)).Key()
		if b.entryPointProblem(at, name, networkOf(b.protocol)) == "" && !slices.Contains(usable, name) {
			usable = append(usable, name)
		}
	}
	return usable
}

// misspelledEntryPoints returns the entrypoints that the unknown ones among names probably mean. Any other unknown name is taken for an
// entrypoint of another proxy that reads the same labels.
func (b *blocking) misspelledEntryPoints(at string, names []string) []string {
	if !slices.ContainsFunc(names, func(name string) bool { return b.cfg.EntryPoints[name] == nil }) {
		return nil
	}
	var meant []string
	for _, known := range sortedKeys(b.cfg.EntryPoints) {
		if !slices.Contains(names, known) && slices.ContainsFunc(names, func(name string) bool {
			// A name with spaces is a list that lacks its commas.
			return b.cfg.EntryPoints[name] == nil && slices.ContainsFunc(strings.FieldsFunc(name, isSeparator), func(part string) bool { return spelling.IsMisspelling(part, known) })
		}) {
			meant = append(meant, known)
		}
	}
	return b.usableEntryPoints(at, meant)
}

func isSeparator(r rune) bool { return strings.ContainsRune(" \t,;[]\"'", r) }

// exposed returns the entrypoints on which requests for the rule e could fall through. An entrypoint that has a router with the same rule is
// not among them: that router is meant to serve these requests there.
func (b *blocking) exposed(entryPoints []string, tls bool, e rule.Expr) []string {
	if e == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(entryPoints), func(name string) bool {
		rules := b.working().rules[b.sideOf(b.protocol, name, tls)]
		return len(rules) == 0 || rules[e.String()]
	})
}

// canBlockOn reports whether an entrypoint can have a blocker with the rule e.
func (b *blocking) canBlockOn(entryPoint string, e rule.Expr, tls bool) bool {
	ep := b.cfg.EntryPoints[entryPoint]
	switch {
	case ep.ForwardsInKernel() && (b.protocol != "tcp" || b.cfg.UsesNftables(entryPoint)):
		return false
	case b.protocol == "tcp":
		return tls || (ep.Protocol == "" && !needsTLS(e))
	case b.protocol == "udp" && e == nil: // an entrypoint has at most one router without a rule
		side := side{entryPoint: entryPoint}
		taken := b.working().rules[side][""]
		b.working().addRule(side, "")
		return !taken && !b.flowless[entryPoint]
	case b.protocol == "udp":
		return !b.flowless[entryPoint]
	}
	return true
}

// needsTLS reports whether a TCP rule looks at the ClientHello.
func needsTLS(e rule.Expr) bool {
	for m := range rule.Matches(e) {
		if m.Name != "ClientIP" && !m.ReadsPostgres() && (m.Name != "HostSNI" || m.Args[0] != "*") {
			return true
		}
	}
	return false
}
