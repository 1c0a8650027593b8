package gateway

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider/ingressnginx"
)

// readTraefik applies a Traefik annotation, whose name must be lowercase. lost reports that it may restrict access and
// cannot be translated. Traefik does not serve an Ingress with an invalid or unknown router annotation.
func (s *settings) readTraefik(name, value string) (effect Effect, text string, lost bool) {
	apply, known := traefikAnnotations[name]
	switch {
	case known:
		if err := apply(s, value); err != nil {
			return Invalid, err.Error(), true
		}
		return Translated, "", false
	case name == "router.tls.certresolver" || strings.HasPrefix(name, "router.tls.domains."):
		s.tls = true
		return Unsupported, "set http.tls.certResolver at the entrypoint", false
	case strings.HasPrefix(name, "router.observability."):
		return Unsupported, "", false
	case strings.HasPrefix(name, "router."):
		return Invalid, "Traefik has no such annotation: check its spelling", true
	}
	return Unsupported, "", restricts(traefik+name, value)
}

// traefikAnnotations has a handler for each Traefik annotation that weir translates.
var traefikAnnotations = map[string]func(s *settings, value string) error{
	"router.entrypoints": func(s *settings, value string) error { s.entrypointNames = split(value); return nil },
	"router.tls": func(s *settings, value string) error {
		on, err := strconv.ParseBool(value)
		s.tls = s.tls || on || err != nil
		if err != nil && value != "" {
			return errors.New("it is neither true nor false")
		}
		return nil
	},
	"router.tls.options": func(s *settings, value string) error {
		s.tls = true
		if !objectid.HasProvider(value) {
			return errors.New("it lacks the provider, such as shop-mutual@" + CustomProvider)
		}
		if err := s.options.checkCrossProvider(s.ingress.Metadata.Namespace, value); err != nil {
			return err
		}
		s.tlsOptions = value
		return nil
	},
	"router.middlewares": func(s *settings, value string) error {
		names, err := s.annotatedNames(value)
		for _, name := range names {
			m := middleware{Order: ingressnginx.OrderRedirect, Name: name, Protects: true}
			s.Middlewares, s.named = append(s.Middlewares, m), append(s.named, name)
		}
		return err
	},
	"router.priority": func(s *settings, value string) error {
		priority, err := strconv.Atoi(value)
		if err != nil {
			return errors.New("it is not a number")
		}
		s.priority = priority
		return nil
	},
	"router.pathmatcher": func(s *settings, value string) error {
		for _, name := range []string{"Path", "PathPrefix", "PathRegexp"} {
			if strings.EqualFold(name, value) {
				s.pathMatcher = name
				return nil
			}
		}
		s.foreignPaths = true
		return errors.New("it is not Path, PathPrefix or PathRegexp")
	},
	"router.rulesyntax": func(s *settings, value string) error {
		if value = strings.ToLower(value); !slices.Contains([]string{"v2", "v3", "default"}, value) {
			s.foreignPaths = true
			return errors.New("it is neither v2 nor v3")
		}
		s.ruleSyntax = value
		return nil
	},
}

// annotatedNames returns the names of middlewares or transports in an annotation.
func (s *settings) annotatedNames(value string) ([]string, error) {
	names := split(value)
	for _, name := range names {
		if from := objectid.Named(name).Provider(); from != objectid.File && from != CustomProvider {
			return nil, fmt.Errorf("%q is neither in a file, such as auth@file, nor one of Traefik's kinds, such as "+
				"shop-auth@%s", name, CustomProvider)
		}
		if err := s.options.checkCrossProvider(s.ingress.Metadata.Namespace, name); err != nil {
			return nil, err
		}
	}
	return names, nil
}
