package gateway

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// BackendTLSPolicy enables TLS to the pods of a Service, and configures how their certificates are verified.
type BackendTLSPolicy struct {
	kubernetes.Base
	Spec struct {
		TargetRefs []struct {
			Reference
			SectionName *string `json:"sectionName"`
		} `json:"targetRefs"`
		Validation struct {
			CACertificateRefs       []Reference `json:"caCertificateRefs"`
			WellKnownCACertificates string      `json:"wellKnownCACertificates"`
			Hostname                string      `json:"hostname"`
			SubjectAltNames         []struct {
				Type     string `json:"type"`
				Hostname string `json:"hostname"`
				URI      string `json:"uri"`
			} `json:"subjectAltNames"`
		} `json:"validation"`
	} `json:"spec"`
	Status struct {
		Ancestors []AncestorStatus `json:"ancestors"`
	} `json:"status"`
}

// AncestorStatus is the status of a policy for a gateway whose routes use it.
type AncestorStatus struct {
	AncestorRef    ParentReference `json:"ancestorRef"`
	ControllerName string          `json:"controllerName"`
	Conditions     []Condition     `json:"conditions"`
}

// policy is a BackendTLSPolicy with the results of its validation.
type policy struct {
	*BackendTLSPolicy
	accepted, resolved verdict
	authorities        []string  // PEM certificates; empty means the system's CAs
	others             []*policy // newer policies that conflict with this one
}

// target identifies the target of a policy: a port of a Service, or all its ports if port is empty.
func target(namespace, service, port string) string { return namespace + "/" + service + ":" + port }

// readPolicies validates the policies. If several have the same target, the oldest one applies.
func (t *translator) readPolicies() {
	t.policies = make(map[string]*policy)
	for _, spec := range oldestFirst(t.Cluster.Policies) {
		p := &policy{BackendTLSPolicy: spec}
		t.resolveCAs(p)
		t.ordered = append(t.ordered, p)
		for _, ref := range spec.Spec.TargetRefs {
			if !ref.isCore("Service") {
				continue
			}
			at := target(spec.Metadata.Namespace, ref.Name, or(ref.SectionName, ""))
			if first := t.policies[at]; first != nil {
				p.accepted.fail("Conflicted", "the BackendTLSPolicy %s is for the same service", first.Metadata.Name)
				first.others = append(first.others, p)
				continue
			}
			t.policies[at] = p
		}
	}
}

func (t *translator) resolveCAs(p *policy) {
	v := &p.Spec.Validation
	for _, ref := range v.CACertificateRefs {
		if or(ref.Group, "") != "" || or(ref.Kind, "") != "ConfigMap" {
			p.resolved.fail("InvalidKind", "%s %s is not a ConfigMap", or(ref.Kind, ""), ref.Name)
			continue
		}
		ca := t.configMapCA(p.Metadata.Namespace + "/" + ref.Name)
		if ca == "" {
			p.resolved.fail("InvalidCACertificateRef",
				"there is no ConfigMap %s with a certificate in ca.crt", ref.Name)
			continue
		}
		p.authorities = append(p.authorities, ca)
	}
	if len(p.authorities) == 0 && len(v.CACertificateRefs) > 0 {
		p.accepted.fail("NoValidCACertificate", "%s", p.resolved.message)
	}
}

// policyFor returns the policy for a port of a Service, or nil. It records the gateways that use the policy.
func (t *translator) policyFor(s *Service, port ServicePort, parents []*parent) *policy {
	p := t.policies[target(s.Metadata.Namespace, s.Metadata.Name, port.Name)]
	if p == nil || port.Name == "" {
		p = t.policies[target(s.Metadata.Namespace, s.Metadata.Name, "")]
	}
	if p == nil {
		return nil
	}
	for _, at := range parents {
		for _, l := range at.listeners {
			for _, one := range append(p.others, p) {
				t.deps.mark(one.usedBy(l.gateway))
			}
		}
	}
	return p
}

func (p *policy) usedBy(g *gateway) fact { return policyFact.of(p.Metadata.Key(), g.Metadata.Key()) }

// transport returns the policy as a transport. Certificates must match a subjectAltName, if any, or else the hostname.
func (p *policy) transport() *dynamic.Transport {
	t := &dynamic.Transport{ServerName: &p.Spec.Validation.Hostname, RootCAs: p.authorities}
	for _, n := range p.Spec.Validation.SubjectAltNames {
		san := dynamic.SAN{Type: "DNSName", Value: n.Hostname}
		if n.Type == "URI" {
			san = dynamic.SAN{Type: "URI", Value: n.URI}
		}
		t.PeerCertSANs = append(t.PeerCertSANs, san)
		t.InsecureSkipVerify = true // with PeerCertSANs, this skips only the server name, not the chain
	}
	return t
}

// transportAs is transport with a client certificate, which may be nil. It adds the certificate to a service's name.
func (p *policy) transportAs(name string, cert *Secret) (string, *dynamic.Transport) {
	t := p.transport()
	if cert != nil {
		name += "/as/" + cert.Metadata.Key()
		t.Certificates = []dynamic.KeyPair{cert.keyPair()}
	}
	return name, t
}

// policyStatuses returns the changed statuses. Each has one entry per gateway that uses the policy.
func (t *translator) policyStatuses() (updates []Update) {
	gateways := slices.Sorted(maps.Keys(t.gateways))
	for _, p := range t.ordered {
		ours := func(a AncestorStatus) bool { return a.ControllerName == Controller }
		now := slices.DeleteFunc(append([]AncestorStatus{}, p.Status.Ancestors...), ours)
		for _, key := range gateways {
			g := t.gateways[key]
			if t.deps.marks[p.usedBy(g)] == 0 {
				continue
			}
			var ref ParentReference
			ref.Reference = Reference{new(group), new("Gateway"), &g.Metadata.Namespace, g.Metadata.Name}
			var before []Condition
			if i := slices.IndexFunc(p.Status.Ancestors, func(a AncestorStatus) bool {
				return ours(a) && reflect.DeepEqual(a.AncestorRef, ref)
			}); i >= 0 {
				before = p.Status.Ancestors[i].Conditions
			}
			conditions := []Condition{condition("Accepted", p.accepted), condition("ResolvedRefs", p.resolved)}
			conditions = t.conditions(p.Metadata.Generation, before, nil, conditions...)
			now = append(now, AncestorStatus{ref, Controller, conditions})
		}
		if !slices.EqualFunc(now, p.Status.Ancestors, func(a, b AncestorStatus) bool {
			return a.ControllerName == b.ControllerName && reflect.DeepEqual(a.AncestorRef, b.AncestorRef) &&
				sameConditions(a.Conditions, b.Conditions)
		}) {
			updates = append(updates,
				Update{"backendtlspolicies", p.BackendTLSPolicy, map[string]any{"ancestors": now}})
		}
	}
	return updates
}

// schemeOf returns the scheme for a port's appProtocol, or "" if the route's default applies.
func schemeOf(appProtocol string) (scheme string, encrypted bool) {
	switch strings.ToLower(appProtocol) {
	case "kubernetes.io/h2c", "grpc":
		return "h2c", false
	case "kubernetes.io/wss", "https":
		return "", true
	}
	return "", false
}
