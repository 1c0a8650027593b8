package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx"
)

// ingressBackend is the destination of a path.
type ingressBackend struct {
	service     string
	sticky      *dynamic.Sticky
	name, port  string   // as the Ingress names them
	rewritten   bool     // rewrite-target applies although there is no path
	middlewares []string // from the annotations of the Service
	closed      bool     // the Service has a restriction that cannot be translated
}

// serviceSettings are the result of a Service's annotations.
type serviceSettings struct {
	middlewares []string
	scheme      string
	transport   string
	passHost    *bool
	closed      bool
}

// port returns the name or the number of the port. The backend must be a Service.
func (b *IngressBackend) port() string {
	return cmp.Or(b.Service.Port.Name, strconv.Itoa(b.Service.Port.Number))
}

// findService returns the Service and the port of a backend. Each is nil if it is missing.
func (i *ingress) findService(b *IngressBackend) (*Service, *ServicePort) {
	if b.Service == nil || i.services.get(i.Metadata.Namespace+"/"+b.Service.Name) == nil {
		return nil, nil
	}
	s, wanted := i.services.get(i.Metadata.Namespace+"/"+b.Service.Name), b.Service.Port
	port := s.port(strconv.Itoa(wanted.Number), false, func(p *ServicePort) bool {
		return p.Port == wanted.Number || (p.Name != "" && p.Name == wanted.Name)
	})
	if port == nil && i.controller.Mode >= ingressnginx.Additive {
		port = s.port("", false, func(p *ServicePort) bool { return string(p.TargetPort) == b.port() })
	}
	return s, port
}

// annotatedBackend returns the service for the annotation default-backend, or "".
func (i *ingress) annotatedBackend() string {
	if i.Value("default-backend") == "" {
		return ""
	}
	return i.firstPort(i.Metadata.Namespace + "/" + i.Value("default-backend"))
}

// backend returns the destination of a path, with the fallback and the mirror in the annotations.
func (i *ingress) backend(b *IngressBackend, cookiePath string) ingressBackend {
	to := i.plainBackend(b, cookiePath)
	if b.Service == nil || to.closed {
		return to
	}
	to.name, to.port = b.Service.Name, b.port()
	at := fmt.Sprintf("http.services.%s/%s:%s%s/", i.name, to.name, to.port, cookieSuffix(cookiePath))
	if fallback := i.annotatedBackend(); fallback != "" && strings.HasPrefix(to.service, "503@") {
		to.service = fallback
	} else if fallback != "" {
		both := &dynamic.Failover{Service: to.service, Fallback: fallback}
		to.service = i.add(at+"failover", i.String(), dynamic.Service{Failover: both})
	}
	if i.Mirror != nil {
		target := i.add("http.services."+i.name+"/mirror", i.String(), dynamic.Service{LoadBalancer: i.Mirror})
		to.service = i.add(at+"mirror", i.String(), dynamic.Service{Mirroring: &dynamic.Mirroring{
			Service: to.service, Mirrors: []dynamic.Mirror{{Name: target, Percent: new(100)}},
			Extra: dynamic.Tree{"mirrorBody": i.Value("mirror-request-body") != "off"},
		}})
	}
	return to
}

func (i *ingress) plainBackend(b *IngressBackend, cookiePath string) ingressBackend {
	s, port := i.findService(b)
	if s == nil {
		if b.Service != nil && !i.servicesUnknown {
			i.note("backend "+b.Service.Name, Invalid, "there is no such Service in the namespace")
		}
		return ingressBackend{service: i.reply("503")}
	}
	own := i.readService(s)
	if own.closed {
		return ingressBackend{service: i.reply("403"), closed: true}
	}
	if port == nil {
		i.note("backend "+b.Service.Name, Invalid, "the Service has no TCP port %s", b.port())
		return ingressBackend{service: i.reply("503"), middlewares: own.middlewares}
	}
	name := fmt.Sprintf("%s/%s:%d", s.Metadata.Namespace, s.Metadata.Name, port.Port)
	scheme, _ := schemeOf(port.AppProtocol)
	if i.controller.Mode == ingressnginx.Full { // only backend-protocol counts
		scheme = ""
	}
	if !reflect.ValueOf(i.Balancer).IsZero() {
		name = i.name + "/" + name // the settings are specific to this Ingress
	}
	settings := i.Balancer
	if cookiePath != "" {
		settings.Sticky = new(*settings.Sticky)
		settings.Sticky.Cookie.Path = cookiePath
	}
	settings.Scheme = cmp.Or(settings.Scheme, own.scheme, scheme, "http")
	settings.TransportName, settings.PassHostHeader = own.transport, own.passHost
	service := i.pool("http.services."+name+cookieSuffix(cookiePath), s, *port, settings)
	return ingressBackend{service: service, sticky: settings.Sticky, middlewares: own.middlewares}
}

// cookiePath returns the path for the affinity cookie of one of a rule's paths, so that the Services of a host do not
// overwrite each other's cookies. It is empty if the Ingress's own setting applies.
func (i *ingress) cookiePath(p *IngressPath, all []IngressPath) string {
	if i.Balancer.Sticky == nil || i.Balancer.Sticky.Cookie.Path != "" {
		return ""
	}
	path := ingressnginx.CookiePath(p.Path)
	for _, other := range all { // a session continues in the Service's longer paths
		outer := ingressnginx.CookiePath(other.Path)
		if strings.HasPrefix(path, outer+"/") && reflect.DeepEqual(other.Backend, p.Backend) {
			path = outer
		}
	}
	return path
}

// cookieSuffix distinguishes the names of services that differ only in their cookie's path.
func cookieSuffix(path string) string {
	if path == "" {
		return ""
	}
	id, _ := digest(path)
	return "/" + id[:8]
}

// readService applies the annotations of a Service. It adds their notes once per Ingress.
func (i *ingress) readService(s *Service) *serviceSettings {
	if len(s.Metadata.Annotations) == 0 {
		return new(serviceSettings)
	}
	if own := i.annotated[s]; own != nil {
		return own
	}
	own := new(serviceSettings)
	for _, name := range slices.Sorted(maps.Keys(s.Metadata.Annotations)) {
		value, part := strings.TrimSpace(s.Metadata.Annotations[name]), name+" of Service "+s.Metadata.Name
		known, err := own.apply(i.settings, name, value)
		switch {
		case err != nil:
			own.closed = true
			i.note(part, Invalid, "%v; all requests for this Service are refused", err)
		case known:
			i.note(part, Translated, "")
		case restricts(name, value):
			own.closed = true
			i.note(part, Unsupported, "it may restrict access, so all requests for this Service are refused")
		case strings.HasPrefix(name, traefik):
			i.note(part, Unsupported, "")
		}
	}
	if i.annotated == nil {
		i.annotated = make(map[*Service]*serviceSettings)
	}
	i.annotated[s] = own
	return own
}

// apply applies an annotation of a Service for an ingress, and reports whether weir translates it.
func (own *serviceSettings) apply(s *settings, annotation, value string) (known bool, err error) {
	switch strings.ToLower(annotation) {
	case traefik + "service.middlewares":
		names, err := s.annotatedNames(value)
		own.middlewares = append(own.middlewares, names...)
		return true, err
	case traefik + "service.serverstransport":
		names, err := s.annotatedNames(value)
		if len(names) > 0 {
			own.transport = value
		}
		return true, err
	case traefik + "service.serversscheme":
		if own.scheme = strings.ToLower(value); !slices.Contains([]string{"", "http", "https", "h2c"}, own.scheme) {
			return true, errors.New("it is not http, https or h2c")
		}
	case traefik + "service.passhostheader":
		on, err := strconv.ParseBool(value)
		if err != nil {
			return true, errors.New("it is neither true nor false")
		}
		own.passHost = &on
	default:
		return false, nil
	}
	return true, nil
}
