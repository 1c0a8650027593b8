package ingressnginx

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx/snippet"
	"github.com/weirlb/weir/internal/rule"
)

func serverAlias(s *Settings, value string) (err error) {
	for _, alias := range Split(strings.ReplaceAll(value, " ", ",")) {
		if p, invalid := rule.ParseHost(alias); invalid != nil || (p.Kind != rule.Exact && p.Kind != rule.Wildcard) {
			err = fmt.Errorf("%q is not served: write a host name, or a wildcard such as *.example.com", alias)
		} else {
			s.Aliases = append(s.Aliases, p.Name)
		}
	}
	return err
}

// redirect returns the handler for a redirect whose status is in another annotation.
func redirect(code string, status int) handler {
	return func(s *Settings, value string) error {
		to, err := s.variables.Redirect(value)
		if err != nil || to == "" {
			return err
		}
		r := dynamic.RequestRule{Redirect: to, Status: status}
		if n := s.number(code, 0); n >= 300 && n <= 308 {
			r.Status = n
		}
		r.When = dynamic.When(dynamic.Not(dynamic.Is("{scheme}://{hostPort}{originalURI}", to)))
		s.protect(OrderRedirect, dynamic.RequestRules(r))
		return nil
	}
}

func appRoot(s *Settings, value string) error {
	if !strings.HasPrefix(value, "/") || value == "/" {
		return ignored("only a path other than / has an effect")
	}
	to, err := s.variables.Redirect(value)
	if err == nil {
		s.AppRoot = []dynamic.RequestRule{{When: dynamic.When(dynamic.Is("{path}", "/")), Redirect: to}}
	}
	return err
}

// rewriteTarget checks the target. As in ingress-nginx, it has no effect on a path that equals the target.
func rewriteTarget(s *Settings, value string) error {
	s.Regex = s.Regex || slices.ContainsFunc(s.ingress.Paths, s.rewrites)
	_, err := s.variables.Template(value)
	return err
}

func (s *Settings) rewrites(path string) bool {
	return s.Value("rewrite-target") != "" && s.Value("rewrite-target") != cmp.Or(path, "/")
}

var (
	simpleTarget = regexp.MustCompile(`^([^$?]|\$[0-9])*$`)
	groups       = regexp.MustCompile(`\$([0-9])`)
)

// hasSimpleRewrite reports whether the path changes, if at all, only by groups of its own expression.
func (s *Settings) hasSimpleRewrite() bool {
	target := s.Value("rewrite-target")
	return simpleTarget.MatchString(target) && !snippet.IsURL(target) && s.Value("configuration-snippet") == ""
}

// rewrite returns either the rule or the middleware for rewrite-target. An invalid path is never served.
func (s *Settings) rewrite(p Path) ([]dynamic.RequestRule, []Middleware) {
	if p.Fallback || !s.rewrites(p.Path) {
		return nil, nil
	}
	target, expression := s.Value("rewrite-target"), "(?i)^"+cmp.Or(p.Path, "/")
	if pattern, err := snippet.ParsePattern(expression); err == nil && s.hasSimpleRewrite() {
		target = groups.ReplaceAllString(cmp.Or(pattern.WithoutMissingGroups(target), "/"), "$${${1}}")
		r := &dynamic.ReplacePathRegex{Regex: pattern.Match + ".*$", Replacement: target}
		return nil, []Middleware{{Order: OrderRewrite, Value: dynamic.Middleware{ReplacePathRegex: r}}}
	}
	r, err := s.variables.Rewrite(expression, target, 0)
	if err != nil {
		return nil, nil
	}
	r.Last = true
	return []dynamic.RequestRule{r}, nil
}
