package gateway

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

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
	return &ServicePort{Port: int(number), Protocol: protocolOf(udp)}
}

func protocolOf(udp bool) string { return map[bool]string{true: "UDP", false: "TCP"}[udp] }

const externalName = "ExternalName"

// ServicePort is a port of a service.
type ServicePort struct {
	Name        string     `json:"name"`
	Port        int        `json:"port"`
	Protocol    string     `json:"protocol"`
	AppProtocol string     `json:"appProtocol"`
	TargetPort  targetPort `json:"targetPort"`
}

// targetPort is the number or the name of a pod's port.
type targetPort string

// UnmarshalJSON implements json.Unmarshaler.
func (p *targetPort) UnmarshalJSON(text []byte) error {
	*p = targetPort(bytes.Trim(text, `"`))
	return nil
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

// terminating reports whether the endpoint is terminating, but still serving.
func (e *Endpoint) terminating() bool {
	return e.Conditions.Terminating && isTrue(e.Conditions.Serving)
}

// serviceKey returns the NAMESPACE/NAME of the slice's Service.
func (s *EndpointSlice) serviceKey() string { return s.Metadata.Namespace + "/" + s.Service }

// zoneOf returns the zone of a pod, or "" if the pod has none or is not in the slice.
func (s *EndpointSlice) zoneOf(namespace, pod string) string {
	for i := range s.Endpoints {
		e := &s.Endpoints[i]
		if s.Metadata.Namespace == namespace && e.TargetRef.Kind == "Pod" && e.TargetRef.Name == pod {
			return e.Zone
		}
	}
	return ""
}

// isFor reports whether the endpoint is hinted for a zone.
func (e *Endpoint) isFor(zone string) bool {
	return slices.Contains(e.Hints.ForZones, struct{ Name string }{zone})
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
		CRL         []byte `json:"ca.crl"`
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

// OpaqueSecret holds a Secret's certificates and htpasswd lines. Ingresses use Auth; Middlewares prefer Users.
type OpaqueSecret struct {
	kubernetes.Base
	Data OpaqueData `json:"data"`

	certificate *Secret // the same data as a TLS Secret
}

// Trim also makes the Secret usable for TLS.
func (s *OpaqueSecret) Trim() {
	s.Base.Trim()
	s.certificate = &Secret{Base: s.Base, Type: tlsSecret}
	s.certificate.Data.Certificate, s.certificate.Data.Key = s.Data.Certificate, s.Data.Key
}

// ConfigMap is a ConfigMap, of which only the CA certificate is kept.
type ConfigMap struct {
	kubernetes.Base
	Data struct {
		CA string `json:"ca.crt"`
	} `json:"data"`
}

// DataMap is a ConfigMap with all its data.
type DataMap struct {
	kubernetes.Base
	Data map[string]string `json:"data"`
}

const (
	group     = "gateway.networking.k8s.io"
	tlsSecret = "kubernetes.io/tls"
)

// Kinds are the resources that a translation needs.
type Kinds struct {
	classes, gateways, grants, sets, policies         *kubernetes.Kind
	services, slices, secrets, configMaps, namespaces *kubernetes.Kind
	ingresses, ingressClasses, dataMaps, passwords    *kubernetes.Kind
	routes, customs                                   []*kubernetes.Kind
}

// NewKinds returns the kinds for [Translate]. classes is an optional label selector for GatewayClasses.
func NewKinds(classes string) *Kinds {
	route := func(name string, versions ...string) *kubernetes.Kind {
		k := kindOf[Route](group, strings.ToLower(name)+"s", name != "HTTPRoute", versions...)
		k.New = func() kubernetes.Object { return &Route{Kind: name} }
		return k
	}
	k := coreKinds()
	k.classes = kindOf[GatewayClass](group, "gatewayclasses", required, "v1")
	k.gateways = kindOf[Gateway](group, "gateways", required, "v1")
	k.routes = []*kubernetes.Kind{
		route("HTTPRoute", "v1"), route("GRPCRoute", "v1"), route("TLSRoute", "v1", "v1alpha3", "v1alpha2"),
		route("TCPRoute", "v1", "v1alpha2"), route("UDPRoute", "v1", "v1alpha2"),
	}
	k.grants = kindOf[ReferenceGrant](group, "referencegrants", optional, "v1", "v1beta1")
	k.sets = kindOf[ListenerSet](group, "listenersets", optional, "v1")
	k.policies = kindOf[BackendTLSPolicy](group, "backendtlspolicies", optional, "v1", "v1alpha3")
	k.namespaces = kindOf[Namespace]("", "namespaces", optional, "v1")
	k.classes.Labels, k.classes.Global, k.namespaces.Global = classes, true, true
	return k
}

// NewIngressKinds returns the kinds for [TranslateIngresses]. labels is an optional label selector for Ingresses.
func NewIngressKinds(labels string) *Kinds {
	k := coreKinds()
	k.ingresses = kindOf[Ingress]("networking.k8s.io", "ingresses", required, "v1")
	k.ingressClasses = kindOf[IngressClass]("networking.k8s.io", "ingressclasses", optional, "v1")
	k.ingresses.Labels, k.ingressClasses.Global, k.configMaps = labels, true, nil
	k.dataMaps = kindOf[DataMap]("", "configmaps", optional, "v1")
	k.dataMaps.OnDemand = true
	return k
}

// NewCustomKinds returns the kinds for [TranslateCustoms]. labels is an optional label selector for routes.
func NewCustomKinds(labels string) *Kinds {
	k := coreKinds()
	for _, name := range customKinds {
		own := kindOf[Custom]("traefik.io", strings.ToLower(name)+"s", name != "IngressRoute", "v1alpha1")
		own.New = func() kubernetes.Object { return &Custom{Kind: name} }
		if strings.HasPrefix(name, "IngressRoute") {
			own.Labels = labels
		}
		k.customs = append(k.customs, own)
	}
	return k
}

// coreKinds returns the kinds that several translations need.
func coreKinds() *Kinds {
	k := &Kinds{
		services:   kindOf[Service]("", "services", required, "v1"),
		slices:     kindOf[EndpointSlice]("discovery.k8s.io", "endpointslices", required, "v1"),
		secrets:    kindOf[Secret]("", "secrets", optional, "v1"),
		passwords:  kindOf[OpaqueSecret]("", "secrets", optional, "v1"),
		configMaps: kindOf[ConfigMap]("", "configmaps", optional, "v1"),
	}
	k.secrets.Fields, k.passwords.Fields = "type="+tlsSecret, "type=Opaque" // Helm's Secrets would fill the memory
	k.secrets.OnDemand, k.passwords.OnDemand = true, true
	return k
}

const required, optional = false, true

// kindOf returns a kind whose objects have the type *T.
func kindOf[T any](group, resource string, optional bool, versions ...string) *kubernetes.Kind {
	create := func() kubernetes.Object { return any(new(T)).(kubernetes.Object) }
	return &kubernetes.Kind{Group: group, Versions: versions, Resource: resource, Optional: optional, New: create}
}

// All returns the kinds as a list.
func (k *Kinds) All() []*kubernetes.Kind {
	all := slices.Concat([]*kubernetes.Kind{k.classes, k.gateways}, k.routes, []*kubernetes.Kind{
		k.grants, k.sets, k.policies, k.services, k.slices, k.secrets, k.configMaps, k.namespaces,
		k.ingresses, k.ingressClasses, k.dataMaps, k.passwords,
	}, k.customs)
	return slices.DeleteFunc(all, func(k *kubernetes.Kind) bool { return k == nil })
}

// Statuses converts the updates that were derived from a snapshot for the status writer.
func (k *Kinds) Statuses(s *kubernetes.Snapshot, updates []Update) []kubernetes.Status {
	all, kinds := make([]kubernetes.Status, 0, len(updates)), k.All()
	for _, u := range updates {
		i := slices.IndexFunc(kinds, func(k *kubernetes.Kind) bool { return k.Resource == u.Resource })
		all = append(all, s.NewStatus(kinds[i], u.Object, u.Status))
	}
	return all
}

// Cluster returns the objects of a snapshot.
func (k *Kinds) Cluster(s *kubernetes.Snapshot) *Cluster {
	return &Cluster{
		Classes:        kubernetes.Objects[*GatewayClass](s, k.classes),
		Gateways:       kubernetes.Objects[*Gateway](s, k.gateways),
		Routes:         kubernetes.Objects[*Route](s, k.routes...),
		Grants:         kubernetes.Objects[*ReferenceGrant](s, k.grants),
		Services:       kubernetes.Objects[*Service](s, k.services),
		Slices:         kubernetes.Objects[*EndpointSlice](s, k.slices),
		Secrets:        kubernetes.Objects[*Secret](s, k.secrets),
		ConfigMaps:     kubernetes.Objects[*ConfigMap](s, k.configMaps),
		Sets:           kubernetes.Objects[*ListenerSet](s, k.sets),
		Policies:       kubernetes.Objects[*BackendTLSPolicy](s, k.policies),
		Namespaces:     kubernetes.Objects[*Namespace](s, k.namespaces),
		Ingresses:      kubernetes.Objects[*Ingress](s, k.ingresses),
		IngressClasses: kubernetes.Objects[*IngressClass](s, k.ingressClasses),
		Passwords:      kubernetes.Objects[*OpaqueSecret](s, k.passwords),
		DataMaps:       kubernetes.Objects[*DataMap](s, k.dataMaps),
		Customs:        kubernetes.Objects[*Custom](s, k.customs...),
	}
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
	Passwords      []*OpaqueSecret
	DataMaps       []*DataMap

	Customs []*Custom
}

// older orders objects by age and then by name. The first object wins a conflict.
func older[T kubernetes.Object](a, b T) int {
	if order := a.Meta().CreationTimestamp.Compare(b.Meta().CreationTimestamp); order != 0 {
		return order
	}
	return kubernetes.ByName(a, b)
}

func oldestFirst[T kubernetes.Object](objects []T) []T {
	return slices.SortedFunc(slices.Values(objects), older)
}

// byName indexes objects by namespace and name.
func byName[T kubernetes.Object](objects []T) map[string]T {
	m := make(map[string]T, len(objects))
	for _, o := range objects {
		m[o.Meta().Key()] = o
	}
	return m
}

// or returns *p, or otherwise if p is nil.
func or[T any](p *T, otherwise T) T {
	if p == nil {
		return otherwise
	}
	return *p
}

// ReadManifests adds the Ingresses, Services and ConfigMaps in YAML or JSON documents and kubectl's lists.
func (c *Cluster) ReadManifests(r io.Reader) error {
	for d := yaml.NewDecoder(r); ; {
		var document dynamic.Tree
		if err := d.Decode(&document); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		items, isList := document["items"].([]any)
		if !isList {
			items = []any{document}
		}
		for _, item := range items {
			var object kubernetes.Object
			switch o := dynamic.AsTree(item); {
			case o["kind"] == "Ingress":
				i := new(Ingress)
				object, c.Ingresses = i, append(c.Ingresses, i)
			case o["kind"] == "Service" && o["apiVersion"] == "v1":
				s := new(Service)
				object, c.Services = s, append(c.Services, s)
			case o["kind"] == "ConfigMap" && hasOnlyText(o.Child("data")):
				m := new(DataMap)
				object, c.DataMaps = m, append(c.DataMaps, m)
			default:
				continue
			}
			text, err := json.Marshal(item)
			if err != nil {
				return err
			}
			if err := json.Unmarshal(text, object); err != nil {
				return err
			}
			object.Trim()
		}
	}
}

func hasOnlyText(data dynamic.Tree) bool {
	for _, value := range data {
		if _, ok := value.(string); !ok && value != nil {
			return false
		}
	}
	return true
}

// FetchIngresses returns all ingresses of a cluster, and the Services and Secrets that they may need.
func FetchIngresses(ctx context.Context, c *kubernetes.Client, namespaces []string) (cluster *Cluster, err error) {
	kinds := NewIngressKinds("")
	kinds.services.Optional = true
	within, done := context.WithCancel(ctx)
	defer done()
	needed := []*kubernetes.Kind{kinds.ingresses, kinds.services, kinds.passwords, kinds.secrets, kinds.dataMaps}
	c.Watch(within, needed, namespaces, func(s *kubernetes.Snapshot) {
		if s.Complete || s.Err != nil {
			cluster, err = kinds.Cluster(s), s.Err
			done()
		}
	})
	return cluster, errors.Join(err, ctx.Err())
}
