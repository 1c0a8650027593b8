package gateway

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// holder is an object that has listeners: a Gateway or a ListenerSet.
type holder struct {
	*kubernetes.Base
	kind      string
	status    []ListenerStatus // as it is in the cluster
	listeners []*listener
}

// gateway is a Gateway that weir serves.
type gateway struct {
	*Gateway
	own        *holder
	sets       []*listenerSet
	listeners  []*listener // its own, then those of the sets: of those that contradict each other, the first one wins
	address    netip.Addr  // of its own; zero = it shares those of weir
	refused    verdict
	programmed verdict
	resolved   verdict           // what the gateway itself refers to
	shows      *Secret           // certificate for servers; nil = none
	hostnames  map[portHost]bool // of the listeners, see hides; nil = not known yet
}

// listener is a listener of a gateway, and whether it can be used.
type listener struct {
	*Listener
	gateway     *gateway
	holder      *holder
	place       string // of its port, in names: those of gateways that share addresses have the same one
	entrypoints []string
	kinds       []string              // of the routes that it accepts
	routes      map[string]*hostIndex // that it has accepted, by kind
	attached    int                   // number of these

	accepted   verdict // the listener itself
	resolved   verdict // what it refers to
	conflicted bool
	closed     bool   // its TLS settings cannot be used, so no other listener may serve its hosts
	tlsOptions string // name of TLS settings; empty = the default ones
}

// verdict is a condition that holds, or does not for a reason. The zero verdict holds.
type verdict struct{ reason, message string }

func (v verdict) ok() bool { return v.reason == "" }

// fail sets a verdict. The first reason stays.
func (v *verdict) fail(reason, format string, args ...any) {
	if v.ok() {
		*v = verdict{reason, fmt.Sprintf(format, args...)}
	}
}

// works reports whether requests reach routes through the listener.
func (l *listener) works() bool {
	return len(l.entrypoints) > 0 && l.accepted.ok() && (l.resolved.ok() || l.resolved.reason == invalidKinds)
}

const invalidKinds = "InvalidRouteKinds"

// passthrough reports whether encrypted connections are forwarded as they are.
func (l *listener) passthrough() bool { return l.TLS != nil && l.TLS.Mode == "Passthrough" }

// kindsOf are the kinds of routes for each protocol of listeners.
var kindsOf = map[string][]string{
	"HTTP": {"HTTPRoute", "GRPCRoute"}, "HTTPS": {"HTTPRoute", "GRPCRoute"}, "TLS": {"TLSRoute"}, "TCP": {"TCPRoute"}, "UDP": {"UDPRoute"},
}

// sharing returns what listeners of a port must have in common.
func (l *listener) sharing() string {
	if l.Protocol == "HTTPS" {
		return "TLS"
	}
	return l.Protocol
}

// port is a port of weir.
type port struct {
	udp    bool
	number int
}

func (l *listener) port() port { return port{l.Protocol == "UDP", l.Port} }

// listen checks the listeners of all gateways that weir serves. Of gateways that share weir's addresses and contradict each other, the oldest one
// gets the port.
func (t *translator) listen() {
	served := make(map[string]bool)
	for _, c := range t.Classes {
		served[c.Metadata.Name] = c.Spec.ControllerName == Controller
	}
	all := slices.Clone(t.Cluster.Gateways)
	slices.SortFunc(all, func(a, b *Gateway) int { return older(&a.Base, &b.Base) })
	t.gateways = make(map[string]*gateway)
	var ours []*gateway
	for _, g := range all {
		if served[g.Spec.GatewayClassName] {
			ours = append(ours, &gateway{Gateway: g})
		}
	}
	if len(t.Pool) > 0 {
		t.assign(ours)
	}
	owner, open := make(map[string]*listener), make(map[string]string) // protocol by place
	for _, g := range ours {
		t.gateways[g.Metadata.Namespace+"/"+g.Metadata.Name] = g
		t.showCertificate(g)
		g.own = t.hold(g, "Gateway", &g.Base, g.Spec.Listeners, g.Status.Listeners)
	}
	t.addSets()
	for _, g := range ours {
		g.findConflicts()
		for _, l := range g.listeners {
			if !l.accepted.ok() {
				continue
			}
			if first := owner[l.place]; first == nil {
				owner[l.place] = l
			} else if first.sharing() != l.sharing() {
				l.conflict("ProtocolConflict", "port %d is used for %s by gateway %s/%s", l.Port, first.Protocol, first.gateway.Metadata.Namespace, first.gateway.Metadata.Name)
			}
		}
		for _, l := range g.listeners {
			if !l.works() {
				continue
			}
			t.listeners = append(t.listeners, l)
			open[l.place] = l.sharing()
			if g.address.IsValid() {
				t.open(l)
			}
		}
	}
	for _, g := range ours {
		for _, l := range g.listeners {
			if l.closed && open[l.place] == l.sharing() { // its hosts are not for others, such as one for *.example.com
				t.listeners = append(t.listeners, l)
			}
		}
	}
}

func (l *listener) conflict(reason, format string, args ...any) {
	l.conflicted = true
	l.accepted.fail(reason, format, args...)
}

// hold checks the listeners of an object, each by itself.
func (t *translator) hold(g *gateway, kind string, o *kubernetes.Base, listeners []Listener, status []ListenerStatus) *holder {
	h := &holder{Base: o, kind: kind, status: status}
	for i := range listeners {
		h.listeners = append(h.listeners, t.listener(g, h, &listeners[i]))
	}
	g.listeners = append(g.listeners, h.listeners...)
	return h
}

// findConflicts finds listeners that cannot be told apart. None of those in the gateway itself is used, and of others the first one. Those that
// cannot be used anyway do not count.
func (g *gateway) findConflicts() {
	var own, others []*listener
	for _, l := range g.listeners {
		switch {
		case !l.accepted.ok():
		case l.holder == g.own:
			own = append(own, l)
		default:
			others = append(others, l)
		}
	}
	for _, l := range own { // 64 at most
		for _, other := range own {
			if l != other && l.port() == other.port() {
				l.compare(other)
			}
		}
	}
	type name struct {
		port port
		host string
	}
	ports, names := make(map[port]*listener), make(map[name]*listener) // the first ones that are used
	for _, l := range slices.Concat(own, others) {
		at := name{l.port(), l.Hostname}
		if l.holder != g.own {
			l.compare(ports[at.port])
			l.compare(names[at])
		}
		if l.conflicted {
			continue
		}
		if ports[at.port] == nil {
			ports[at.port] = l
		}
		names[at] = l
	}
}

// compare refuses a listener if it cannot be told apart from another one of the same port, which may be nil.
func (l *listener) compare(other *listener) {
	switch {
	case other == nil:
	case l.sharing() != other.sharing():
		l.conflict("ProtocolConflict", "listener %s uses port %d for %s", other.Name, l.Port, other.Protocol)
	case l.Hostname == other.Hostname:
		l.conflict("HostnameConflict", "listener %s has the same port and host name", other.Name)
	}
}

// listener checks a listener by itself.
func (t *translator) listener(g *gateway, h *holder, spec *Listener) *listener {
	l := &listener{Listener: spec, gateway: g, holder: h, routes: make(map[string]*hostIndex)}
	kinds, known := kindsOf[spec.Protocol]
	switch {
	case !known:
		l.accepted.fail("UnsupportedProtocol", "weir does not have the protocol %s", spec.Protocol)
		return l
	case spec.Protocol == "HTTPS" && l.passthrough():
		l.accepted.fail("UnsupportedValue", "HTTPS has to be terminated: use the protocol TLS for mode Passthrough")
	}
	l.place = strconv.Itoa(l.Port)
	if l.port().udp {
		l.place += "/udp"
	}
	if len(t.Pool) > 0 {
		l.place = fmt.Sprintf("%s/%s:%s", g.Metadata.Namespace, g.Metadata.Name, l.place)
		if g.address.IsValid() {
			l.entrypoints = []string{l.place + "@" + Provider}
			if t.Usable != nil {
				if err := t.Usable(netip.AddrPortFrom(g.address, uint16(l.Port)), l.port().udp); err != nil {
					l.accepted.fail("PortUnavailable", "%s", err)
				}
			}
		}
	} else if l.entrypoints = t.entrypointsFor(l.port()); len(l.entrypoints) == 0 {
		l.accepted.fail("PortUnavailable", "weir has no entrypoint with port %d for %s", l.Port, cmp.Or(map[bool]string{true: "UDP"}[l.port().udp], "TCP"))
	}
	if spec.Protocol == "HTTPS" || spec.Protocol == "TLS" && !l.passthrough() {
		t.clientCertificates(l)
		t.certificates(l)
		l.closed = l.closed || !l.resolved.ok()
	}
	for _, kind := range kinds {
		l.routes[kind] = new(hostIndex)
	}
	l.kinds = l.allowedKinds(kinds) // after the certificates: a listener works without some kinds, and not without a certificate
	return l
}

// allowedKinds returns the kinds of routes that the protocol has and the listener wants.
func (l *listener) allowedKinds(kinds []string) []string {
	if len(l.AllowedRoutes.Kinds) == 0 {
		return kinds
	}
	var allowed []string
	for _, k := range l.AllowedRoutes.Kinds {
		if or(k.Group, group) != group || !slices.Contains(kinds, k.Kind) {
			l.resolved.fail(invalidKinds, "a listener for %s cannot have routes of the kind %s", l.Protocol, k.Kind)
			continue
		}
		allowed = append(allowed, k.Kind)
	}
	return allowed
}

// entrypointsFor returns the entrypoints by which clients reach a port: through the service of weir if it has that port, else directly.
func (t *translator) entrypointsFor(p port) []string {
	at := t.Address.Namespace + "/" + t.Address.Service
	if s := t.services[at]; s != nil {
		for _, own := range s.Spec.Ports {
			if own.Port != p.number || own.udp() != p.udp {
				continue
			}
			for _, slice := range t.slices[at] {
				if number := slice.number(own); number > 0 {
					return t.entrypoints(port{p.udp, number})
				}
			}
		}
	}
	return t.entrypoints(p)
}

func (t *translator) entrypoints(p port) (names []string) {
	for _, e := range t.Entrypoints {
		if e.Port == p.number && e.UDP == p.udp {
			names = append(names, e.Name)
		}
	}
	slices.Sort(names)
	return names
}

// certificates defines the certificates of a listener.
func (t *translator) certificates(l *listener) {
	if l.TLS == nil || len(l.TLS.CertificateRefs) == 0 {
		l.resolved.fail("InvalidCertificateRef", "the listener has no certificate")
		return
	}
	from := &l.holder.Metadata
	claim := claim{hosts: []string{cmp.Or(l.Hostname, allNames)}}
	for _, ref := range l.TLS.CertificateRefs {
		namespace := or(ref.Namespace, from.Namespace)
		at := namespace + "/" + ref.Name
		s := t.secrets[at]
		switch {
		case or(ref.Group, "") != "" || or(ref.Kind, "Secret") != "Secret":
			l.resolved.fail("InvalidCertificateRef", "%s is not a Secret", at)
		case !t.permits(group, l.holder.kind, from.Namespace, "", "Secret", namespace, ref.Name):
			l.resolved.fail("RefNotPermitted", "no ReferenceGrant lets a %s of %s use the Secret %s", l.holder.kind, from.Namespace, at)
		case s == nil:
			l.resolved.fail("InvalidCertificateRef", "there is no Secret %s of the type %s", at, tlsSecret)
		case s.check() != nil:
			l.resolved.fail("InvalidCertificateRef", "the Secret %s holds no certificate and its key: %s", at, strings.TrimPrefix(s.check().Error(), "tls: "))
		default:
			claim.certificates = append(claim.certificates, t.addCertificate(s))
		}
	}
	t.addClaim(l.holder.kind, from, l.Name, claim)
}

// permits reports whether objects of one namespace may refer to an object, which may be in another one.
func (t *translator) permits(fromGroup, fromKind, from, toGroup, toKind, to, name string) bool {
	if from == to {
		return true
	}
	for _, g := range t.Grants {
		if g.Metadata.Namespace != to {
			continue
		}
		for _, f := range g.Spec.From {
			if f.Group != fromGroup || f.Kind != fromKind || f.Namespace != from {
				continue
			}
			for _, t := range g.Spec.To {
				if t.Group == toGroup && t.Kind == toKind && (or(t.Name, "") == "" || *t.Name == name) {
					return true
				}
			}
		}
	}
	return false
}

// hides reports whether a host belongs to another listener of the same port, whose host name is more specific. Only that one serves it.
func (l *listener) hides(host string) bool {
	g := l.gateway
	if g.hostnames == nil {
		g.hostnames = make(map[portHost]bool)
		for _, other := range g.listeners {
			if other.accepted.ok() || other.closed {
				g.hostnames[portHost{other.port(), strings.ToLower(other.Hostname)}] = true
			}
		}
	}
	host = strings.ToLower(host)
	return slices.ContainsFunc(append(patternsFor(host), host), func(name string) bool {
		return hostPrecedence(name) > hostPrecedence(l.Hostname) && g.hostnames[portHost{l.port(), name}]
	})
}

// portHost is what listeners of a gateway differ in.
type portHost struct {
	port port
	host string
}

// answer adds a router for requests that no route of a listener matches. It keeps them from the routes of other listeners, and TLS needs it for
// the handshake. Connections that are not terminated are closed.
func (t *translator) answer(l *listener) {
	if l.Protocol == "TLS" {
		path, host := "tcp.routers."+l.place, ""
		if l.closed && l.Hostname != "" {
			path, host = path+"/"+l.Hostname, l.Hostname
		}
		router := map[string]any{
			"entryPoints": texts(l.entrypoints...), "rule": serverNameRule(host), "tls": map[string]any{"passthrough": "true"}, "service": t.nowhere(),
		}
		if !t.has(path) {
			t.add(path, l.gateway.String(), router)
			t.routers = append(t.routers, ranked{router, precedence{host: hostPrecedence(host)}, fmt.Sprintf("tcp %s %s", l.place, host)})
		}
		return
	}
	if l.Protocol != "HTTPS" && (l.Protocol != "HTTP" || l.Hostname == "") {
		return
	}
	router := map[string]any{
		"entryPoints": texts(l.entrypoints...), "rule": joined(hostTerms(l.Hostname, "Host")).String(),
		"service": t.reply("404"),
	}
	if l.Protocol == "HTTPS" {
		router["tls"] = l.tls()
	}
	path := fmt.Sprintf("http.routers.%s/%s", l.place, cmp.Or(l.Hostname, "*"))
	if !t.has(path) { // gateways that share addresses may have the same listener
		t.add(path, l.gateway.String(), router)
		t.routers = append(t.routers, ranked{router, precedence{host: hostPrecedence(l.Hostname)}, fmt.Sprintf("http %s %s", l.place, l.Hostname)})
	}
}
