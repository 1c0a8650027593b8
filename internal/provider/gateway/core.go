package gateway

import (
	"crypto/tls"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// Namespace is a Kubernetes namespace. Listeners select namespaces by label.
type Namespace struct{ kubernetes.Base }

// Trim keeps the labels.
func (n *Namespace) Trim() { n.Metadata.Annotations = nil }

// Service is a service of the core API.
type Service struct {
	kubernetes.Base
	Spec struct {
		Type       string        `json:"type"`
		ClusterIP  string        `json:"clusterIP"`
		Ports      []ServicePort `json:"ports"`
		IPFamilies []string      `json:"ipFamilies"`

		ExternalName string `json:"externalName"`
	} `json:"spec"`
	Status struct {
		LoadBalancer struct {
			Ingress []struct{ IP, Hostname string } `json:"ingress"`
		} `json:"loadBalancer"`
	} `json:"status"`
}

// Trim keeps the annotations for ingress controllers.
func (s *Service) Trim() {
	s.Metadata.Labels, s.Metadata.Annotations = nil, controllerAnnotations(s.Metadata.Annotations)
}

// port returns the first port that accept approves, or nil. An ExternalName Service without ports has every port.
func (s *Service) port(wanted string, udp bool, accept func(*ServicePort) bool) *ServicePort {
	for i := range s.Spec.Ports {
		if p := &s.Spec.Ports[i]; p.udp() == udp && accept(p) {
			return p
		}
	}
	number, err := strconv.ParseUint(wanted, 10, 16)
	if err != nil || number == 0 || len(s.Spec.Ports) > 0 || s.Spec.Type != externalName {
		return nil
	}
	return &ServicePort{Port: int(number), Protocol: map[bool]string{true: "UDP", false: "TCP"}[udp]}
}

const externalName = "ExternalName"

// ServicePort is a port of a service.
type ServicePort struct {
	Name        string `json:"name"`
	Port        int    `json:"port"`
	Protocol    string `json:"protocol"`
	AppProtocol string `json:"appProtocol"`
}

// EndpointSlice holds some of the endpoints of a Service.
type EndpointSlice struct {
	kubernetes.Base
	Service     string     `json:"-"`
	AddressType string     `json:"addressType"`
	Endpoints   []Endpoint `json:"endpoints"`
	Ports       []struct {
		Name     string `json:"name"`
		Port     int    `json:"port"`
		Protocol string `json:"protocol"`
	} `json:"ports"`
}

// Endpoint is a pod or another server.
type Endpoint struct {
	Zone  string `json:"zone"`
	Hints struct {
		ForZones []struct{ Name string } `json:"forZones"`
	} `json:"hints"`
	TargetRef struct {
		Kind string `json:"kind"`
		Name string `json:"name"`
	} `json:"targetRef"`
	Addresses  []string `json:"addresses"`
	Conditions struct {
		Ready       *bool `json:"ready"`
		Serving     *bool `json:"serving"`
		Terminating bool  `json:"terminating"`
	} `json:"conditions"`
}

func (e *Endpoint) ready() bool { return isTrue(e.Conditions.Ready) }

// stopping reports whether the endpoint is terminating, but still serving.
func (e *Endpoint) stopping() bool { return e.Conditions.Terminating && isTrue(e.Conditions.Serving) }

// zoneOf returns the zone of a pod, or "" if the pod has none or is not in the slice.
func (s *EndpointSlice) zoneOf(namespace, pod string) string {
	for i := range s.Endpoints {
		if e := &s.Endpoints[i]; s.Metadata.Namespace == namespace && e.TargetRef.Kind == "Pod" && e.TargetRef.Name == pod {
			return e.Zone
		}
	}
	return ""
}

// isFor reports whether the endpoint is hinted for a zone.
func (e *Endpoint) isFor(zone string) bool {
	for _, z := range e.Hints.ForZones {
		if z.Name == zone {
			return true
		}
	}
	return false
}

// isTrue evaluates an endpoint condition. An unknown condition counts as true.
func isTrue(b *bool) bool { return b == nil || *b }

// Trim keeps only the name of the Service.
func (s *EndpointSlice) Trim() {
	s.Service = s.Metadata.Labels["kubernetes.io/service-name"]
	s.Metadata.Labels, s.Metadata.Annotations = nil, nil
}

// Secret is a TLS Secret: a certificate and its private key.
type Secret struct {
	kubernetes.Base
	Type string `json:"type"`
	Data struct {
		Certificate []byte `json:"tls.crt"`
		Key         []byte `json:"tls.key"`
		CA          []byte `json:"ca.crt"`
	} `json:"data"`

	checked bool
	err     error
}

// check validates the key pair and caches the result. It is not safe for concurrent use.
func (s *Secret) check() error {
	if !s.checked {
		_, s.err = tls.X509KeyPair(s.Data.Certificate, s.Data.Key)
		s.checked = true
	}
	return s.err
}

func (s *Secret) keyPair() dynamic.KeyPair {
	return dynamic.KeyPair{CertFile: string(s.Data.Certificate), KeyFile: string(s.Data.Key)}
}

// Password is an opaque Secret. Only the keys for CA certificates and htpasswd lines are kept: Ingresses use Auth, and Middlewares prefer Users.
type Password struct {
	kubernetes.Base
	Data struct {
		Auth  []byte `json:"auth"`
		Users []byte `json:"users"`
		CA    []byte `json:"ca.crt"`
		TLSCA []byte `json:"tls.ca"`
	} `json:"data"`
}

// ConfigMap is a ConfigMap, of which only the CA certificate is kept.
type ConfigMap struct {
	kubernetes.Base
	Data struct {
		CA string `json:"ca.crt"`
	} `json:"data"`
}

const (
	group     = "gateway.networking.k8s.io"
	tlsSecret = "kubernetes.io/tls"
)

// Kinds are the resources that a translation needs.
type Kinds struct {
	classes, gateways, http, grpc, tls, tcp, udp, grants *kubernetes.Kind
	sets, policies                                       *kubernetes.Kind
	services, slices, secrets, configMaps, namespaces    *kubernetes.Kind
	ingresses, ingressClasses, passwords                 *kubernetes.Kind
	customs                                              []*kubernetes.Kind
}

// NewKinds returns the kinds for [Translate]. classes is an optional label selector for GatewayClasses.
func NewKinds(classes string) *Kinds {
	of := func(resource string, optional bool, make func() kubernetes.Object, versions ...string) *kubernetes.Kind {
		return &kubernetes.Kind{Group: group, Versions: versions, Resource: resource, Optional: optional, New: make}
	}
	route := func(resource, kind string, optional bool, versions ...string) *kubernetes.Kind {
		return of(resource, optional, func() kubernetes.Object { return &Route{Kind: kind} }, versions...)
	}
	k := &Kinds{
		classes:  of("gatewayclasses", false, func() kubernetes.Object { return new(GatewayClass) }, "v1"),
		gateways: of("gateways", false, func() kubernetes.Object { return new(Gateway) }, "v1"),
		http:     route("httproutes", "HTTPRoute", false, "v1"),
		grpc:     route("grpcroutes", "GRPCRoute", true, "v1"),
		tls:      route("tlsroutes", "TLSRoute", true, "v1", "v1alpha3", "v1alpha2"),
		tcp:      route("tcproutes", "TCPRoute", true, "v1", "v1alpha2"),
		udp:      route("udproutes", "UDPRoute", true, "v1", "v1alpha2"),
		grants:   of("referencegrants", true, func() kubernetes.Object { return new(ReferenceGrant) }, "v1", "v1beta1"),

		sets:       of("listenersets", true, func() kubernetes.Object { return new(ListenerSet) }, "v1"),
		policies:   of("backendtlspolicies", true, func() kubernetes.Object { return new(BackendTLSPolicy) }, "v1", "v1alpha3"),
		configMaps: configMapKind(),
		namespaces: &kubernetes.Kind{
			Versions: []string{"v1"}, Resource: "namespaces", Optional: true, Global: true, New: func() kubernetes.Object { return new(Namespace) },
		},
	}
	k.classes.Global, k.classes.Labels = true, classes
	k.addCore()
	return k
}

// NewIngressKinds returns the kinds for [TranslateIngresses]. labels is an optional label selector for Ingresses.
func NewIngressKinds(labels string) *Kinds {
	of := func(resource string, global bool, make func() kubernetes.Object) *kubernetes.Kind {
		return &kubernetes.Kind{Group: "networking.k8s.io", Versions: []string{"v1"}, Resource: resource, Optional: global, Global: global, New: make}
	}
	k := &Kinds{
		ingresses:      of("ingresses", false, func() kubernetes.Object { return new(Ingress) }),
		ingressClasses: of("ingressclasses", true, func() kubernetes.Object { return new(IngressClass) }),
		passwords:      passwordKind(),
	}
	k.ingresses.Labels = labels
	k.addCore()
	return k
}

func passwordKind() *kubernetes.Kind {
	return &kubernetes.Kind{Versions: []string{"v1"}, Resource: "secrets", Optional: true, Fields: "type=Opaque", New: func() kubernetes.Object { return new(Password) }}
}

// NewCustomKinds returns the kinds for [TranslateCustoms]. labels is an optional label selector for routes.
func NewCustomKinds(labels string) *Kinds {
	k := &Kinds{passwords: passwordKind(), configMaps: configMapKind()}
	for _, kind := range customKinds {
		own := &kubernetes.Kind{
			Group: "traefik.io", Versions: []string{"v1alpha1"}, Resource: strings.ToLower(kind) + "s", Optional: kind != "IngressRoute",
			New: func() kubernetes.Object { return &Custom{Kind: kind} },
		}
		if strings.HasPrefix(kind, "IngressRoute") {
			own.Labels = labels
		}
		k.customs = append(k.customs, own)
	}
	k.addCore()
	return k
}

func configMapKind() *kubernetes.Kind {
	return &kubernetes.Kind{Versions: []string{"v1"}, Resource: "configmaps", Optional: true, New: func() kubernetes.Object { return new(ConfigMap) }}
}

// addCore adds the kinds that every translation needs.
func (k *Kinds) addCore() {
	k.services = &kubernetes.Kind{Versions: []string{"v1"}, Resource: "services", New: func() kubernetes.Object { return new(Service) }}
	k.slices = &kubernetes.Kind{
		Group: "discovery.k8s.io", Versions: []string{"v1"}, Resource: "endpointslices", New: func() kubernetes.Object { return new(EndpointSlice) },
	}
	// Without the field selector, Helm's release Secrets would fill the memory.
	k.secrets = &kubernetes.Kind{
		Versions: []string{"v1"}, Resource: "secrets", Optional: true, Fields: "type=" + tlsSecret, New: func() kubernetes.Object { return new(Secret) },
	}
}

// All returns the kinds as a list.
func (k *Kinds) All() []*kubernetes.Kind {
	all := []*kubernetes.Kind{k.classes, k.gateways, k.http, k.grpc, k.tls, k.tcp, k.udp, k.grants, k.sets, k.policies, k.services, k.slices, k.secrets, k.configMaps, k.namespaces, k.ingresses, k.ingressClasses, k.passwords}
	all = append(all, k.customs...)
	return slices.DeleteFunc(all, func(k *kubernetes.Kind) bool { return k == nil })
}

// Statuses converts the updates that were derived from a snapshot for the status writer.
func (k *Kinds) Statuses(s *kubernetes.Snapshot, updates []Update) []kubernetes.Status {
	all := make([]kubernetes.Status, 0, len(updates))
	for _, u := range updates {
		i := slices.IndexFunc(k.All(), func(k *kubernetes.Kind) bool { return k.Resource == u.Resource })
		all = append(all, s.NewStatus(k.All()[i], u.Object, u.Status))
	}
	return all
}

// Cluster returns the objects of a snapshot.
func (k *Kinds) Cluster(s *kubernetes.Snapshot) *Cluster {
	c := &Cluster{
		Classes: kubernetes.Objects[*GatewayClass](s, k.classes), Gateways: kubernetes.Objects[*Gateway](s, k.gateways),
		Grants: kubernetes.Objects[*ReferenceGrant](s, k.grants), Services: kubernetes.Objects[*Service](s, k.services),
		Slices: kubernetes.Objects[*EndpointSlice](s, k.slices), Secrets: kubernetes.Objects[*Secret](s, k.secrets),
		Namespaces: kubernetes.Objects[*Namespace](s, k.namespaces), ConfigMaps: kubernetes.Objects[*ConfigMap](s, k.configMaps),
		Sets: kubernetes.Objects[*ListenerSet](s, k.sets), Policies: kubernetes.Objects[*BackendTLSPolicy](s, k.policies),
	}
	c.Ingresses, c.IngressClasses = kubernetes.Objects[*Ingress](s, k.ingresses), kubernetes.Objects[*IngressClass](s, k.ingressClasses)
	c.Passwords = kubernetes.Objects[*Password](s, k.passwords)
	for _, customs := range k.customs {
		c.Customs = append(c.Customs, kubernetes.Objects[*Custom](s, customs)...)
	}
	for _, routes := range []*kubernetes.Kind{k.http, k.grpc, k.tls, k.tcp, k.udp} {
		c.Routes = append(c.Routes, kubernetes.Objects[*Route](s, routes)...)
	}
	return c
}

// Cluster holds the objects of a cluster, each kind sorted by namespace and name. The objects are immutable.
type Cluster struct {
	Classes    []*GatewayClass
	Gateways   []*Gateway
	Routes     []*Route
	Grants     []*ReferenceGrant
	Services   []*Service
	Slices     []*EndpointSlice
	Secrets    []*Secret
	ConfigMaps []*ConfigMap
	Sets       []*ListenerSet
	Policies   []*BackendTLSPolicy
	Namespaces []*Namespace

	Ingresses      []*Ingress
	IngressClasses []*IngressClass
	Passwords      []*Password

	Customs []*Custom
}
