package snippet

import (
	"slices"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// Route is a path of an Ingress with the snippets that apply to it.
type Route struct {
	Server, Location *Snippet
	Prefix           string                // the literal start of the path; it overrides shorter server locations
	Exact            bool                  // only an exact server location overrides the path
	Rewrite          []dynamic.RequestRule // runs after the snippet's own rewrites
	HasAllowList     bool                  // an annotation replaces the server's allow and deny directives
	SatisfyAny       bool                  // Access must refuse every client that it does not list
}

// Phases are the rules of a route. Each list of request rules needs a middleware of its own, in this order.
type Phases struct {
	Rewrite  []dynamic.RequestRule  // selects a location and runs its rewrite directives
	Content  []dynamic.RequestRule  // ends the requests in locations without a server
	Access   []dynamic.RequestRule  // allow and deny
	Proxy    []dynamic.RequestRule  // runs after authentication
	Response []dynamic.ResponseRule // belongs to the middleware for Rewrite
}

// ServerRules returns the rules of a server snippet that run before a location is selected.
func (s *Snippet) ServerRules() (r dynamic.Rules) {
	r.Request = slices.Clone(s.root.rewritePhase())
	if s.Reroutes {
		r.Request = append(r.Request, rerouteIfPending)
	}
	for _, name := range responseDirectives {
		for _, own := range s.root.response[name] {
			own.When = append(dynamic.When(is(inBlock, "")), own.When...)
			r.Response = append(r.Response, own)
		}
	}
	return r
}

// tree is the nesting of blocks for one route. The route's own location, main, is a child of the server.
type tree struct {
	server, main *block
	competing    []*block // the server's locations that can override main
}

func (t *tree) children(b *block) []*block {
	if b == t.server {
		return append([]*block{t.main}, t.competing...)
	}
	return slices.Concat(b.ifs, b.locations)
}

// below returns a block and its descendants, parents first, without the blocks that have a certain directive.
func (t *tree) below(b *block, without string) []*block {
	all := []*block{b}
	for _, child := range t.children(b) {
		if without == moreHeaders || child.response[without] == nil {
			all = append(all, t.below(child, without)...)
		}
	}
	return all
}

// inheriting returns the condition that a block's directive applies to a request.
func (t *tree) inheriting(b *block, directive string) []dynamic.Condition {
	var ids []string
	for _, heir := range t.below(b, directive) {
		ids = append(ids, heir.id)
	}
	if !t.needsState() {
		return nil
	}
	return dynamic.When(is(inBlock, ids...))
}

func (t *tree) needsState() bool {
	return len(t.competing)+len(t.main.ifs)+len(t.main.locations)+len(t.server.response) > 0
}

// Phases returns the rules of the route.
func (r Route) Phases() (p Phases) {
	t := &tree{server: r.Server.root, main: r.Location.root}
	for _, b := range t.server.locations {
		if m := b.match; m.modifier == "=" || (!r.Exact && (m.isRegex() || len(m.path) >= len(r.Prefix))) {
			t.competing = append(t.competing, b)
		}
	}
	p.Rewrite, p.Access = r.rewritePhase(t), denials(r.accessList())
	for _, b := range t.below(t.server, "") {
		when := t.inheriting(b, "")
		p.Content = append(p.Content, under(when, t.contentPhase(b)...)...)
		if len(b.authValues)+len(b.proxyHeaders) > 0 {
			p.Proxy = append(p.Proxy, dynamic.RequestRule{When: when, Set: b.authValues, Headers: b.proxyHeaders})
		}
	}
	for _, name := range responseDirectives {
		for _, b := range t.below(t.server, "") {
			for _, own := range b.response[name] {
				own.When = append(t.inheriting(b, name), own.When...)
				p.Response = append(p.Response, own)
			}
		}
	}
	return p
}

func (r Route) rewritePhase(t *tree) (rules []dynamic.RequestRule) {
	reroutes := r.Server.Reroutes || r.Location.Reroutes
	own := slices.Concat(t.main.rewritePhase(), r.Rewrite)
	if !t.needsState() && !reroutes {
		return own
	}
	start := map[string]string{inLocation: t.main.id, inBlock: t.main.id, inIf: "", pending: ""}
	rules = slices.Concat([]dynamic.RequestRule{{Set: start}}, selectLocation(t.main, t.competing),
		selectLocation(t.main, t.main.locations), under(dynamic.When(is(inLocation, t.main.id)), own...))
	for _, b := range slices.Concat(t.competing, t.main.locations) {
		rules = append(rules, under(dynamic.When(is(inLocation, b.id)), b.rewritePhase()...)...)
	}
	if reroutes {
		rules = append(rules, rerouteIfPending)
	}
	return rules
}

func (t *tree) contentPhase(b *block) []dynamic.RequestRule {
	rules := slices.Clone(b.methodLimits)
	if b.parent != nil && !b.isIf {
		rules = append(rules, denials(b.access)...)
		if !b.proxied { // nginx looks for a file
			rules = append(rules, dynamic.RequestRule{Status: 404})
		}
	}
	if len(b.inputHeaders) > 0 {
		rules = append(rules, dynamic.RequestRule{Headers: b.inputHeaders})
	}
	return rules
}

func (r Route) accessList() []accessEntry {
	list := r.Location.root.access
	if len(list) == 0 && !r.HasAllowList {
		list = r.Server.root.access
	}
	if len(list) > 0 && r.SatisfyAny {
		return append(slices.Clip(list), accessEntry{})
	}
	return list
}
