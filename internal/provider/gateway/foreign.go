package gateway

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// controllers maps annotation prefixes to ingress controllers whose annotations weir does not translate.
var controllers = map[string]string{
	"haproxy.org": "HAProxy", "haproxy-ingress.github.io": "HAProxy Ingress", "ingress.kubernetes.io": "HAProxy Ingress", "nginx.org": "NGINX Ingress Controller",
	"nginx.com": "NGINX Ingress Controller", "konghq.com": "Kong", "projectcontour.io": "Contour", "getambassador.io": "Emissary", "k8s.apisix.apache.org": "APISIX",
	"alb.ingress.kubernetes.io": "AWS Load Balancer Controller", "appgw.ingress.kubernetes.io": "Azure Application Gateway", "ingress.cilium.io": "Cilium",
}

// controllerDomain matches the annotation prefixes of other controllers, and misspelled prefixes.
var controllerDomain = regexp.MustCompile(`ingress|nginx|traefik|haproxy|kong|^zalando\.org$`)

// controllerOf names the ingress controller that an annotation is for, or returns "".
func controllerOf(annotation string) string {
	domain, name := splitAnnotation(annotation)
	switch {
	case controllers[domain] != "":
		return controllers[domain]
	case controllerDomain.MatchString(domain), domain == "" && strings.HasPrefix(name, "traefik."), slices.Contains(restrictingNames, name):
		return "an unknown controller"
	}
	return ""
}

// controllerAnnotations deletes the annotations that are not for an ingress controller. It returns the rest, or nil.
func controllerAnnotations(all map[string]string) map[string]string {
	maps.DeleteFunc(all, func(name, _ string) bool { return name != classAnnotation && controllerOf(name) == "" })
	if len(all) == 0 {
		return nil
	}
	return all
}

// readForeign reports another controller's annotation, and closes the Ingress if a restriction would be lost.
func (s *settings) readForeign(name, value string) Note {
	note := Note{Ingress: s.ingress, Annotation: name, Effect: Unsupported, Text: "it is for " + controllerOf(name)}
	if restricts(name, value) && !s.repeats(name, value) {
		s.failClosed(&note)
		s.foreignPaths = true
	}
	return note
}

// passwordLogin matches the annotations for basic, digest and forward authentication.
var passwordLogin = regexp.MustCompile(`^(basic-)?auth-(type|secret|url|signin|response-headers)$`)

// repeats reports whether a translated annotation has the same restriction, as in charts for several controllers.
func (s *settings) repeats(annotation, value string) bool {
	_, name := splitAnnotation(annotation)
	same := func(own string) bool { return s.value(own) != "" && slices.Equal(split(s.value(own)), split(value)) }
	switch {
	case passwordLogin.MatchString(name):
		return slices.ContainsFunc(s.middlewares, middleware.authenticates)
	case strings.Contains(name, "deny") || strings.Contains(name, "black") || strings.Contains(name, "block"):
		return same("denylist-source-range")
	}
	return same("whitelist-source-range") || same("allowlist-source-range") || nginxAnnotations[name] != nil && same(name)
}
