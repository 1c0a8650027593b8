package gateway

import (
	"cmp"
	"slices"
	"strings"
)

// parent is a parentRef of a route, with the listeners that accept the route.
type parent struct {
	ref              ParentReference
	listeners        []attachment
	accepted         verdict
	resolved         verdict
	partiallyInvalid string // message of the PartiallyInvalid condition
	terminates       bool   // the route is a TLSRoute, and all these listeners terminate TLS
}

// attachment is a listener that accepts a route for some hosts. The empty host means all hosts.
type attachment struct {
	*listener
	hosts []string
}

// attach attaches a route to its listeners. It returns the parents that weir serves.
func (t *translator) attach(r *Route) (parents []*parent) {
	for _, ref := range r.Spec.ParentRefs {
		own := t.parent(r, ref)
		if own == nil {
			continue
		}
		p := &parent{ref: ref}
		t.choose(r, p, own)
		parents = append(parents, p)
	}
	counted := make(map[*listener]bool)
	for _, p := range parents {
		for _, l := range p.listeners {
			if counted[l.listener] {
				continue
			}
			counted[l.listener] = true
			t.deps.mark(attachedFact.of(l.id))
			for _, host := range l.hosts {
				l.routes[r.Kind].add(host, r)
				t.deps.write(hostFact.of(host, l.id, r.Kind))
				for _, pattern := range patternsFor(host) {
					t.deps.write(belowFact.of(pattern, l.id, r.Kind))
				}
			}
		}
	}
	return parents
}

// parent returns the object that a parentRef refers to, or nil if weir does not serve it.
func (t *translator) parent(r *Route, ref ParentReference) *holder {
	at := or(ref.Namespace, r.Metadata.Namespace) + "/" + ref.Name
	if or(ref.Group, group) != group {
		return nil
	}
	switch or(ref.Kind, "Gateway") {
	case "Gateway":
		if g := t.gateways[at]; g != nil {
			return g.own
		}
	case "ListenerSet":
		if s := t.sets[at]; s != nil {
			return s.own
		}
	}
	return nil
}

// choose finds the listeners of a parent that accept a route.
func (t *translator) choose(r *Route, p *parent, own *holder) {
	named, allowed := false, false
	for _, l := range own.listeners {
		if (p.ref.SectionName != nil && *p.ref.SectionName != l.Name) || (p.ref.Port != nil && *p.ref.Port != l.Port) {
			continue
		}
		named = true
		if !slices.Contains(l.kinds, r.Kind) || !t.allows(l, r.Metadata.Namespace) {
			continue
		}
		allowed = true
		hosts := commonHosts(l.Hostname, r.Spec.Hostnames)
		if host, other := l.taken(t.deps, r, hosts); other != nil {
			p.accepted.fail("HostnameConflict", "%s has the host name %q already, and a host has either a GRPCRoute "+
				"or HTTPRoutes", other, cmp.Or(host, "*"))
			continue
		}
		if len(hosts) > 0 {
			p.listeners = append(p.listeners, attachment{l, hosts})
		}
	}
	switch {
	case len(p.listeners) > 0:
		p.accepted = verdict{}
	case !p.accepted.ok():
	case !named:
		p.accepted.fail("NoMatchingParent", "the gateway has no listener with this name and port")
	case !allowed:
		p.accepted.fail("NotAllowedByListeners",
			"no listener takes a %s of the namespace %s", r.Kind, r.Metadata.Namespace)
	default:
		p.accepted.fail("NoMatchingListenerHostname", "no listener has a host name of the route")
	}
}

// taken returns an older route of the other HTTP kind that shares a host, which the Gateway API forbids.
func (l *listener) taken(d *dependencies, r *Route, hosts []string) (string, *Route) {
	kind := map[string]string{"HTTPRoute": "GRPCRoute", "GRPCRoute": "HTTPRoute"}[r.Kind]
	others := l.routes[kind]
	if others == nil {
		return "", nil
	}
	for _, host := range hosts {
		for _, name := range append(patternsFor(host), host) {
			d.read(hostFact.of(name, l.id, kind))
		}
		if isPattern(host) {
			d.read(belowFact.of(host, l.id, kind))
		}
		if o := others.find(host); o.route != nil {
			return o.host, o.route
		}
	}
	return "", nil
}

func (t *translator) allows(l *listener, namespace string) bool {
	return t.selects(l.AllowedRoutes.Namespaces, "Same", l.holder.Metadata.Namespace, namespace)
}

// selects reports whether the filter of an object in own selects namespace. otherwise is the default for f.From.
func (t *translator) selects(f NamespaceFilter, otherwise, own, namespace string) bool {
	switch cmp.Or(f.From, otherwise) {
	case "All":
		return true
	case "Same":
		return namespace == own
	case "Selector":
		n := t.namespaces.get("/" + namespace)
		return n != nil && f.Selector != nil && f.Selector.matches(n.Metadata.Labels)
	}
	return false
}

// commonHosts intersects the hosts of a listener and a route. The empty host means all hosts.
func commonHosts(listener string, route []string) (hosts []string) {
	if len(route) == 0 {
		return []string{strings.ToLower(listener)}
	}
	for _, host := range route {
		switch {
		case listener == "" || covers(listener, host):
			hosts = append(hosts, strings.ToLower(host))
		case covers(host, listener):
			hosts = append(hosts, strings.ToLower(listener))
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// covers reports whether a pattern such as *.example.com covers a host or pattern. The * matches one or more labels.
func covers(pattern, host string) bool {
	pattern, host = strings.ToLower(pattern), strings.ToLower(host)
	suffix, wild := strings.CutPrefix(pattern, "*")
	return pattern == host || (wild && strings.HasSuffix(host, suffix) && len(host) > len(suffix))
}

// isPattern reports whether a host may cover other hosts.
func isPattern(host string) bool { return host == "" || host[0] == '*' }

// patternsFor returns the patterns that cover a host or pattern, longest first: *.b.example, *.example and "".
func patternsFor(host string) (all []string) {
	for rest, more := host, host != ""; more; {
		if _, rest, more = strings.Cut(rest, "."); more && "*."+rest != host {
			all = append(all, "*."+rest)
		}
	}
	if host != "" {
		all = append(all, "")
	}
	return all
}

// hostIndex finds a route with an overlapping host in constant time.
type hostIndex struct {
	at    map[string]hostOwner // by host or pattern
	below map[string]hostOwner // by pattern: the first host that it covers
}

// hostOwner is the first route that has a host.
type hostOwner struct {
	host  string
	route *Route
}

func (x *hostIndex) add(host string, r *Route) {
	if _, has := x.at[host]; has {
		return
	}
	if x.at == nil {
		x.at, x.below = make(map[string]hostOwner), make(map[string]hostOwner)
	}
	x.at[host] = hostOwner{host, r}
	for _, pattern := range patternsFor(host) {
		if _, has := x.below[pattern]; !has {
			x.below[pattern] = hostOwner{host, r}
		}
	}
}

// find returns a route whose host overlaps the given host or pattern. The route is nil if there is none.
func (x *hostIndex) find(host string) hostOwner {
	if len(x.at) == 0 {
		return hostOwner{}
	}
	if o, has := x.at[host]; has {
		return o
	}
	for _, pattern := range patternsFor(host) {
		if o, has := x.at[pattern]; has {
			return o
		}
	}
	return x.below[host]
}
