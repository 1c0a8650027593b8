package config

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/internal/objectid"
)

// internalServices are the services that Traefik has itself, by name. Redirections in its files refer to noop@internal, whose response nobody
// sees.
var internalServices = map[string]HTTPService{
	"ping@internal":       {Reply: &Reply{Status: 200, ContentType: plainText8, Body: "OK", TerminatingStatus: 503}},
	"noop@internal":       {Reply: &Reply{Status: 418, ContentType: plainText8}},
	"api@internal":        {Admin: &AdminPages{Serves: "all"}},
	"dashboard@internal":  {Admin: &AdminPages{Serves: "dashboard"}},
	"prometheus@internal": {Admin: &AdminPages{Serves: "metrics"}},
}

// internalDisabled returns how to enable an internal service that an object of a provider must not use, or "". provider is empty for the files.
// They enable a service by using it, except in Traefik's providers.file, where removing a section has to turn its service off.
func (c *checker) internalDisabled(name, provider string) (hint string) {
	enabled, optional := c.internals[name]
	traefiksFile := c.cfg.likeTraefik() && c.cfg.OnError == "skip" && name != "ping@internal"
	if enabled || !optional || provider == objectid.Internal || (provider == "" && !traefiksFile) {
		return ""
	}
	section := map[string]string{"dashboard@internal": "api", "prometheus@internal": "metrics.prometheus"}[name]
	return "add the section " + cmp.Or(section, objectid.Named(name).Base()) + " to the configuration"
}

// isHarmlessInternal reports whether a name is an internal object that reveals nothing.
func isHarmlessInternal(name string) bool {
	return objectid.ProviderOf(name) == objectid.Internal && internalServices[name].Admin == nil
}

const plainText8 = "text/plain; charset=utf-8"

// unreachable is the name of the service that stands for one with a server that nobody can connect to.
const unreachable = "unreachable@internal"

// respondLikeTraefik gives blockers, and the remaining routers of objects that are left out, Traefik's responses: 404, because Traefik has no such
// router, or 502 if the address of a server is wrong. Their requests still reach no other router.
func respondLikeTraefik(c *checker) {
	leftOut := make(map[string]string) // the service that answers instead, by object
	for _, m := range c.cfg.missing {
		switch {
		case m.Provider != "": // it may come
		case strings.HasPrefix(m.object, "http.services.") && strings.Contains(m.Path, ".servers["):
			leftOut[m.object] = unreachable
		default:
			leftOut[m.object] = unavailable
		}
	}
	for _, r := range c.cfg.HTTP.Routers {
		instead := leftOut["http.services."+r.Service]
		if slices.ContainsFunc(r.Middlewares, func(name string) bool { return leftOut["http.middlewares."+name] != "" }) && r.Service != "" {
			instead = unavailable
		}
		switch instead {
		case unavailable:
			r.Middlewares = nil
			addTo(&c.cfg.HTTP.Services, instead, &HTTPService{Reply: &Reply{Status: 404, ContentType: plainText8, Body: "404 page not found\n"}})
		case unreachable:
			addTo(&c.cfg.HTTP.Services, instead, &HTTPService{Reply: &Reply{Status: 502, ContentType: plainText8, Body: "Bad Gateway"}})
		default:
			continue
		}
		r.Service = instead
	}
}

// internalObject adds what Traefik has by that name itself, and reports whether there is something.
func (c *checker) internalObject(name, section string) bool {
	if name == unavailable && (strings.HasSuffix(section, ".services") || section == "tls.options") {
		c.cfg.missing = append(c.cfg.missing, Missing{object: section + "." + name})
		return true
	}
	if limit, ok := strings.CutPrefix(objectid.Named(name).Base(), traefik.TimeoutPrefix); ok &&
		section == "http.middlewares" {
		total, err := time.ParseDuration(limit)
		if err == nil && total > 0 && c.cfg.HTTP != nil { // without HTTP routers, nothing needs it
			addTo(&c.cfg.HTTP.Middlewares, name, &HTTPMiddleware{Timeout: &RequestTimeout{Total: Duration(total)}})
		}
		return err == nil && total > 0
	}
	service, ok := internalServices[name]
	if !ok || section != "http.services" {
		return false
	}
	if service.Admin != nil { // the check changes it
		own := *service.Admin
		service.Admin = &own
	}
	addTo(&c.cfg.HTTP.Services, name, &service)
	return true
}
