package gateway

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// controllers are the ingress controllers whose annotations weir does not have, by the text before the slash.
var controllers = map[string]string{
	"haproxy.org": "HAProxy", "haproxy-ingress.github.io": "HAProxy Ingress", "ingress.kubernetes.io": "HAProxy Ingress", "nginx.org": "NGINX Ingress Controller",
	"nginx.com": "NGINX Ingress Controller", "konghq.com": "Kong", "projectcontour.io": "Contour", "getambassador.io": "Emissary", "k8s.apisix.apache.org": "APISIX",
	"alb.ingress.kubernetes.io": "AWS Load Balancer Controller", "appgw.ingress.kubernetes.io": "Azure Application Gateway", "ingress.cilium.io": "Cilium",
}

// controllerDomain matches the text before the slash for further controllers, and for misspelt ones.
var controllerDomain = regexp.MustCompile(`ingress|nginx|traefik|haproxy|kong|^zalando\.org$`)

// controllerOf returns which ingress controller an annotation is for, for people; empty = none.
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

// controllerAnnotations removes the annotations that are not for ingress controllers, and returns the rest; nil = none.
func controllerAnnotations(all map[string]string) map[string]string {
	maps.DeleteFunc(all, func(name, _ string) bool { return name != classAnnotation && controllerOf(name) == "" })
	if len(all) == 0 {
		return nil
	}
	return all
}

// readForeign notes that an annotation of another controller has no effect, and closes the ingress if a restriction would be lost.
func (s *settings) readForeign(name, value string) Note {
	note := Note{Ingress: s.ingress, Annotation: name, Effect: Unsupported, Text: "it is for " + controllerOf(name)}
	if restricts(name, value) && !s.repeats(name, value) {
		s.refuseAll(&note)
		s.foreignPaths = true
	}
	return note
}

// passwordLogin matches the names of annotations for a login by password or authorization server.
var passwordLogin = regexp.MustCompile(`^(basic-)?auth-(type|secret|url|signin|response-headers)$`)

// repeats reports whether a translated annotation makes the same restriction, as in charts that support several controllers.
func (s *settings) repeats(annotation, value string) bool {
	_, name := splitAnnotation(annotation)
	same := func(own string) bool { return s.value(own) != "" && slices.Equal(split(s.value(own)), split(value)) }
	switch {
	case passwordLogin.MatchString(name):
		return s.uses("basicAuth", "digestAuth", "forwardAuth")
	case strings.Contains(name, "deny") || strings.Contains(name, "black") || strings.Contains(name, "block"):
		return same("denylist-source-range")
	}
	return same("whitelist-source-range") || same("allowlist-source-range") || nginxAnnotations[name] != nil && same(name)
}
