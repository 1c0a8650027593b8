package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
)

// HTTPService has exactly one member set. All but LoadBalancer, Reply and Admin refer to other
// services and nest without cycles.
type HTTPService struct {
	LoadBalancer        *HTTPLoadBalancer    `yaml:"loadBalancer" provider:"yes" doc:"Balances requests across servers."`
	Weighted            *HTTPWeighted        `yaml:"weighted" provider:"yes" doc:"Distributes requests across other services by weight."`
	HighestRandomWeight *HighestRandomWeight `yaml:"highestRandomWeight" provider:"yes" doc:"Assigns each client to one of several services, by weight and a hash of the client's address."`
	Failover            *HTTPFailover        `yaml:"failover" provider:"yes" doc:"Uses a fallback service when the primary service has no usable server or responds with an error listed in errors."`
	Mirroring           *Mirroring           `yaml:"mirroring" provider:"yes" doc:"Forwards requests to one service, and sends copies to other services."`
	Reply               *Reply               `yaml:"reply" provider:"yes" doc:"Sends a fixed response to every request, without a server."`
	Admin               *AdminPages          `yaml:"admin" provider:"no" doc:"Serves weir's dashboard, API or metrics through a router. See docs/reference/admin-access.md."`
}

// Reply is the response of a service without servers. It is always usable, so it keeps its share in a weighted service.
type Reply struct {
	Status      int    `yaml:"status" need:"true" min:"200" max:"599" provider:"yes" doc:"Status code of the response."`
	ContentType string `yaml:"contentType" secret:"no" provider:"yes" doc:"Content-Type of the response."`
	Body        string `yaml:"body" secret:"all" provider:"yes" doc:"Body of the response, at most 64 KiB. Default: the status text."`

	TerminatingStatus int `yaml:"terminatingStatus" min:"200" max:"599" provider:"yes" doc:"Status code to send while weir is shutting down but still accepts connections, so that a load balancer in front of weir stops using this node. The body is then the status text. Default: status."`
}

func (r *Reply) setDefaults() { r.ContentType = "text/plain; charset=utf-8" }

func (r *Reply) check(c *checker, at string) {
	const maxBody = 64 << 10
	if len(r.Body) > maxBody {
		c.failf(at+".body", "longer than %d bytes", maxBody)
	}
	if strings.ContainsFunc(r.ContentType, func(r rune) bool { return r < ' ' || r > '~' }) {
		c.failf(at+".contentType", "%q is not a content type", abbreviated(r.ContentType))
	}
}

// HTTPWeighted distributes requests over other services.
type HTTPWeighted struct {
	Services    []WeightedService `yaml:"services" need:"true" provider:"yes" doc:"Services that share the traffic, with their weights."`
	Sticky      *Sticky           `yaml:"sticky" toggle:"null" provider:"yes" doc:"Enables sticky sessions, which keep a client on the service that handled its first request."`
	KeepShares  bool              `yaml:"keepShares" provider:"yes" doc:"Keeps sending a service its share of the requests when it has no usable server; these requests get 503. If defaults is traefik and healthCheck is not set, the default is true."`
	HealthCheck *EmptyObject      `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Skips services that have no usable server. Needed only if defaults is traefik."`
}

// applyTraefikDefaults gives a service the meaning that healthCheck has in Traefik, if all services below it are of the files: without it, their health
// does not matter; with it, they need one too.
func (w *HTTPWeighted) applyTraefikDefaults(c *checker, at string) {
	provided := func(s WeightedService) bool { return objectid.HasProvider(s.Name) }
	switch {
	case slices.ContainsFunc(w.Services, provided):
	case w.HealthCheck == nil:
		w.KeepShares = w.KeepShares || !c.cfg.Written(at+".keepShares")
	case c.cfg.OnError == "skip":
		for _, s := range w.Services {
			if below := c.cfg.HTTP.Services[s.Name]; below != nil && !below.reportsHealth() {
				c.fail(at+".healthCheck", fmt.Sprintf("service %s has no healthCheck, so Traefik refuses this one", abbreviated(s.Name)), "add one there, or remove this one")
				return
			}
		}
	}
}

// HighestRandomWeight distributes clients over other services by rendezvous hashing:
// a client stays on its service as long as that is usable.
type HighestRandomWeight struct {
	Services    []WeightedService `yaml:"services" need:"true" provider:"yes" doc:"Services that share the traffic, with their weights."`
	HealthCheck *EmptyObject      `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Accepted for compatibility with Traefik, and has no effect. weir always skips services that have no usable server."`
}

// HTTPFailover uses Fallback while Service has no usable server, and for requests
// whose response is listed in Errors.
type HTTPFailover struct {
	Service     string          `yaml:"service" need:"true" secret:"no" provider:"yes" doc:"Name of the primary service."`
	Fallback    string          `yaml:"fallback" need:"true" secret:"no" provider:"yes" doc:"Name of the service to use while the primary service has no usable server."`
	Errors      *FailoverErrors `yaml:"errors" provider:"yes" doc:"Responses of the primary service that make weir retry the request on the fallback service."`
	HealthCheck *EmptyObject    `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Accepted for compatibility with Traefik, and has no effect. weir always considers the health of nested services."`
}

// FailoverErrors lists the responses that trigger a failover. In a loaded Config
// MaxRequestBodyBytes is from 0 to 1 MiB.
type FailoverErrors struct {
	Status              []StatusRange `yaml:"status" need:"true" provider:"yes" doc:"Status codes or ranges that cause a failover, such as \"500-504\" and \"404\"."`
	MaxRequestBodyBytes int           `yaml:"maxRequestBodyBytes" min:"-1" max:"1048576" provider:"yes" doc:"Number of bytes of a request body to keep for another attempt. Requests with a larger body are not retried. -1 means the maximum, 1 MiB."`
}

func (e *FailoverErrors) setDefaults() { e.MaxRequestBodyBytes = defaultBodyCopy }

// Mirroring sends requests to Service and copies to mirrors, whose responses are
// discarded. In a loaded Config MaxBodySize is from 0 to 1 MiB.
type Mirroring struct {
	Service     string       `yaml:"service" need:"true" secret:"no" provider:"yes" doc:"Name of the service whose responses the client receives."`
	Mirrors     []Mirror     `yaml:"mirrors" provider:"yes" doc:"Services that receive copies of the requests. Their responses are discarded."`
	MirrorBody  bool         `yaml:"mirrorBody" provider:"yes" doc:"Includes the request body in the copies."`
	MaxBodySize int          `yaml:"maxBodySize" min:"-1" max:"1048576" provider:"yes" doc:"Number of bytes of a request body to keep for the copies. Requests with a larger body are not mirrored. -1 means the maximum, 1 MiB."`
	HealthCheck *EmptyObject `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Accepted for compatibility with Traefik, and has no effect. weir always considers the health of nested services."`
}

func (m *Mirroring) setDefaults() { m.MirrorBody, m.MaxBodySize = true, defaultBodyCopy }

// Mirror is a service that gets copies.
type Mirror struct {
	Name    string `yaml:"name" need:"true" secret:"no" provider:"yes" doc:"Name of the service that receives the copies."`
	Percent int    `yaml:"percent" min:"0" max:"100" provider:"yes" doc:"Percentage of the requests to copy."`
}

// Limits of a body that is kept to be sent again. It is held in memory for each
// request, so Traefik's default, no limit, would let clients use up all memory.
const (
	defaultBodyCopy = 64 << 10
	maxBodyCopy     = 1 << 20
)

// limitBodyCopy replaces negative sizes, Traefik's "no limit", by the maximum.
func limitBodyCopy(size *int) {
	if *size < 0 {
		*size = maxBodyCopy
	}
}

func (h *HTTP) checkServices(c *checker) {
	next := make(map[string][]checkedRef)
	names := sortedKeys(h.Services)
	for _, name := range names {
		s, at := h.Services[name], "http.services."+name
		c.one(at, s)
		if s.LoadBalancer != nil {
			s.LoadBalancer.check(c, at+".loadBalancer")
		}
		if s.Weighted != nil {
			s.Weighted.Sticky.check(c, at+".weighted.sticky")
		}
		if s.Failover != nil && s.Failover.Errors != nil {
			limitBodyCopy(&s.Failover.Errors.MaxRequestBodyBytes)
		}
		if s.Mirroring != nil {
			limitBodyCopy(&s.Mirroring.MaxBodySize)
		}
		if s.Reply != nil {
			s.Reply.check(c, at+".reply")
		}
		if s.Admin != nil {
			s.Admin.check(c, at+".admin")
		}
		for _, r := range checkReferences(c, "http.services", h.Services, s.serviceRefs(at)) {
			next[name] = append(next[name], r)
			c.onlyRouted(r.at, r.name)
		}
		if s.Weighted != nil && c.cfg.likeTraefik() {
			s.Weighted.applyTraefikDefaults(c, at+".weighted")
		}
	}
	c.cycles(names, func(name string) []checkedRef { return next[name] })
}

// reportsHealth reports whether Traefik accepts s below a service with a healthCheck.
func (s *HTTPService) reportsHealth() bool {
	switch {
	case s.LoadBalancer != nil:
		return s.LoadBalancer.HealthCheck != nil
	case s.Weighted != nil:
		return s.Weighted.HealthCheck != nil
	case s.HighestRandomWeight != nil:
		return s.HighestRandomWeight.HealthCheck != nil
	case s.Failover != nil:
		return s.Failover.HealthCheck != nil
	case s.Mirroring != nil:
		return s.Mirroring.HealthCheck != nil
	}
	return true
}

// serviceRefs returns the references of s to other services.
func (s *HTTPService) serviceRefs(at string) []uncheckedRef {
	var out []uncheckedRef
	if w := s.Weighted; w != nil {
		out = append(out, weightedRefs(at+".weighted", w.Services)...)
	}
	if w := s.HighestRandomWeight; w != nil {
		out = append(out, weightedRefs(at+".highestRandomWeight", w.Services)...)
	}
	if f := s.Failover; f != nil {
		out = append(out, uncheckedRef{at + ".failover.service", &f.Service}, uncheckedRef{at + ".failover.fallback", &f.Fallback})
	}
	if m := s.Mirroring; m != nil {
		out = append(out, uncheckedRef{at + ".mirroring.service", &m.Service})
		for i := range m.Mirrors {
			out = append(out, uncheckedRef{fmt.Sprintf("%s.mirroring.mirrors[%d].name", at, i), &m.Mirrors[i].Name})
		}
	}
	return out
}

// AdminPages is a service that answers with what the admin endpoint has. Only routers can name it, because middlewares decide who may see it.
type AdminPages struct {
	Serves   string `yaml:"serves" enum:"all|api|dashboard|metrics|haproxyStats" doc:"Pages that the service serves. all serves the dashboard at /dashboard/ and the API at /api/v1/. api and dashboard serve only that part. metrics serves the content of /metrics at every path. haproxyStats serves statistics at every path: as HAProxy's CSV if the URL contains ;csv, and otherwise as a table."`
	BasePath string `yaml:"basePath" secret:"no" doc:"Path prefix of all pages, such as /weir."`
}

func (p *AdminPages) setDefaults() { p.Serves = "all" }

func (p *AdminPages) check(c *checker, at string) {
	if p.BasePath = strings.TrimRight(p.BasePath, "/"); p.BasePath != "" && (p.BasePath[0] != '/' || strings.ContainsFunc(p.BasePath, notVisible)) {
		c.fail(at+".basePath", "is not a path", "it starts with /")
	}
	if p.BasePath != "" && p.Serves == "haproxyStats" {
		c.fail(at+".basePath", "has no effect with haproxyStats", "select the path with the router's rule")
	}
}

// onlyRouted reports a reference to such a service from something else than a router.
func (c *checker) onlyRouted(at, service string) {
	if s := c.cfg.HTTP.Services[service]; s != nil && s.Admin != nil {
		c.fail(at, "only routers can use a service of the kind admin", "make a router for its paths, such as PathPrefix(`/dashboard`) || PathPrefix(`/api`)")
	}
}

// checkAdminAccess warns of a router that shows everybody what weir does.
func (r *HTTPRouter) checkAdminAccess(c *checker, at string) {
	s := c.cfg.HTTP.Services[r.Service]
	if s == nil || s.Admin == nil || (s.Admin.Serves != "all" && s.Admin.Serves != "api") || c.cfg.Admin.Login == "never" || c.cfg.Admin.NeedsRoutedLogin() || len(r.ParentRefs) > 0 {
		return
	}
	if slices.ContainsFunc(r.EntryPoints, func(name string) bool { return len(c.cfg.RouterMiddlewares(r, name)) == 0 }) {
		c.warn(at, "anyone who can reach this router can read weir's configuration and traffic", "add a middleware such as basicAuth, or admin.tokens")
	}
}
