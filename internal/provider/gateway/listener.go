package gateway

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// holder is an object that has listeners: a Gateway or a ListenerSet.
type holder struct {
	*kubernetes.Base
	kind      string
	status    []ListenerStatus // the current status in the cluster
	listeners []*listener
}

// gateway is a Gateway that weir serves.
type gateway struct {
	*Gateway
	own        *holder
	sets       []*listenerSet
	listeners  []*listener // its own listeners, then those of its sets; the first wins a conflict
	address    netip.Addr  // its own address; invalid if it shares weir's entrypoints
	refused    verdict
	programmed verdict
	resolved   verdict           // the gateway's own references
	clientCert *Secret           // client certificate for servers, or nil
	hostnames  map[portHost]bool // the listeners' ports and hosts, computed lazily by shadowed
}

// listener is a Listener with the results of its validation.
type listener struct {
	*Listener
	gateway     *gateway
	holder      *holder
	id          string // identifies it in facts
	place       string // identifies its port in names; equal across gateways that share addresses
	entrypoints []string
	middlewares []string              // for all its routers
	kinds       []string              // the route kinds that it accepts
	routes      map[string]*hostIndex // the attached routes, by kind

	accepted   verdict
	resolved   verdict // its references
	conflicted bool
	closed     bool   // its TLS settings are invalid, and no other listener may serve its hosts
	tlsOptions string // name of the TLS options; empty means the default ones
}

// verdict is the outcome of a check. The zero value means success.
type verdict struct{ reason, message string }

func (v verdict) ok() bool { return v.reason == "" }

// fail records a failure, unless there is one already.
func (v *verdict) fail(reason, format string, args ...any) {
	if v.ok() {
		*v = verdict{reason, fmt.Sprintf(format, args...)}
	}
}

// usable reports whether requests reach routes through the listener.
func (l *listener) usable() bool {
	return len(l.entrypoints) > 0 && l.accepted.ok() && (l.resolved.ok() || l.resolved.reason == invalidKinds)
}

const (
	invalidKinds = "InvalidRouteKinds"
	noGrant      = "no ReferenceGrant lets a %s of %s use the %s %s"
)

func (l *listener) passthrough() bool { return l.TLS != nil && l.TLS.Mode == "Passthrough" }

// kindsOf maps listener protocols to the route kinds that they accept.
var kindsOf = map[string][]string{
	"HTTP": {"HTTPRoute", "GRPCRoute"}, "HTTPS": {"HTTPRoute", "GRPCRoute"}, "TLS": {"TLSRoute"}, "TCP": {"TCPRoute"},
	"UDP": {"UDPRoute"},
}

// portProtocol returns the protocol that all listeners of a port must have in common.
func (l *listener) portProtocol() string {
	if l.Protocol == "HTTPS" {
		return "TLS"
	}
	return l.Protocol
}

type port struct {
	udp    bool
	number int
}

func (l *listener) port() port { return port{l.Protocol == "UDP", l.Port} }

// readGateways validates the listeners of all served gateways. The oldest gateway wins a conflict on a shared port.
func (t *translator) readGateways() {
	served := make(map[string]bool)
	for _, c := range t.Classes {
		served[c.Metadata.Name] = c.Spec.ControllerName == Controller
	}
	t.gateways = make(map[string]*gateway)
	var ours []*gateway
	for _, g := range oldestFirst(t.Cluster.Gateways) {
		if served[g.Spec.GatewayClassName] {
			ours = append(ours, &gateway{Gateway: g})
		}
	}
	if len(t.Pool) > 0 {
		t.assignAddresses(ours)
	}
	owner, open := make(map[string]*listener), make(map[string]string) // both by place
	for _, g := range ours {
		t.gateways[g.Metadata.Key()] = g
		t.resolveClientCert(g)
		g.own = t.addListeners(g, "Gateway", &g.Base, g.Spec.Listeners, g.Status.Listeners)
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
			} else if first.portProtocol() != l.portProtocol() {
				l.conflict("ProtocolConflict",
					"port %d is used for %s by gateway %s", l.Port, first.Protocol, first.gateway.Metadata.Key())
			}
		}
		detectMisdirected(t, g)
		for _, l := range g.listeners {
			if !l.usable() {
				continue
			}
			t.listeners = append(t.listeners, l)
			open[l.place] = l.portProtocol()
			if g.address.IsValid() {
				t.addEntrypoint(l)
			}
		}
	}
	for _, g := range ours {
		for _, l := range g.listeners {
			if l.closed && open[l.place] == l.portProtocol() { // keep its hosts from wildcard listeners
				t.listeners = append(t.listeners, l)
			}
		}
	}
}

func (l *listener) conflict(reason, format string, args ...any) {
	l.conflicted = true
	l.accepted.fail(reason, format, args...)
}

// addListeners validates each listener of a Gateway or ListenerSet on its own.
func (t *translator) addListeners(g *gateway, kind string, o *kubernetes.Base, listeners []Listener,
	status []ListenerStatus) *holder {
	h := &holder{Base: o, kind: kind, status: status}
	for i := range listeners {
		h.listeners = append(h.listeners, t.listener(g, h, &listeners[i]))
	}
	g.listeners = append(g.listeners, h.listeners...)
	return h
}

// findConflicts rejects valid listeners that are not distinct. Among the gateway's own listeners, it rejects all that
// conflict. A listener of a set is rejected only if it conflicts with an earlier one.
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
	for _, l := range own { // at most 64
		for _, other := range own {
			if l != other && l.port() == other.port() {
				l.compare(other)
			}
		}
	}
	ports, names := make(map[port]*listener), make(map[portHost]*listener) // the first accepted listeners
	for _, l := range slices.Concat(own, others) {
		at := portHost{l.port(), l.Hostname}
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

// compare rejects l if it is not distinct from another listener of the same port, which may be nil.
func (l *listener) compare(other *listener) {
	switch {
	case other == nil:
	case l.portProtocol() != other.portProtocol():
		l.conflict("ProtocolConflict", "listener %s uses port %d for %s", other.Name, l.Port, other.Protocol)
	case l.Hostname == other.Hostname:
		l.conflict("HostnameConflict", "listener %s has the same port and host name", other.Name)
	}
}

// listener validates a listener on its own.
func (t *translator) listener(g *gateway, h *holder, spec *Listener) *listener {
	l := &listener{Listener: spec, gateway: g, holder: h, routes: make(map[string]*hostIndex)}
	l.id = fmt.Sprint(h.kind, " ", h.Metadata.Key(), " ", len(h.listeners))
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
		l.place = g.Metadata.Key() + ":" + l.place
		if g.address.IsValid() {
			l.entrypoints = []string{l.place + "@" + Provider}
			if t.Usable != nil {
				if err := t.Usable(netip.AddrPortFrom(g.address, uint16(l.Port)), l.port().udp); err != nil {
					l.accepted.fail("PortUnavailable", "%s", err)
				}
			}
		}
	} else if l.entrypoints = t.entrypointsFor(l.port()); len(l.entrypoints) == 0 {
		l.accepted.fail("PortUnavailable",
			"weir has no entrypoint with port %d for %s", l.Port, protocolOf(l.port().udp))
	}
	if spec.Protocol == "HTTPS" || (spec.Protocol == "TLS" && !l.passthrough()) {
		t.clientCertificates(l)
		t.certificates(l)
		l.closed = l.closed || !l.resolved.ok()
	}
	for _, kind := range kinds {
		l.routes[kind] = new(hostIndex)
	}
	l.kinds = l.allowedKinds(kinds) // after the certificates, whose errors are fatal and must not be masked
	return l
}

// allowedKinds returns the route kinds that both the protocol and the listener allow.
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

// entrypointsFor returns the entrypoints behind a port: via weir's Service if it has the port, or else directly.
func (t *translator) entrypointsFor(p port) []string {
	at := t.Address.Namespace + "/" + t.Address.Service
	if s := t.services.get(at); s != nil {
		for _, own := range s.Spec.Ports {
			if own.Port != p.number || own.udp() != p.udp {
				continue
			}
			t.deps.read(endpointsFact.of(at))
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
		s := t.secrets.certificate(at)
		switch {
		case !ref.isCore("Secret"):
			l.resolved.fail("InvalidCertificateRef", "%s is not a Secret", at)
		case !t.permits(l.holder.kind, from.Namespace, "Secret", namespace, ref.Name):
			l.resolved.fail("RefNotPermitted", noGrant, l.holder.kind, from.Namespace, "Secret", at)
		case s == nil:
			l.resolved.fail("InvalidCertificateRef", "there is no Secret %s of the type %s or Opaque", at, tlsSecret)
		case s.check() != nil:
			l.resolved.fail("InvalidCertificateRef", "the Secret %s holds no certificate and its key: %s", at,
				strings.TrimPrefix(s.check().Error(), "tls: "))
		default:
			claim.certificates = append(claim.certificates, t.addCertificate(s))
		}
	}
	t.addClaim(l.holder.kind, from, l.Name, claim)
}

// permits reports whether an object of fromKind may refer to a core object. Across namespaces, it needs a grant.
func (t *translator) permits(fromKind, from, toKind, to, name string) bool {
	if from == to {
		return true
	}
	t.deps.read(grantsFact.of(to))
	return slices.ContainsFunc(t.Grants, func(g *ReferenceGrant) bool {
		return g.Metadata.Namespace == to && slices.Contains(g.Spec.From, GrantSource{group, fromKind, from}) &&
			(slices.Contains(g.Spec.To, GrantTarget{"", toKind, ""}) ||
				slices.Contains(g.Spec.To, GrantTarget{"", toKind, name}))
	})
}

// shadowed reports whether a host belongs to a more specific listener of the same port, which alone may serve it.
func (l *listener) shadowed(host string) bool {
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

// portHost identifies a listener within a gateway.
type portHost struct {
	port port
	host string
}

// addCatchAll adds a catch-all router for a listener. It keeps unmatched requests from the routes of other listeners,
// and the TLS handshake needs it. On a TLS listener, it closes unmatched connections.
func (t *translator) addCatchAll(l *listener) {
	var router *dynamic.Router
	section, name, host := "http", l.place+"/"+cmp.Or(l.Hostname, "*"), l.Hostname
	switch {
	case l.Protocol == "TLS":
		section = "tcp"
		if !l.closed || host == "" {
			name, host = l.place, ""
		}
		router = l.router(serverNameRule(host), t.emptyService("tcp"))
		router.TLS = &dynamic.RouterTLS{Passthrough: new(true)}
	case l.Protocol == "HTTPS", l.Protocol == "HTTP" && host != "":
		router = l.router(joined(hostTerms(host, "Host")).String(), t.reply("404"))
	default:
		return
	}
	if path := section + ".routers." + name; !t.has(path) { // gateways that share addresses may have the same listener
		t.add(path, l.gateway.String(), router)
		competitors := fmt.Sprintf("%s %s %s", section, l.place, host)
		t.rank(router, precedence{host: hostPrecedence(host)}, competitors)
	}
}

// router returns a router with the entrypoints of the listener, and with its TLS options if it uses HTTPS.
func (l *listener) router(rule, service string) *dynamic.Router {
	r := &dynamic.Router{EntryPoints: l.entrypoints, Rule: rule, Service: service, Middlewares: l.middlewares}
	if l.Protocol == "HTTPS" {
		r.TLS = &dynamic.RouterTLS{Options: l.tlsOptions}
	}
	return r
}
