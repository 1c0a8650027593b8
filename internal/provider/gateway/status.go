package gateway

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// Update is a pending change of an object's status.
type Update struct {
	Resource string // such as httproutes
	Object   kubernetes.Object
	Status   map[string]any // a JSON merge patch
}

// condition returns a condition that is true if all verdicts are. Its reason is then its own type.
func condition(kind string, verdicts ...verdict) Condition {
	for _, v := range verdicts {
		if !v.ok() {
			return Condition{Type: kind, Status: "False", Reason: v.reason, Message: v.message}
		}
	}
	return Condition{Type: kind, Status: "True", Reason: kind}
}

func trueCondition(kind, reason, message string) Condition {
	return Condition{Type: kind, Status: "True", Reason: reason, Message: message}
}

// conditions merges new conditions with the existing ones. Unchanged conditions keep their transition time. Existing
// conditions of other types are kept, unless ours lists them.
func (t *translator) conditions(generation int64, before []Condition, ours []string, now ...Condition) []Condition {
	for i := range now {
		c := &now[i]
		c.ObservedGeneration, c.LastTransitionTime = generation, t.Now.UTC().Format(time.RFC3339)
		old := slices.IndexFunc(before, func(b Condition) bool { return b.Type == c.Type && b.Status == c.Status })
		if old >= 0 {
			c.LastTransitionTime = before[old].LastTransitionTime
		}
	}
	for _, b := range before {
		if !slices.Contains(ours, b.Type) &&
			!slices.ContainsFunc(now, func(c Condition) bool { return c.Type == b.Type }) {
			now = append(now, b)
		}
	}
	slices.SortFunc(now, func(a, b Condition) int { return cmp.Compare(a.Type, b.Type) })
	return now
}

// sameConditions compares conditions in any order.
func sameConditions(a, b []Condition) bool {
	sorted := func(all []Condition) []Condition {
		return slices.SortedFunc(slices.Values(all), func(a, b Condition) int { return cmp.Compare(a.Type, b.Type) })
	}
	return slices.Equal(sorted(a), sorted(b))
}

// gatewayStatuses returns the updates for the classes, listener sets and gateways that weir serves.
func (t *translator) gatewayStatuses() (updates []Update) {
	for _, c := range t.Classes {
		if c.Spec.ControllerName != Controller {
			continue
		}
		now := t.conditions(c.Metadata.Generation, c.Status.Conditions, nil, condition("Accepted"))
		if !sameConditions(now, c.Status.Conditions) || !slices.Equal(c.Status.SupportedFeatures, supportedFeatures) {
			updates = append(updates,
				Update{"gatewayclasses", c, map[string]any{"conditions": now, "supportedFeatures": supportedFeatures}})
		}
	}
	for _, at := range slices.Sorted(maps.Keys(t.sets)) {
		updates = append(updates, t.setStatus(t.sets[at])...)
	}
	for _, g := range t.Cluster.Gateways {
		served := t.gateways[g.Metadata.Key()]
		if served == nil {
			continue
		}
		now := t.gatewayStatus(served)
		if !now.same(&g.Status) {
			updates = append(updates, Update{"gateways", g, map[string]any{
				"addresses": now.Addresses, "conditions": now.Conditions, "listeners": now.Listeners,
				"attachedListenerSets": now.Sets,
			}})
		}
	}
	return updates
}

func (s *GatewayStatus) same(other *GatewayStatus) bool {
	return slices.Equal(s.Addresses, other.Addresses) && sameConditions(s.Conditions, other.Conditions) &&
		s.Sets == other.Sets && slices.EqualFunc(s.Listeners, other.Listeners, sameListener)
}

func sameListener(a, b ListenerStatus) bool {
	return a.Name == b.Name && a.AttachedRoutes == b.AttachedRoutes &&
		slices.Equal(a.SupportedKinds, b.SupportedKinds) && sameConditions(a.Conditions, b.Conditions)
}

func (t *translator) gatewayStatus(g *gateway) *GatewayStatus {
	s := &GatewayStatus{Addresses: t.addresses(), Listeners: []ListenerStatus{}}
	accepted, programmed := g.refused, g.programmed
	if len(t.Pool) > 0 {
		s.Addresses = []Address{}
		if g.address.IsValid() {
			s.Addresses = append(s.Addresses, Address{"IPAddress", g.address.String()})
		}
	}
	valid, working := 0, 0
	for _, set := range g.sets {
		if n, _ := set.own.countUsable(); n > 0 {
			s.Sets++
			working += n
		}
	}
	for _, l := range g.own.listeners {
		s.Listeners = append(s.Listeners, t.listenerStatus(l))
		if l.accepted.ok() {
			valid++
		} else {
			accepted.fail("ListenersNotValid", "listener %s: %s", l.Name, l.accepted.message)
		}
		if l.usable() {
			working++
		}
	}
	if working == 0 {
		programmed.fail("Invalid", "no listener can be used")
	}
	if len(t.Pool) == 0 && t.Address != (StatusAddress{}) && len(s.Addresses) == 0 {
		programmed.fail("AddressNotAssigned",
			"the Service %s/%s has no address yet", t.Address.Namespace, t.Address.Service)
	}
	for _, wanted := range g.Spec.Addresses {
		if wanted.Value != "" &&
			!slices.ContainsFunc(s.Addresses, func(a Address) bool { return a.Value == wanted.Value }) {
			programmed.fail("AddressNotUsable", "weir has other addresses than %s", wanted.Value)
		}
	}
	acceptance := condition("Accepted", accepted)
	if valid > 0 && g.refused.ok() { // the valid listeners are still served
		acceptance.Status = "True"
	}
	now := []Condition{acceptance, condition("Programmed", programmed)}
	if g.Spec.TLS.Backend.ClientCertificateRef != nil {
		now = append(now, condition("ResolvedRefs", g.resolved))
	}
	const insecure = "InsecureFrontendValidationMode"
	if g.skipsVerification() {
		now = append(now, trueCondition(insecure, "ConfigurationChanged", "clients get in whatever their certificate"))
	}
	s.Conditions = t.conditions(g.Metadata.Generation, g.Status.Conditions, []string{"ResolvedRefs", insecure}, now...)
	return s
}

// addresses returns the addresses at which clients reach weir.
func (t *translator) addresses() []Address {
	a := t.Address
	all := []Address{}
	add := func(kind, value string) {
		if value != "" {
			all = append(all, Address{kind, value})
		}
	}
	add("IPAddress", a.IP)
	add("Hostname", a.Hostname)
	if a.Service == "" {
		return all
	}
	s := t.services.get(a.Namespace + "/" + a.Service)
	if s == nil {
		return all
	}
	for _, i := range s.Status.LoadBalancer.Ingress {
		add("IPAddress", i.IP)
		add("Hostname", i.Hostname)
	}
	if s.Spec.Type != "LoadBalancer" && s.Spec.ClusterIP != "None" {
		add("IPAddress", s.Spec.ClusterIP)
	}
	return all
}

func (t *translator) listenerStatus(l *listener) ListenerStatus {
	s := ListenerStatus{Name: l.Name, SupportedKinds: []RouteKind{}, AttachedRoutes: t.deps.marks[attachedFact.of(l.id)]}
	for _, kind := range l.kinds {
		s.SupportedKinds = append(s.SupportedKinds, RouteKind{group, kind})
	}
	programmed := verdict{}
	if l.conflicted {
		programmed = l.accepted
	} else if !l.usable() {
		programmed.fail("Invalid", "%s", cmp.Or(l.accepted.message, l.resolved.message))
	}
	now := []Condition{
		condition("Accepted", l.accepted), condition("Programmed", programmed), condition("ResolvedRefs", l.resolved),
	}
	if l.conflicted {
		now = append(now, trueCondition("Conflicted", l.accepted.reason, l.accepted.message))
	}
	var before []Condition
	for _, old := range l.holder.status {
		if old.Name == l.Name {
			before = old.Conditions
		}
	}
	s.Conditions = t.conditions(l.holder.Metadata.Generation, before, []string{"Conflicted"}, now...)
	return s
}

// routeStatus returns an update if a route's status has changed. It keeps the entries of other controllers in place,
// and removes weir's entries for gateways that the route no longer names or weir no longer serves.
func (t *translator) routeStatus(r *Route, parents []*parent) []Update {
	now, written := []ParentStatus{}, make(map[*parent]bool)
	for _, old := range r.Status.Parents {
		if old.ControllerName != Controller {
			now = append(now, old)
			continue
		}
		for _, p := range parents {
			if !written[p] && reflect.DeepEqual(old.ParentRef, p.ref) {
				written[p] = true
				now = append(now, t.parentStatus(r, p, old.Conditions))
				break
			}
		}
	}
	for _, p := range parents {
		if !written[p] {
			now = append(now, t.parentStatus(r, p, nil))
		}
	}
	if slices.EqualFunc(now, r.Status.Parents, func(a, b ParentStatus) bool {
		return a.ControllerName == b.ControllerName && reflect.DeepEqual(a.ParentRef, b.ParentRef) &&
			sameConditions(a.Conditions, b.Conditions)
	}) {
		return nil
	}
	return []Update{{strings.ToLower(r.Kind) + "s", r, map[string]any{"parents": now}}}
}

func (t *translator) parentStatus(r *Route, p *parent, before []Condition) ParentStatus {
	now := []Condition{condition("Accepted", p.accepted), condition("ResolvedRefs", p.resolved)}
	if p.partiallyInvalid != "" {
		now = append(now, trueCondition("PartiallyInvalid", "UnsupportedValue", p.partiallyInvalid))
	}
	now = t.conditions(r.Metadata.Generation, before, []string{"PartiallyInvalid"}, now...)
	return ParentStatus{p.ref, Controller, now}
}

// supportedFeatures lists the features that pass the Gateway API conformance tests, sorted by name.
var supportedFeatures = []Feature{
	{"BackendTLSPolicy"}, {"BackendTLSPolicySANValidation"}, {"GRPCRoute"}, {"GRPCRouteNamedRouteRule"}, {"Gateway"},
	{"GatewayAddressEmpty"}, {"GatewayBackendClientCertificate"}, {"GatewayFrontendClientCertificateValidation"},
	{"GatewayFrontendClientCertificateValidationInsecureFallback"}, {"GatewayHTTPListenerIsolation"},
	{"GatewayHTTPSListenerDetectMisdirectedRequests"},
	{"GatewayPort8080"}, {"GatewayStaticAddresses"}, {"HTTPRoute"}, {"HTTPRoute303RedirectStatusCode"},
	{"HTTPRoute307RedirectStatusCode"}, {"HTTPRoute308RedirectStatusCode"}, {"HTTPRouteBackendProtocolH2C"},
	{"HTTPRouteBackendProtocolWebSocket"}, {"HTTPRouteBackendRequestHeaderModification"}, {"HTTPRouteBackendTimeout"},
	{"HTTPRouteCORS"}, {"HTTPRouteDestinationPortMatching"}, {"HTTPRouteHostRewrite"}, {"HTTPRouteMethodMatching"},
	{"HTTPRouteNamedRouteRule"}, {"HTTPRouteParentRefPort"}, {"HTTPRoutePathRedirect"}, {"HTTPRoutePathRewrite"},
	{"HTTPRoutePortRedirect"}, {"HTTPRouteQueryParamMatching"}, {"HTTPRouteRequestMirror"},
	{"HTTPRouteRequestMultipleMirrors"}, {"HTTPRouteRequestPercentageMirror"}, {"HTTPRouteRequestTimeout"},
	{"HTTPRouteResponseHeaderModification"}, {"HTTPRouteRetry"}, {"HTTPRouteRetryBackendTimeout"},
	{"HTTPRouteRetryCodes"}, {"HTTPRouteRetryConnectionError"}, {"HTTPRouteSchemeRedirect"}, {"ListenerSet"},
	{"ReferenceGrant"}, {"TCPRoute"}, {"TLSRoute"}, {"TLSRouteModeMixed"}, {"TLSRouteModeTerminate"}, {"UDPRoute"},
}
