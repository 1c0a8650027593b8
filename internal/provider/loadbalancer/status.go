package loadbalancer

import (
	"net/netip"
	"slices"
	"time"
)

// The types of weir's conditions.
const (
	assignedType  = prefix + "AddressAssigned"
	announcedType = prefix + "Announced"
)

type serviceStatus struct {
	LoadBalancer struct {
		Ingress []ingress `json:"ingress"`
	} `json:"loadBalancer"`
	Conditions []condition `json:"conditions"`
}

type ingress struct {
	IP       string       `json:"ip,omitempty"`
	Hostname string       `json:"hostname,omitempty"`
	IPMode   string       `json:"ipMode,omitempty"`
	Ports    []portStatus `json:"ports,omitempty"`
}

type portStatus struct {
	Port     uint16 `json:"port"`
	Protocol string `json:"protocol"`
	Error    string `json:"error,omitempty"`
}

type condition struct {
	Type               string `json:"type"`
	Status             string `json:"status"`
	Reason             string `json:"reason"`
	Message            string `json:"message"`
	ObservedGeneration int64  `json:"observedGeneration,omitempty"`
	LastTransitionTime string `json:"lastTransitionTime,omitempty"`
}

func isOwn(c condition) bool { return c.Type == assignedType || c.Type == announcedType }

// hasNewPorts reports whether the Service has got a port since weir wrote its status.
func (s *service) hasNewPorts() bool {
	known := make(map[Port]bool)
	for _, entry := range s.Status.LoadBalancer.Ingress {
		for _, p := range entry.Ports {
			known[portOf(p.Protocol, p.Port)] = true
		}
	}
	isNew := func(p servicePort) bool { return !known[portOf(p.Protocol, p.Port)] }
	return len(known) > 0 && slices.ContainsFunc(s.Spec.Ports, isNew)
}

// update is a status to write.
type update struct {
	*service
	status serviceStatus
	addrs  []netip.Addr // in status
}

// statusUpdates returns the statuses that differ from the assignments. It also clears former load balancers.
func statusUpdates(o *Options, services []*service, assignments []*assignment, now time.Time) (all []update) {
	for _, x := range assignments {
		status := serviceStatus{Conditions: x.withCondition(o.assigned(x), now)}
		status.LoadBalancer.Ingress = x.ingress(o.proxies(x.service))
		if !slices.Equal(x.Status.Conditions, status.Conditions) ||
			!slices.EqualFunc(x.Status.LoadBalancer.Ingress, status.LoadBalancer.Ingress, satisfies) {
			all = append(all, update{x.service, status, x.next})
		}
	}
	for _, s := range services {
		if s.Spec.Type != "LoadBalancer" && slices.ContainsFunc(s.Status.Conditions, isOwn) {
			others := slices.DeleteFunc(slices.Clone(s.Status.Conditions), isOwn)
			all = append(all, update{service: s, status: serviceStatus{Conditions: others}})
		}
	}
	return all
}

// satisfies accepts a missing ipMode, which API servers before 1.30 drop.
func satisfies(have, want ingress) bool {
	return have.IP == want.IP && (have.IPMode == want.IPMode || have.IPMode == "") && slices.Equal(have.Ports, want.Ports)
}

func (x *assignment) ingress(proxied bool) (all []ingress) {
	entry := ingress{IPMode: "VIP"}
	if proxied {
		entry.IPMode = "Proxy"
	}
	for _, p := range x.Spec.Ports {
		status := portStatus{Port: p.Port, Protocol: p.Protocol}
		if proxied && p.Protocol == "SCTP" {
			status.Error = prefix + "UnsupportedProtocol"
		}
		entry.Ports = append(entry.Ports, status)
	}
	for _, ip := range x.next {
		entry.IP = ip.String()
		all = append(all, entry)
	}
	return all
}

// assigned returns the condition that says whether a Service has its addresses.
func (o *Options) assigned(x *assignment) condition {
	switch {
	case x.err == nil:
		return condition{Type: assignedType, Status: "True", Reason: "Assigned", Message: o.origin(x.next)}
	case x.moving:
		return condition{Type: assignedType, Status: "False", Reason: poolChangeReason, Message: x.err.Error()}
	}
	return condition{Type: assignedType, Status: "False", Reason: "AllocationFailed", Message: x.err.Error()}
}

// condition returns the condition of a type, or zero.
func (s *service) condition(kind string) condition {
	for _, c := range s.Status.Conditions {
		if c.Type == kind {
			return c
		}
	}
	return condition{}
}

// withCondition returns the Service's conditions with one of them updated or added.
func (s *service) withCondition(own condition, now time.Time) []condition {
	own.LastTransitionTime = now.UTC().Format(time.RFC3339)
	all := slices.Clone(s.Status.Conditions)
	i := slices.IndexFunc(all, func(c condition) bool { return c.Type == own.Type })
	if i < 0 {
		return append(all, own)
	}
	if all[i].Status == own.Status {
		own.LastTransitionTime = all[i].LastTransitionTime
	}
	all[i] = own
	return all
}
