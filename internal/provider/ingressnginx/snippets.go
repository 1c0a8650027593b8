package ingressnginx

import (
	"cmp"
	"maps"
	"strings"

	"github.com/weirlb/weir/internal/provider/ingressnginx/snippet"
)

// compileSnippets runs before the handlers, because snippets define variables and override annotations.
func (s *Settings) compileSnippets() {
	c := s.controller
	s.variables, s.location = c.variables, c.location
	server, location, auth := s.Value("server-snippet"), s.Value("configuration-snippet"), s.Value("auth-snippet")
	if paths := strings.Join(s.ingress.Paths, "\n"); server+location+auth != "" || strings.Contains(paths, "<") {
		s.variables = maps.Clone(c.variables)
		s.variables.Declare(strings.Join([]string{server, location, auth, paths}, "\n"))
	}
	if c.Snippets && server != "" {
		s.Server = snippet.Compile(snippet.Server, s.variables, c.Keys["server-snippet"], server)
		for name, value := range s.Server.Annotations {
			s.values[name] = cmp.Or(s.ingress.Annotations[Prefix+name], value)
		}
	}
	if c.Snippets && location != "" {
		s.location = snippet.Compile(snippet.Location, s.variables, location, c.Keys["location-snippet"])
	}
	if s.Value("auth-url") != "" {
		s.auth = snippet.Compile(snippet.Auth, s.variables, auth)
	}
	maps.Copy(s.values, s.location.Annotations)
}

// Reroutes reports whether the configuration snippet may send a request to another path.
func (s *Settings) Reroutes() bool { return s.location.Reroutes }

var errSnippetsOff = Result{Unsupported, "snippets are disabled: set allowSnippetAnnotations", true}

func snippetResult(compiled *snippet.Snippet) error {
	const maxReported = 5
	if len(compiled.Lost) == 0 {
		return nil
	}
	text := strings.Join(compiled.Lost[:min(len(compiled.Lost), maxReported)], "; ")
	return Result{Unsupported, text, compiled.Closed()}
}

func (s *Settings) checkSnippet(value string, compiled *snippet.Snippet) error {
	switch {
	case value == "":
		return nil
	case !s.controller.Snippets:
		return errSnippetsOff
	}
	return snippetResult(compiled)
}

func locationSnippet(s *Settings, value string) error { return s.checkSnippet(value, s.location) }
func serverSnippet(s *Settings, value string) error   { return s.checkSnippet(value, s.Server) }

func authSnippet(s *Settings, value string) error {
	switch {
	case s.Value("auth-url") == "":
		return ignored("it has no effect without auth-url")
	case value == strings.TrimSpace(s.controller.Keys["global-auth-snippet"]):
		return snippetResult(s.auth)
	}
	return s.checkSnippet(value, s.auth)
}
