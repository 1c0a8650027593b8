// Package ingressnginx translates the annotations of one Ingress, and the ConfigMap of ingress-nginx, to middlewares
// and service settings. Package gateway combines the results for all Ingresses to routers.
package ingressnginx

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx/snippet"
)

// Prefix starts the names of the annotations.
const Prefix = "nginx.ingress.kubernetes.io/"

// Effect is the outcome of translating an annotation.
type Effect string

// Effects of annotations.
const (
	Translated  Effect = "translated"
	Unneeded    Effect = "not needed"
	Unsupported Effect = "not supported"
	Invalid     Effect = "wrong"
)

// Result reports how an annotation or a key of the ConfigMap was handled. A handler returns it as an error to choose an
// effect other than Invalid.
type Result struct {
	Effect Effect
	Text   string // the reason, or how to fix it
	Closes bool   // a restriction is lost, so the requests must be refused
}

func (r Result) Error() string { return r.Text }

func ignored(reason string) error     { return Result{Effect: Unneeded, Text: reason} }
func unsupported(reason string) error { return Result{Effect: Unsupported, Text: reason} }

// Objects finds the data of Secrets and ConfigMaps by NAMESPACE/NAME. The result is nil if the object is missing.
type Objects interface {
	SecretData(name string) map[string][]byte
	ConfigMapData(name string) map[string]string
}

// Ingress is the input of a translation.
type Ingress struct {
	Namespace, Name string
	Annotations     map[string]string
	Hosts, Paths    []string // a rule without a host has the empty host
}

// Middleware is a middleware of an Ingress.
type Middleware struct {
	Order       Order
	Value       dynamic.Middleware
	Name        string              // refers to an existing middleware instead of Value
	Protects    bool                // it may refuse or redirect a request
	Alternative bool                // with Settings.SatisfyAny, only one such middleware has to accept a request
	Exempt      *dynamic.Middleware // accepts the requests to which Value does not apply
}

// Order sorts middlewares. Those with a lower order run first.
type Order int

// Orders of middlewares.
const (
	OrderClosed Order = iota
	OrderErrors
	OrderLocation
	OrderAccess
	OrderRedirect
	OrderLimit
	OrderAuth
	OrderHeaders
	OrderService // the middlewares in a Service's annotations
	OrderRewrite
)

// Settings are the result of an Ingress's annotations.
type Settings struct {
	Results     map[string]Result // by annotation, without the prefix; includes the controller's defaults
	Middlewares []Middleware      // for all paths; see also ForPath
	SatisfyAny  bool
	Balancer    dynamic.LoadBalancer // without servers
	Mirror      *dynamic.LoadBalancer
	ErrorCodes  []int
	Canary      *Canary
	Regex       bool // paths are regular expressions
	NoAccessLog bool

	Redirects, AlwaysRedirects bool // redirect HTTP to HTTPS: if the host has TLS, or always

	// These apply to the hosts of the Ingress.
	Aliases     []string
	AppRoot     []dynamic.RequestRule
	WWWRedirect bool
	Passthrough bool
	ClientCert  *ClientCert
	Server      *snippet.Snippet // nil if the Ingress has no server snippet

	ingress      Ingress
	controller   *Controller
	values       map[string]string // the annotations without their prefix, and the defaults
	variables    snippet.Variables
	location     *snippet.Snippet
	auth         *snippet.Snippet // nil without auth-url
	preflight    []dynamic.RequestRule
	proxyHeaders map[string]string
	response     []dynamic.ResponseRule
}

// Read translates the annotations of an Ingress.
func (c *Controller) Read(i Ingress) *Settings {
	s := &Settings{
		Results: map[string]Result{}, Redirects: true, ingress: i, controller: c, values: map[string]string{},
		proxyHeaders: map[string]string{},
	}
	for name, value := range i.Annotations {
		if name, ok := strings.CutPrefix(name, Prefix); ok {
			s.values[name] = strings.TrimSpace(value)
		}
	}
	c.addDefaults(s.values)
	s.compileSnippets()
	for _, name := range slices.Sorted(maps.Keys(s.values)) {
		if a, known := byName[name]; known {
			s.Results[name] = a.result(s, name)
		}
	}
	return s
}

func (a Annotation) result(s *Settings, name string) (r Result) {
	if a.apply == nil {
		return Result{Effect: a.Effect, Text: a.reason()}
	}
	switch err := a.apply(s, s.values[name]); {
	case err == nil:
		r.Effect = Translated
	case !errors.As(err, &r):
		r = Result{Invalid, err.Error(), a.restricts}
	}
	return r
}

// Value returns the value of an annotation, or its default.
func (s *Settings) Value(name string) string { return s.values[name] }

// Protects reports whether the annotations may refuse or redirect a request.
func (s *Settings) Protects() bool {
	return s.location.Restricts || s.ClientCert != nil || s.AppRoot != nil ||
		snippet.IsURL(s.Value("rewrite-target")) ||
		slices.ContainsFunc(s.Middlewares, func(m Middleware) bool { return m.Protects })
}

// HasLogin reports whether the annotations require a login.
func (s *Settings) HasLogin() bool {
	return slices.ContainsFunc(s.Middlewares, func(m Middleware) bool { return m.Order == OrderAuth })
}

func (s *Settings) use(order Order, m dynamic.Middleware) {
	s.Middlewares = append(s.Middlewares, Middleware{Order: order, Value: m})
}

func (s *Settings) protect(order Order, m dynamic.Middleware) {
	alternative := order == OrderAuth || m.IPAllowList != nil
	s.Middlewares = append(s.Middlewares, Middleware{Order: order, Value: m, Protects: true, Alternative: alternative})
}

// objectName returns NAMESPACE/NAME for a reference in an annotation.
func (s *Settings) objectName(reference string) (string, error) {
	own := s.ingress.Namespace // empty in a manifest that leaves it to kubectl
	switch namespace, _, qualified := strings.Cut(reference, "/"); {
	case !qualified:
		return own + "/" + reference, nil
	case namespace != own && own != "" && !s.controller.CrossNamespace:
		return "", fmt.Errorf("%s is in another namespace: copy it, or set allowCrossNamespaceResources", reference)
	}
	return reference, nil
}

// secret returns the data of a Secret. Without an error, nil means that the Secrets are unknown.
func (s *Settings) secret(reference string) (map[string][]byte, error) {
	name, err := s.objectName(reference)
	if err != nil || s.controller.Partial {
		return nil, err
	}
	if data := s.controller.Objects.SecretData(name); data != nil {
		return data, nil
	}
	return nil, fmt.Errorf("there is no Secret %s", name)
}

// headersIn adds the headers in a ConfigMap to a map of templates.
func (s *Settings) headersIn(reference string, headers map[string]string) error {
	name, err := s.objectName(reference)
	if err != nil {
		return err
	}
	return s.controller.headersIn(name, s.variables, headers)
}

type handler = func(s *Settings, value string) error

func flag(set func(s *Settings, on bool)) handler {
	return func(s *Settings, value string) error {
		on, err := strconv.ParseBool(value)
		if err != nil {
			return errors.New("it is neither true nor false")
		}
		set(s, on)
		return nil
	}
}

func isTrue(value string) bool {
	on, _ := strconv.ParseBool(value)
	return on
}

func isFalse(value string) bool {
	on, err := strconv.ParseBool(value)
	return err == nil && !on
}

// number returns the value of an annotation if it is a natural number, or else a default.
func (s *Settings) number(name string, otherwise int) int {
	if n, err := strconv.ParseUint(s.Value(name), 10, 31); err == nil {
		return int(n)
	}
	return otherwise
}

// Split returns the non-empty elements of a comma-separated list.
func Split(value string) (all []string) {
	for part := range strings.SplitSeq(value, ",") {
		if part = strings.TrimSpace(part); part != "" {
			all = append(all, part)
		}
	}
	return all
}
