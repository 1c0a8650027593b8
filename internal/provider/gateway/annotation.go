package gateway

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/ingressnginx"
)

// Note reports how an annotation of an Ingress was handled.
type Note struct {
	Ingress    *Ingress // nil for a key of the controller's ConfigMap
	Annotation string   // or another part of the Ingress, such as tls
	Effect     Effect
	Text       string // the reason, or how to fix it
}

// Effect is the outcome of translating an annotation.
type Effect = ingressnginx.Effect

// Effects of annotations.
const (
	Translated  = ingressnginx.Translated
	Unneeded    = ingressnginx.Unneeded
	Unsupported = ingressnginx.Unsupported
	Invalid     = ingressnginx.Invalid
)

func refusal(n Note) provider.Refusal {
	reason, from := strings.TrimSuffix(string(n.Effect)+": "+n.Text, ": "), "the controller's settings"
	if n.Ingress != nil {
		from = n.Ingress.String()
	}
	return provider.Refusal{Path: n.Annotation, From: from, Reason: reason}
}

// settings are the result of an Ingress's annotations, for all controllers.
type settings struct {
	*ingressnginx.Settings
	options         *Options
	ingress         *Ingress
	named           []string // existing middlewares that the annotations refer to
	entrypointNames []string // entrypoints; empty means the default ones
	tls             bool     // it is served only over TLS
	tlsOptions      string   // name of the TLS options; empty means the default ones
	priority        int      // zero means that the rule decides
	pathMatcher     string   // for ImplementationSpecific paths; empty means PathPrefix
	ruleSyntax      string   // v2, v3 or empty

	closed       bool // all requests are denied, because a restriction cannot be translated
	closesHosts  bool // requests for other Ingresses with the same hosts are denied too
	closesShared bool // also for hosts that belong to another namespace
	foreignPaths bool // the path matching of the intended controller is unknown
}

type middleware = ingressnginx.Middleware

func split(value string) []string { return ingressnginx.Split(value) }

// readAnnotations applies the annotations of an Ingress and returns a note for each.
func (x *ingresses) readAnnotations(i *Ingress) (*settings, []Note) {
	m := &i.Metadata
	input := ingressnginx.Ingress{
		Namespace: m.Namespace, Name: m.Name, Annotations: m.Annotations, Hosts: i.ruleHosts(),
	}
	for _, r := range i.Spec.Rules {
		for _, p := range r.HTTP.Paths {
			input.Paths = append(input.Paths, p.Path)
		}
	}
	s := &settings{Settings: x.controller.Read(input), options: &x.Options, ingress: i}
	var notes, foreign []Note
	for _, name := range s.reportedNames() {
		value := strings.TrimSpace(m.Annotations[name])
		note := Note{Ingress: i, Annotation: name}
		var restricts bool
		switch {
		case strings.HasPrefix(name, nginx):
			note.Effect, note.Text, restricts = s.nginxResult(name[len(nginx):], value)
		case strings.HasPrefix(name, traefik):
			note.Effect, note.Text, restricts = s.readTraefik(strings.ToLower(name[len(traefik):]), value)
		case controllerOf(name) != "":
			foreign = append(foreign, s.readForeign(name, value))
			continue
		default:
			continue
		}
		if restricts {
			s.failClosed(&note)
		}
		notes = append(notes, note)
	}
	return s, append(notes, foreign...)
}

// reportedNames returns the sorted names of the annotations, and of the controller's defaults that do not work.
func (s *settings) reportedNames() []string {
	names := slices.Collect(maps.Keys(s.ingress.Metadata.Annotations))
	for name, r := range s.Results {
		if r.Effect == Unsupported || r.Effect == Invalid {
			names = append(names, nginx+name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// nginxResult returns the outcome for an ingress-nginx annotation. lost reports that a restriction is not translated.
func (s *settings) nginxResult(name, value string) (effect Effect, text string, lost bool) {
	if r, known := s.Results[name]; known {
		return r.Effect, r.Text, r.Closes
	}
	if restricts(nginx+name, value) && !inventedNames.MatchString(name) {
		return Unsupported, "weir does not know this annotation: check its spelling", true
	}
	return Unneeded, "ingress-nginx has no such annotation", false
}
