package gateway

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// These types hold the Gateway API fields that weir uses. Pointers distinguish an absent value from a zero value.

// GatewayClass assigns Gateways to a controller.
type GatewayClass struct {
	kubernetes.Base
	Spec struct {
		ControllerName string `json:"controllerName"`
	} `json:"spec"`
	Status struct {
		Conditions        []Condition `json:"conditions"`
		SupportedFeatures []Feature   `json:"supportedFeatures"`
	} `json:"status"`
}

// Feature is the name of a feature in the conformance tests.
type Feature struct {
	Name string `json:"name"`
}

// Gateway declares listeners.
type Gateway struct {
	kubernetes.Base
	Spec struct {
		GatewayClassName string     `json:"gatewayClassName"`
		Listeners        []Listener `json:"listeners"`
		Addresses        []struct {
			Type  *string `json:"type"`
			Value string  `json:"value"`
		} `json:"addresses"`
		AllowedListeners struct {
			Namespaces NamespaceFilter `json:"namespaces"`
		} `json:"allowedListeners"`
		TLS struct {
			Backend struct {
				ClientCertificateRef *Reference `json:"clientCertificateRef"`
			} `json:"backend"`
			Frontend struct {
				Default FrontendTLS `json:"default"`
				PerPort []struct {
					Port int         `json:"port"`
					TLS  FrontendTLS `json:"tls"`
				} `json:"perPort"`
			} `json:"frontend"`
		} `json:"tls"`
	} `json:"spec"`
	Status GatewayStatus `json:"status"`
}

// FrontendTLS holds the TLS settings for clients.
type FrontendTLS struct {
	Validation *Validation `json:"validation"`
}

// Validation configures the verification of client certificates.
type Validation struct {
	Mode              string      `json:"mode"`
	CACertificateRefs []Reference `json:"caCertificateRefs"`
}

// GatewayStatus is the status of a gateway.
type GatewayStatus struct {
	Addresses  []Address        `json:"addresses"`
	Conditions []Condition      `json:"conditions"`
	Listeners  []ListenerStatus `json:"listeners"`
	Sets       int              `json:"attachedListenerSets"`
}

// Address is an address of a gateway.
type Address struct {
	Type  string `json:"type"`
	Value string `json:"value"`
}

// ListenerStatus is the status of a listener.
type ListenerStatus struct {
	Name           string      `json:"name"`
	SupportedKinds []RouteKind `json:"supportedKinds"`
	AttachedRoutes int         `json:"attachedRoutes"`
	Conditions     []Condition `json:"conditions"`
}

// RouteKind is a kind of route.
type RouteKind struct {
	Group string `json:"group"`
	Kind  string `json:"kind"`
}

// Condition is a status condition.
type Condition struct {
	Type               string `json:"type"`
	Status             string `json:"status"`
	ObservedGeneration int64  `json:"observedGeneration"`
	LastTransitionTime string `json:"lastTransitionTime"`
	Reason             string `json:"reason"`
	Message            string `json:"message"`
}

// Listener declares a port and the hosts that it serves.
type Listener struct {
	Name     string `json:"name"`
	Hostname string `json:"hostname"`
	Port     int    `json:"port"`
	Protocol string `json:"protocol"`
	TLS      *struct {
		Mode               string            `json:"mode"`
		CertificateRefs    []Reference       `json:"certificateRefs"`
		Options            map[string]string `json:"options"`
		FrontendValidation *Validation       `json:"frontendValidation"` // before API version 1.4
	} `json:"tls"`
	AllowedRoutes struct {
		Namespaces NamespaceFilter `json:"namespaces"`
		Kinds      []struct {
			Group *string `json:"group"`
			Kind  string  `json:"kind"`
		} `json:"kinds"`
	} `json:"allowedRoutes"`
}

// NamespaceFilter selects namespaces.
type NamespaceFilter struct {
	From     string    `json:"from"`
	Selector *Selector `json:"selector"`
}

// Reference refers to an object. The defaults for group, kind and namespace depend on the context.
type Reference struct {
	Group     *string `json:"group,omitempty"`
	Kind      *string `json:"kind,omitempty"`
	Namespace *string `json:"namespace,omitempty"`
	Name      string  `json:"name"`
}

// isCore reports whether r refers to a kind of the core API, which is also the default.
func (r *Reference) isCore(kind string) bool {
	return or(r.Group, "") == "" && or(r.Kind, kind) == kind
}

// ParentReference refers to the gateway or listener that a route attaches to.
type ParentReference struct {
	Reference
	SectionName *string `json:"sectionName,omitempty"`
	Port        *int    `json:"port,omitempty"`
}

// BackendReference names a service.
type BackendReference struct {
	Reference
	Port    int      `json:"port"`
	Weight  *int     `json:"weight"`
	Filters []Filter `json:"filters"`
}

// Route is an HTTPRoute, GRPCRoute, TLSRoute, TCPRoute or UDPRoute.
type Route struct {
	kubernetes.Base
	Kind string `json:"-"`
	Spec struct {
		ParentRefs []ParentReference `json:"parentRefs"`
		Hostnames  []string          `json:"hostnames"`
		Rules      []Rule            `json:"rules"`
	} `json:"spec"`
	Status struct {
		Parents []ParentStatus `json:"parents"`
	} `json:"status"`
}

// ParentStatus is the status of a route for one of its parents.
type ParentStatus struct {
	ParentRef      ParentReference `json:"parentRef"`
	ControllerName string          `json:"controllerName"`
	Conditions     []Condition     `json:"conditions"`
}

// Rule is a rule of a route.
type Rule struct {
	Matches     []Match            `json:"matches"`
	Filters     []Filter           `json:"filters"`
	BackendRefs []BackendReference `json:"backendRefs"`
	Timeouts    Timeouts           `json:"timeouts"`
	Retry       *Retry             `json:"retry"`
	Persistence *Persistence       `json:"sessionPersistence"`
}

// Retry is the retry policy of a rule.
type Retry struct {
	Codes    []int  `json:"codes"`
	Attempts *int   `json:"attempts"` // retries after the first attempt
	Backoff  string `json:"backoff"`
}

// Timeouts limit the duration of a request. They are strings such as 10s; 0s means no limit.
type Timeouts struct {
	Request        string `json:"request"`
	BackendRequest string `json:"backendRequest"`
}

// Match is a condition for requests.
type Match struct {
	Path        *TypedValue  `json:"path"`
	Headers     []NamedMatch `json:"headers"`
	QueryParams []NamedMatch `json:"queryParams"`
	Method      Method       `json:"method"`
}

// TypedValue is a value with its match type.
type TypedValue struct {
	Type  string `json:"type"`
	Value string `json:"value"`
}

// NamedMatch is a condition for a header or query parameter.
type NamedMatch struct {
	Name string `json:"name"`
	TypedValue
}

// Filter changes requests or responses.
type Filter struct {
	Type                   string        `json:"type"`
	RequestHeaderModifier  *HeaderFilter `json:"requestHeaderModifier"`
	ResponseHeaderModifier *HeaderFilter `json:"responseHeaderModifier"`
	RequestRedirect        *Redirect     `json:"requestRedirect"`
	URLRewrite             *Rewrite      `json:"urlRewrite"`
	RequestMirror          *Mirror       `json:"requestMirror"`
	CORS                   *CORS         `json:"cors"`
	ExternalAuth           *ExternalAuth `json:"externalAuth"`
	ExtensionRef           *Reference    `json:"extensionRef"`
}

// HeaderFilter changes headers.
type HeaderFilter struct {
	Set    []Header `json:"set"`
	Add    []Header `json:"add"`
	Remove []string `json:"remove"`
}

// Header is a header field.
type Header struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Redirect redirects requests.
type Redirect struct {
	Scheme     string        `json:"scheme"`
	Hostname   string        `json:"hostname"`
	Path       *PathModifier `json:"path"`
	Port       int           `json:"port"`
	StatusCode int           `json:"statusCode"`
}

// Rewrite changes the host and path of requests.
type Rewrite struct {
	Hostname string        `json:"hostname"`
	Path     *PathModifier `json:"path"`
}

// PathModifier replaces a whole path or its matched prefix.
type PathModifier struct {
	Type               string `json:"type"`
	ReplaceFullPath    string `json:"replaceFullPath"`
	ReplacePrefixMatch string `json:"replacePrefixMatch"`
}

// Mirror sends copies of requests to a second service.
type Mirror struct {
	BackendRef BackendReference `json:"backendRef"`
	Percent    *int             `json:"percent"`
	Fraction   *struct {
		Numerator   int  `json:"numerator"`
		Denominator *int `json:"denominator"`
	} `json:"fraction"`
}

// CORS configures cross-origin resource sharing.
type CORS struct {
	AllowOrigins     []string `json:"allowOrigins"`
	AllowCredentials bool     `json:"allowCredentials"`
	AllowMethods     []string `json:"allowMethods"`
	AllowHeaders     []string `json:"allowHeaders"`
	ExposeHeaders    []string `json:"exposeHeaders"`
	MaxAge           int      `json:"maxAge"`
}

// ReferenceGrant allows references from other namespaces to objects in its own.
type ReferenceGrant struct {
	kubernetes.Base
	Spec struct {
		From []GrantSource `json:"from"`
		To   []GrantTarget `json:"to"`
	} `json:"spec"`
}

// GrantSource selects the objects that may refer to a [GrantTarget].
type GrantSource struct{ Group, Kind, Namespace string }

// GrantTarget selects the objects that may be referred to. An empty name selects all objects of the kind.
type GrantTarget struct{ Group, Kind, Name string }

// Method is the method match of an HTTPRoute, which is a string, or of a GRPCRoute, which is an object.
type Method struct {
	HTTP          string
	GRPC          bool // the match is the object form
	Type          string
	Service, Name string // for gRPC; empty matches any
}

// UnmarshalJSON decodes both forms.
func (m *Method) UnmarshalJSON(text []byte) error {
	if bytes.HasPrefix(text, []byte(`"`)) {
		return json.Unmarshal(text, &m.HTTP)
	}
	var g *struct{ Type, Service, Method string }
	err := json.Unmarshal(text, &g)
	if g != nil {
		m.GRPC, m.Type, m.Service, m.Name = true, g.Type, g.Service, g.Method
	}
	return err
}

// Selector selects objects by their labels.
type Selector struct {
	MatchLabels      map[string]string `json:"matchLabels"`
	MatchExpressions []struct {
		Key      string   `json:"key"`
		Operator string   `json:"operator"`
		Values   []string `json:"values"`
	} `json:"matchExpressions"`
}

func (s *Selector) matches(labels map[string]string) bool {
	for key, value := range s.MatchLabels {
		if have, ok := labels[key]; !ok || have != value {
			return false
		}
	}
	for _, e := range s.MatchExpressions {
		value, has := labels[e.Key]
		var ok bool
		switch e.Operator {
		case "In":
			ok = has && slices.Contains(e.Values, value)
		case "NotIn":
			ok = !has || !slices.Contains(e.Values, value)
		case "Exists":
			ok = has
		case "DoesNotExist":
			ok = !has
		}
		if !ok {
			return false
		}
	}
	return true
}
