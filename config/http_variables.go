package config

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/variable"
)

// This file finds variables that never have the value that their author expects. A rule with such a variable would
// silently admit the requests that it was meant to refuse.

// isTranslated reports whether weir has generated the object at a path from another language, such as an nginx snippet,
// in which empty variables and futile conditions are valid.
func isTranslated(at string) bool {
	return slices.Contains([]string{"kubernetesingress", "kubernetesingressnginx", "kubernetesgateway"}, objectid.ProviderOf(at))
}

// customVariables records the paths at which custom variables and groups, such as var.user and 1, are set and used.
type customVariables struct{ definitions, uses []checkedRef }

func (v *customVariables) define(at, name string) {
	v.definitions = append(v.definitions, checkedRef{at, name})
}

func (v *customVariables) defineGroups(at, expression string) {
	if !strings.Contains(expression, "(") || len(expression) > variable.MaxLength {
		return
	}
	if pattern, err := regexp.Compile(expression); err == nil {
		for i, name := range pattern.SubexpNames()[1:] {
			v.define(at, strconv.Itoa(i+1))
			if name != "" {
				v.define(at, "var."+name)
			}
		}
	}
}

func (v *customVariables) use(at string, t variable.Template) {
	if !isTranslated(at) {
		for _, name := range t.Custom() {
			v.uses = append(v.uses, checkedRef{at, name})
		}
	}
}

// check reports the variables that neither their own middleware sets, nor one that shares a router with it.
func (v *customVariables) check(c *checker) {
	if len(v.uses) == 0 || len(c.problems) > 0 { // chains may have cycles
		return
	}
	owner := func(r checkedRef) string {
		name, _ := ownerIn(c.cfg.http().Middlewares, strings.TrimPrefix(r.at, "http.middlewares."))
		return name
	}
	setters := make(map[string]map[string]bool) // middlewares by variable
	for _, d := range v.definitions {
		names := setters[d.name]
		addTo(&names, owner(d), true)
		setters[d.name] = names
	}
	chains := sync.OnceValue(func() map[string][][]string { return chainsByMiddleware(c.cfg) })
	incomplete := func(chain []string) bool {
		isMissing := func(name string) bool { return c.cfg.HTTP.Middlewares[name] == nil }
		return chain == nil || slices.ContainsFunc(chain, isMissing)
	}
	for _, use := range v.uses {
		name := owner(use)
		sets := func(middleware string) bool { return setters[use.name][middleware] }
		if sets(name) {
			continue
		}
		if !slices.Contains(c.cfg.interacting, "http") { // an excerpt may lack the middleware that sets it
			c.cfg.interacting = append(c.cfg.interacting, "http")
		}
		maySet := func(chain []string) bool { return chain == nil || slices.ContainsFunc(chain, sets) }
		own := chains()[name]
		if c.partial || (setters[use.name] != nil && (own == nil || slices.ContainsFunc(own, maySet))) {
			continue
		}
		report := c.fail
		if c.cfg.Providers != nil && !objectid.HasProvider(use.at) && (own == nil || slices.ContainsFunc(own, incomplete)) {
			report = c.warn // this check runs again with the objects of the providers
		}
		report(use.at, "no rule gives {"+abbreviated(use.name)+"} a value",
			"check its spelling and letter case, and look for an unset environment variable")
	}
}

// chainsByMiddleware returns the middlewares of the routers that use each middleware. A list is nil if requests can
// come from other routers.
func chainsByMiddleware(cfg *Config) map[string][][]string {
	all := make(map[string][][]string)
	reroutes := func(name string) bool {
		m := cfg.HTTP.Middlewares[name]
		return m != nil && m.Rules != nil && m.Rules.ReroutePoint
	}
	for _, r := range cfg.http().Routers {
		names := slices.Clone(r.Middlewares)
		for _, entryPoint := range r.EntryPoints {
			if e := cfg.EntryPoints[entryPoint]; e != nil {
				names = append(names, e.HTTP.Middlewares...)
			}
		}
		names = cfg.HTTP.Unchained(names)
		chain := names
		if len(r.ParentRefs)+len(r.Below) > 0 || slices.ContainsFunc(names, reroutes) {
			chain = nil
		}
		for _, name := range names {
			all[name] = append(all[name], chain)
		}
	}
	return all
}

// valueForms describes the values of variables. whole matches a value, and start matches the beginning of one.
var valueForms = []struct {
	variables    string
	whole, start *regexp.Regexp // start is nil if it equals whole
	hint         string
}{
	{"{path}", regexp.MustCompile(`^(\*|/([^?\s]*[^?\s*])?)$`), nil,
		"a path starts with /, is percent-encoded, and has no query or wildcard"},
	{"{decodedPath} {uri} {originalURI}", regexp.MustCompile(`^(\*|/(.*[^*])?)$`), nil,
		"a path starts with /, and * is not a wildcard"},
	{"{method}", regexp.MustCompile(`^[A-Z0-9_-]+$`), nil, "write one method, in uppercase"},
	{"{host}", regexp.MustCompile(`^([^A-Z:/*\s]*[^A-Z:/*\s.]|\[[0-9a-f:.]+\])$`), regexp.MustCompile(`^[^A-Z/*\s]+$`),
		"write a name in lowercase, without a port or a wildcard"},
	{"{scheme}", regexp.MustCompile(`^https?$`), regexp.MustCompile(`^[htps]+$`), "write http or https"},
	{"{protocol}", regexp.MustCompile(`^HTTP/\d\.\d$`), regexp.MustCompile(`^H[TP/\d.]*$`),
		"write a version such as HTTP/2.0"},
	{"{port} {peerPort} {status}", regexp.MustCompile(`^\d+$`), nil, "write one number"},
	{"{cert.status}", regexp.MustCompile(`^(SUCCESS|FAILED|NONE)$`), regexp.MustCompile(`^[A-Z]+$`),
		"write SUCCESS, FAILED or NONE"},
	{"{clientIP} {peerIP}", regexp.MustCompile(`^[\da-f:.]+$`), nil, "test addresses and networks with sourceRange"},
}

// checkCanMatch rejects a test that no value of the condition's variable passes.
func (w *RuleCondition) checkCanMatch(c *checker, at string) {
	if isTranslated(at) {
		return
	}
	const never = "can never match"
	ofResponse := w.Value == "{status}" || strings.HasPrefix(w.Value, "{responseHeader.")
	if ofResponse && strings.Contains(at, ".rules.request[") {
		c.fail(at+".value", never, "only response rules know the response")
	}
	for _, form := range valueForms {
		if !slices.Contains(strings.Fields(form.variables), w.Value) {
			continue
		}
		for _, text := range w.Equals {
			possible := form.whole.MatchString(text)
			if strings.HasSuffix(w.Value, "IP}") {
				addr, err := netip.ParseAddr(text)
				possible = err == nil && addr.Unmap().String() == text
			}
			if !possible && !strings.Contains(text, "{") {
				c.fail(at+".equals", "has a text that "+never, form.hint)
			}
		}
		start := cmp.Or(form.start, form.whole)
		if w.Prefix != "" && !start.MatchString(w.Prefix) {
			c.fail(at+".prefix", never, form.hint)
		}
		if m := literalStart.FindStringSubmatch(w.Regex); m != nil && !start.MatchString(m[1]) {
			c.fail(at+".regex", never, form.hint)
		}
	}
}

// literalStart captures the text with which every match of an anchored regular expression begins.
var literalStart = regexp.MustCompile(`^\^([\w/-]+)(?:[^?*{|][^|]*)?$`)
