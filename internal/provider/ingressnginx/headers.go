package ingressnginx

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/variable"
)

func proxyHeader(name string) handler {
	return func(s *Settings, value string) error { return s.variables.SetHeader(s.proxyHeaders, name, value) }
}

func customHeaders(s *Settings, value string) error {
	headers := map[string]string{}
	if err := s.headersIn(value, headers); err != nil {
		return err
	}
	allowed := Split(strings.ToLower(s.controller.Keys["global-allowed-response-headers"]))
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if len(allowed) > 0 && !slices.Contains(allowed, strings.ToLower(name)) {
			return fmt.Errorf("%s is not in global-allowed-response-headers", name)
		}
	}
	s.response = append(s.response, dynamic.ResponseRule{Headers: headers})
	return nil
}

// responseDirective returns the handler for an annotation whose value is the arguments of a directive.
func responseDirective(name string) handler {
	return func(s *Settings, value string) error {
		rules, err := s.variables.Replacements(name, value)
		s.response = append(s.response, rules...)
		return err
	}
}

func proxyRedirect(s *Settings, value string) error {
	to := s.Value("proxy-redirect-to")
	if value == "default" || to == "off" {
		return nil
	}
	return responseDirective("proxy_redirect")(s, value+" "+to)
}

// corsHeaders has the annotation and the default for each header.
var corsHeaders = [][3]string{
	{"Access-Control-Allow-Methods", "cors-allow-methods", "GET, PUT, POST, DELETE, PATCH, OPTIONS"},
	{"Access-Control-Allow-Headers", "cors-allow-headers",
		"DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization"},
	{"Access-Control-Expose-Headers", "cors-expose-headers", ""},
	{"Access-Control-Max-Age", "cors-max-age", "1728000"},
}

func cors(s *Settings, value string) (err error) {
	if !isTrue(value) {
		return nil
	}
	r := dynamic.ResponseRule{Headers: map[string]string{"Access-Control-Allow-Origin": "*"}}
	if origins := Split(s.Value("cors-allow-origin")); len(origins) > 0 && !slices.Contains(origins, "*") {
		r.When, r.Headers["Access-Control-Allow-Origin"] = s.allowedOrigins(origins), "{header.Origin}"
		s.response = append(s.response, dynamic.ResponseRule{AddHeaders: map[string]string{"Vary": "Origin"}})
	}
	if !isFalse(s.Value("cors-allow-credentials")) { // browsers ignore it with the origin *
		r.Headers["Access-Control-Allow-Credentials"] = "true"
	}
	for _, h := range corsHeaders {
		if text := cmp.Or(s.Value(h[1]), h[2]); text != "" {
			err = cmp.Or(err, s.variables.SetHeader(r.Headers, h[0], text))
		}
	}
	preflight := dynamic.RequestRule{When: dynamic.When(dynamic.Is("{method}", "OPTIONS")), Status: 204}
	if s.controller.Mode != Full { // other OPTIONS requests reach the pod
		preflight.When = append(preflight.When, dynamic.Condition{Value: "{header.Access-Control-Request-Method}"})
	} else {
		preflight.When = append(preflight.When, r.When...)
	}
	s.preflight, s.response = append(s.preflight, preflight), append(s.response, r)
	return err
}

func (s *Settings) allowedOrigins(origins []string) []dynamic.Condition {
	all := strings.Join(origins, ",")
	if !strings.Contains(all, "*") {
		return dynamic.When(dynamic.Is("{header.Origin}", Split(variable.Quote(strings.ToLower(all)))...))
	}
	wildcard := `[a-z0-9.-]+`
	if s.controller.Mode == Full {
		wildcard = `[a-z0-9-]+`
	}
	all = strings.NewReplacer(",", "|", `\*`, wildcard).Replace(regexp.QuoteMeta(all))
	return dynamic.When(dynamic.Condition{Value: "{header.Origin}", Regex: "(?i)^(?:" + all + ")$"})
}
