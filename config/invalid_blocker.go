package config

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/rule"
)

// A broken router is left out. If it may restrict access, blockers take its place: routers that match the requests that it was meant to match,
// and refuse them. Otherwise these requests would fall through to a broader router, which may have no login. Blockers are added after the other
// routers are checked, and are valid by construction. This is the same for the files and for all providers.

// unavailable is the name of the services of blockers, and of TLS options that no client can meet.
const unavailable = "unavailable@internal"

// Blocks reports whether the router only refuses the requests of a broken router.
func (r *HTTPRouter) Blocks() bool { return r.Service == unavailable }

// maxCopies bounds the blockers that copy the rule of another router. Their number is the product of the broken and the copied routers.
const maxCopies = 10_000

// blockers handles the broken routers of all protocols.
func (c *checker) blockers() {
	if len(c.problems) > 0 || len(c.leftOut)+len(c.skippedEntryPoints) == 0 {
		return
	}
	restrictions := c.restrictions()
	for _, protocol := range protocols {
		b := &blocking{checker: c, protocol: protocol, family: ruleFamily(protocol), restrictions: restrictions}
		b.leaveOutDependents()
		for _, at := range sortedKeys(c.leftOut) {
			if strings.HasPrefix(at, protocol+".routers.") && !c.leftOut[at].unblockable {
				b.replace(at, c.leftOut[at])
			}
		}
		for _, at := range sortedKeys(c.skippedEntryPoints) {
			if strings.HasPrefix(at, protocol+".routers.") {
				b.coverMisspelledEntryPoints(at)
			}
		}
		if b.index != nil && protocol != "udp" { // an excerpt has all UDP routers or none
			c.cfg.interacting = append(c.cfg.interacting, protocol)
		}
		if b.added > 0 {
			c.internalObject(unavailable, protocol+".services")
		}
	}
}

// blocking adds the blockers of one protocol.
type blocking struct {
	*checker
	protocol     string
	family       rule.Family
	restrictions *restrictions

	index         *routerIndex // of the routers that work; nil until it is needed
	added, copies int
	numbers       map[string]int // of the last blocker, by the path of the broken router
}

func (b *blocking) working() *routerIndex {
	if b.index == nil {
		b.index = b.indexRouters(b.protocol)
	}
	return b.index
}

// leaveOutDependents leaves out the routers that use a broken service or middleware of the files, and restrict nothing. The other ones stay, and
// their requests fail at the broken object.
func (b *blocking) leaveOutDependents() {
	for _, r := range b.routersOf(b.protocol) {
		service, broken := b.leftOut[b.protocol+".services."+r.service]
		if broken && b.cfg.likeTraefik() && strings.Contains(service.Path, ".servers[") { // Traefik has the router, and responds with 502
			continue
		}
		middlewares := r.middlewares
		if b.protocol == "http" {
			middlewares = b.cfg.HTTP.Unchained(middlewares)
		}
		broken = broken || slices.ContainsFunc(middlewares, func(name string) bool {
			_, out := b.leftOut[b.protocol+".middlewares."+name]
			return out
		})
		if !broken || len(r.parents) > 0 {
			continue
		}
		at := b.protocol + ".routers." + r.name
		if !b.restrictions.router(at, &readRouters(b.asWritten(b.protocol+".routers", r.name))[0]) {
			b.deleteRouter(b.protocol, r.name)
			delete(b.skippedEntryPoints, at)
		}
	}
}

// replace adds the blockers for a router that is left out.
func (b *blocking) replace(at string, o omission) {
	for i, w := range readRouters(o.written) {
		if !b.restrictions.router(at, &w) {
			continue
		}
		before := b.added
		if b.protocol == "udp" && len(w.rules) == 0 {
			b.place(at, &w, nil, 0)
		}
		unreadable := false
		for _, text := range w.rules {
			unreadable = !b.blockRule(at, &w, text, strings.HasSuffix(o.Path, ".rule")) || unreadable
		}
		inKernel := slices.ContainsFunc(b.declaredEntryPoints(at, &w), func(name string) bool {
			return b.cfg.UsesNftables(name) && len(b.working().rules[side{entryPoint: name}]) > 0
		})
		ruleMissing := len(w.rules) == 0 && w.unknownKey && b.protocol != "udp"
		if i == 0 && !objectid.HasProvider(at) && ((b.added == before && (unreadable || ruleMissing)) || inKernel) {
			b.report(tree.Path{Text: o.Path}, tree.Position{File: o.File, Line: o.Line, Col: o.Col},
				o.Message+"; onError cannot skip this router: it may restrict access, and weir cannot block its requests", o.Hint)
		}
	}
}

// blockRule blocks the requests for one rule. It reports whether it could tell which hosts the rule is for.
func (b *blocking) blockRule(at string, w *writtenRouter, text string, rejected bool) bool {
	meant := b.readRule(w, text, rejected)
	priority, err := strconv.Atoi(strings.TrimSpace(cmp.Or(w.priority, "0")))
	orphan := len(w.parents) > 0 && !b.blockBelowParents(at, w, meant.Possible, text)
	if len(w.parents) > 0 && !orphan {
		return true
	}
	if meant.Certain != nil && orphan {
		if _, any := rule.Hosts(meant.Certain); any { // the parent has the hosts
			meant.Certain, meant.Incomplete = nil, true
		}
	}
	if e := meant.Certain; e != nil {
		switch {
		case err != nil || orphan:
			priority = b.working().priorityAbove(e)
		case priority == 0 && (rejected || meant.Incomplete):
			priority = max(rule.Priority(text, e), rule.Priority(e.String(), e))
		case priority == 0:
			priority = rule.Priority(text, e)
		}
		b.place(at, w, e, priority)
	}
	if meant.Incomplete && w.service != "noop@internal" && w.service != "ping@internal" {
		// The hosts are unknown. What matters is that no other router leads to the same service.
		for _, r := range b.working().byService[objectid.Named(w.service).Key()] {
			b.blockBefore(at, r, meant.Possible)
		}
	}
	return !meant.Incomplete
}

func (b *blocking) readRule(w *writtenRouter, text string, rejected bool) rule.Recognized {
	if syntax := cmp.Or(w.syntax, b.defaultRuleSyntax); syntax != "" && !strings.EqualFold(syntax, "v3") {
		if converted, err := rule.FromV2(text); err == nil {
			text = converted
		}
	}
	if e, err := rule.Parse(text); err == nil && !rejected && rule.Check(e, b.family) == nil {
		return rule.Recognized{Certain: e, Possible: e}
	}
	if v2Matcher.MatchString(text) && !ambiguousMatcher.MatchString(text) {
		converted, _ := rule.FromV2(text) // after an error, it is empty and so invalid
		if e, err := rule.Parse(converted); err == nil && rule.Check(e, b.family) == nil {
			return rule.Recognized{Certain: e, Possible: e}
		}
	}
	return rule.Recognize(text, b.family)
}

// The meaning of a rule is clear if it has a matcher that only Traefik v2 has, and none that v3 reads differently.
var (
	v2Matcher        = regexp.MustCompile(`\b(Headers|HeadersRegexp|HostHeader)\(`)
	ambiguousMatcher = regexp.MustCompile(`(?i)(Host|Path)Regexp|Query`)
)

// blockBelowParents blocks the requests that a router would get from its parents. e is nil for all of them. It returns false if a parent is unknown.
func (b *blocking) blockBelowParents(at string, w *writtenRouter, e rule.Expr, text string) (known bool) {
	known = true
	for _, written := range w.parents {
		name := b.parentName(at, written)
		parent := b.working().byName[name]
		switch {
		case b.isLeftOutParent(name): // its blocker covers this router
		case parent == nil || !b.confinementAt(at).allowsReference(name, objectid.ProviderOf(at)) ||
			b.ways[name] > b.waysLeft:
			known = false
		case parent.service == "":
			b.waysLeft -= b.ways[name]
			priority, err := strconv.Atoi(cmp.Or(w.priority, "0"))
			if e == nil || err != nil {
				priority = math.MaxInt32
			}
			b.add(at, routerView{parents: []string{name}, priority: cmp.Or(priority, len(text))}, cmp.Or[rule.Expr](e, b.anyHost()))
		case parent.service != unavailable:
			b.blockBefore(at, parent, e)
		}
	}
	return known
}

func (b *blocking) anyHost() rule.Expr {
	return rule.MatchHost(b.family, rule.HostPattern{Kind: rule.Any, Name: "*"})
}

// blockBefore blocks the requests of a working router that also match e. e is nil for all of them.
func (b *blocking) blockBefore(at string, r *indexedRouter, e rule.Expr) {
	if r.expr == nil || b.copies == maxCopies {
		return
	}
	b.copies++
	limits, provider := b.confinementAt(at), objectid.ProviderOf(at)
	view := routerView{priority: above(r.priority), tls: r.tls}
	view.entryPoints = slices.DeleteFunc(slices.Clone(r.entryPoints), func(name string) bool { return !limits.allowsEntryPoint(name, provider) })
	view.parents = slices.DeleteFunc(slices.Clone(r.parents), func(name string) bool { return !limits.allowsReference(name, provider) || b.ways[name] > b.waysLeft })
	for _, name := range view.parents {
		b.waysLeft -= b.ways[name]
	}
	if both := rule.AllOf(r.expr, e); rule.CanMatch(both) {
		b.add(at, view, both)
	}
}

// add adds blockers for the broken router at a path, within the confinement of its provider. e is nil only for UDP routers without a rule.
func (b *blocking) add(at string, view routerView, e rule.Expr) {
	view.entryPoints = slices.DeleteFunc(slices.Clone(view.entryPoints), func(name string) bool { return !b.canBlockOn(name, e, view.tls) })
	if len(view.entryPoints)+len(view.parents) == 0 {
		return
	}
	texts := []string{""}
	if e != nil && len(view.parents) == 0 {
		texts = b.ruleTexts(b.confinementAt(at).narrow(e, b.family))
	} else if e != nil {
		texts = b.ruleTexts(e)
	}
	for _, view.rule = range texts {
		view.name = b.nextName(at)
		b.addBlocker(b.protocol, view)
		b.added++
	}
}

// ruleTexts returns the text of e, which may be nil. If that is too long for a rule, it returns a rule for each of its hosts.
func (b *blocking) ruleTexts(e rule.Expr) (texts []string) {
	if e == nil {
		return nil
	}
	if _, err := rule.Parse(e.String()); err == nil {
		return []string{e.String()}
	}
	hosts, _ := rule.Hosts(e)
	for _, host := range hosts {
		texts = append(texts, rule.MatchHost(b.family, host).String())
	}
	return texts
}

// nextName returns the name of a broken router for its first blocker, and numbered names such as admin#2@docker for further ones.
func (b *blocking) nextName(at string) string {
	id := objectid.Parse(at)
	for {
		addTo(&b.numbers, at, b.numbers[at]+1)
		if _, leftOut := b.leftOut[at]; leftOut && b.numbers[at] == 1 {
			return id.Name
		}
		numbered := id.Numbered(b.numbers[at]).Name
		if b.asWritten(b.protocol+".routers", numbered) == nil {
			return numbered
		}
	}
}
