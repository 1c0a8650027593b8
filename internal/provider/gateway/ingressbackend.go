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
)

// ingressBackend is the destination of a path.
type ingressBackend struct {
	service     string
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

// findService returns the Service and the port of a backend. Each is nil if it is missing.
func (i *ingress) findService(b *IngressBackend) (*Service, *ServicePort) {
	if b.Service == nil || i.services.get(i.Metadata.Namespace+"/"+b.Service.Name) == nil {
		return nil, nil
	}
	s, wanted := i.services.get(i.Metadata.Namespace+"/"+b.Service.Name), b.Service.Port
	return s, s.port(strconv.Itoa(wanted.Number), false, func(p *ServicePort) bool {
		return p.Port == wanted.Number || p.Name != "" && p.Name == wanted.Name
	})
}

// annotatedBackend returns the service for the annotation default-backend, or "".
func (i *ingress) annotatedBackend() string {
	if i.Value("default-backend") == "" {
		return ""
	}
	return i.firstPort(i.Metadata.Namespace + "/" + i.Value("default-backend"))
}

// backend returns the destination of a path, with the fallback and the mirror in the annotations.
func (i *ingress) backend(b *IngressBackend) ingressBackend {
	to := i.plainBackend(b)
	if b.Service == nil || to.closed {
		return to
	}
	to.name, to.port = b.Service.Name, cmp.Or(b.Service.Port.Name, strconv.Itoa(b.Service.Port.Number))
	at := fmt.Sprintf("http.services.%s/%s:%s/", i.name, to.name, to.port)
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

func (i *ingress) plainBackend(b *IngressBackend) ingressBackend {
	s, port := i.findService(b)
	if s == nil {
		return ingressBackend{service: i.reply("503")}
	}
	own := i.readService(s)
	if own.closed {
		return ingressBackend{service: i.reply("403"), closed: true}
	}
	if port == nil {
		return ingressBackend{service: i.reply("503"), middlewares: own.middlewares}
	}
	name := fmt.Sprintf("%s/%s:%d", s.Metadata.Namespace, s.Metadata.Name, port.Port)
	scheme, _ := schemeOf(port.AppProtocol)
	if !reflect.ValueOf(i.Balancer).IsZero() {
		name = i.name + "/" + name // the settings are specific to this Ingress
	}
	settings := i.Balancer
	settings.Scheme = cmp.Or(settings.Scheme, own.scheme, scheme, "http")
	settings.TransportName, settings.PassHostHeader = own.transport, own.passHost
	return ingressBackend{service: i.pool("http.services."+name, s, *port, settings), middlewares: own.middlewares}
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
