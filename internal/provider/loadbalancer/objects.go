package loadbalancer

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/kubernetes"
)

var (
	serviceKind = &kubernetes.Kind{
		Versions: []string{"v1"}, Resource: "services", New: func() kubernetes.Object { return new(service) },
	}
	sliceKind = &kubernetes.Kind{
		Group: "discovery.k8s.io", Versions: []string{"v1"}, Resource: "endpointslices",
		New: func() kubernetes.Object { return new(endpointSlice) },
	}
	nodeKind = &kubernetes.Kind{
		Versions: []string{"v1"}, Resource: "nodes", Global: true, New: func() kubernetes.Object { return new(node) },
	}
)

// cluster holds the objects of one snapshot. It is immutable.
type cluster struct {
	services []*service
	slices   map[string][]*endpointSlice // by the key of their Service
	nodes    []*node
}

func clusterOf(s *kubernetes.Snapshot) *cluster {
	c := &cluster{
		services: kubernetes.Objects[*service](s, serviceKind), nodes: kubernetes.Objects[*node](s, nodeKind),
		slices: make(map[string][]*endpointSlice),
	}
	for _, slice := range kubernetes.Objects[*endpointSlice](s, sliceKind) {
		c.slices[slice.service] = append(c.slices[slice.service], slice)
	}
	return c
}

type service struct {
	kubernetes.Base
	Spec struct {
		Type                     string
		Ports                    []servicePort
		Selector                 map[string]string
		IPFamilies               []string
		IPFamilyPolicy           string
		LoadBalancerClass        string
		LoadBalancerIP           string
		LoadBalancerSourceRanges []string
		ExternalTrafficPolicy    string
		HealthCheckNodePort      uint16
		SessionAffinity          string
		SessionAffinityConfig    struct{ ClientIP struct{ TimeoutSeconds int } }
	}
	Status serviceStatus
}

type servicePort struct {
	Name, Protocol string
	Port, NodePort uint16
}

// Trim implements kubernetes.Object. It also fills in the API's defaults.
func (s *service) Trim() {
	if s.Spec.Type != "LoadBalancer" {
		s.Spec.Selector = nil
		s.Base.Trim()
		return
	}
	s.Metadata.Labels = nil
	maps.DeleteFunc(s.Metadata.Annotations, func(key, _ string) bool { return strings.HasPrefix(key, "kubectl.") })
	if len(s.Spec.IPFamilies) == 0 {
		s.Spec.IPFamilies = []string{"IPv4"}
	}
	for i, p := range s.Spec.Ports {
		s.Spec.Ports[i].Protocol = cmp.Or(p.Protocol, "TCP")
	}
}

func (s *service) String() string { return "Service " + s.Metadata.Key() }

func (s *service) isLocal() bool { return s.Spec.ExternalTrafficPolicy == "Local" }

// addresses returns the addresses in the status.
func (s *service) addresses() (all []netip.Addr) {
	for _, entry := range s.Status.LoadBalancer.Ingress {
		if ip, err := parseAddr(entry.IP); err == nil {
			all = append(all, ip)
		}
	}
	return all
}

// serves reports whether a Service is weir's.
func (o *Options) serves(s *service) bool {
	class := s.Spec.LoadBalancerClass
	return s.Spec.Type == "LoadBalancer" && (class == o.Class || (class == "" && o.DefaultClass))
}

// parseAddr returns the canonical form of an address, so that no other spelling counts as another address.
func parseAddr(text string) (netip.Addr, error) {
	ip, err := netip.ParseAddr(strings.TrimSpace(text))
	return ip.WithZone("").Unmap(), err
}

func familyOf(ip netip.Addr) string {
	if ip.Is4() {
		return "IPv4"
	}
	return "IPv6"
}

// inFamily returns the first address of a family, or the zero address.
func inFamily(all []netip.Addr, family string) netip.Addr {
	for _, ip := range all {
		if familyOf(ip) == family {
			return ip
		}
	}
	return netip.Addr{}
}

type endpointSlice struct {
	kubernetes.Base
	AddressType string
	Ports       []struct {
		Name string
		Port int
	}
	Endpoints []struct {
		Addresses  []string
		NodeName   string
		Conditions struct {
			Ready, Serving *bool // nil means true
			Terminating    bool
		}
	}

	service string // NAMESPACE/NAME
}

// Trim implements kubernetes.Object.
func (s *endpointSlice) Trim() {
	s.service = s.Metadata.Namespace + "/" + s.Metadata.Labels["kubernetes.io/service-name"]
	s.Base.Trim()
}

// endpoint is one port of a pod that is ready, or that is terminating but still serving.
type endpoint struct {
	addr  netip.AddrPort
	port  string // the name of the Service's port
	node  string
	ready bool
}

// endpoints returns the endpoints of a Service in one family, sorted by address.
func (c *cluster) endpoints(s *service, family string) (all []endpoint) {
	for _, slice := range c.slices[s.Metadata.Key()] {
		if slice.AddressType == family {
			all = append(all, slice.endpoints()...)
		}
	}
	slices.SortFunc(all, func(a, b endpoint) int {
		return cmp.Or(a.addr.Compare(b.addr), cmp.Compare(a.port, b.port), trueFirst(a.ready, b.ready))
	})
	// An endpoint is in two slices while it moves between them.
	return slices.CompactFunc(all, func(a, b endpoint) bool { return a.addr == b.addr && a.port == b.port })
}

func (s *endpointSlice) endpoints() (all []endpoint) {
	for _, e := range s.Endpoints {
		ready := e.Conditions.Ready == nil || *e.Conditions.Ready
		finishing := e.Conditions.Terminating && (e.Conditions.Serving == nil || *e.Conditions.Serving)
		if len(e.Addresses) == 0 || (!ready && !finishing) {
			continue
		}
		ip, err := parseAddr(e.Addresses[0])
		for _, p := range s.Ports {
			if err == nil && p.Port > 0 && p.Port < 1<<16 { // the API server does not check these ports
				all = append(all, endpoint{netip.AddrPortFrom(ip, uint16(p.Port)), p.Name, e.NodeName, ready})
			}
		}
	}
	return all
}

func isReady(e endpoint) bool { return e.ready }

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

const excludeLabel = "node.kubernetes.io/exclude-from-external-load-balancers"

func (o *Options) excludes(n *node) bool { return n.excluded && !o.IgnoreExcludeLabel }

type node struct {
	kubernetes.Base
	Spec   struct{ Unschedulable bool }
	Status struct {
		Addresses  []struct{ Type, Address string }
		Conditions []struct{ Type, Status string }
	}

	state    NodeState
	excluded bool
	addrs    []netip.Addr // the internal addresses first
}

// Trim implements kubernetes.Object.
func (n *node) Trim() {
	value, labeled := n.Metadata.Labels[excludeLabel]
	n.excluded = labeled && value != "false"
	for _, kind := range []string{"InternalIP", "ExternalIP"} {
		for _, a := range n.Status.Addresses {
			if ip, err := parseAddr(a.Address); err == nil && a.Type == kind {
				n.addrs = append(n.addrs, ip)
			}
		}
	}
	if len(n.addrs) > 0 {
		n.state.IP = n.addrs[0]
	}
	n.state.Leaving = n.Spec.Unschedulable
	for _, c := range n.Status.Conditions {
		switch {
		case c.Type == "Ready" && c.Status != "True":
			n.state.Leaving = true
		case c.Type == "NetworkUnavailable" && c.Status == "True":
			n.state.NetworkUnavailable = true
		}
	}
	n.Status.Addresses, n.Status.Conditions = nil, nil
	n.Base.Trim()
}
