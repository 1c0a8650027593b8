package middlewares

import (
	"cmp"
	"maps"
	"regexp"
	"slices"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/variable"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/server/internal/control"
)

// templates compiles templates and patterns, and keeps the first error.
type templates struct{ err error }

func (c *templates) parse(text string) variable.Template {
	t, err := variable.Parse(text)
	c.err = cmp.Or(c.err, err)
	return t
}

func (c *templates) pattern(text string) *regexp.Regexp {
	if text == "" {
		return nil
	}
	p, err := regexp.Compile(text)
	c.err = cmp.Or(c.err, err)
	return p
}

func (c *templates) named(m map[string]string) (all []middleware.NamedTemplate) {
	for _, name := range control.SortedKeys(m) {
		all = append(all, middleware.NamedTemplate{Name: name, Value: c.parse(m[name])})
	}
	return all
}

func (c *templates) conditions(when []config.RuleCondition) (all []middleware.Condition) {
	for _, w := range when {
		one := middleware.Condition{
			Value: c.parse(w.Value), Prefix: []byte(w.Prefix), Pattern: c.pattern(w.Regex), Networks: w.SourceRange,
			Not: w.Not, AnyLine: w.Any == "line", AnyItem: w.Any == "item",
		}
		for _, text := range w.Equals {
			one.Equals = append(one.Equals, c.parse(text))
		}
		all = append(all, one)
	}
	return all
}

func (c *templates) replacements(list []config.Replacement) (all []middleware.Replacement) {
	for _, r := range list {
		all = append(all, middleware.Replacement{From: c.parse(r.From), Pattern: c.pattern(r.Regex), To: c.parse(r.To)})
	}
	return all
}

func rules(name string, from *config.Rules) (*exchange.Middleware, error) {
	var c templates
	o := middleware.RulesOptions{ReroutePoint: from.ReroutePoint}
	for _, r := range from.Request {
		o.Request = append(o.Request, middleware.RequestRule{
			When: c.conditions(r.When), Set: c.named(r.Set), Headers: c.named(r.Headers),
			AddHeaders: c.named(r.AddHeaders), Rewrite: c.parse(r.Rewrite),
			Status: r.Status, Redirect: c.parse(r.Redirect), Body: c.parse(r.Body), ContentType: r.ContentType,
			Reroute: r.Reroute, Last: r.Last,
		})
	}
	for _, r := range from.Response {
		o.Response = append(o.Response, middleware.ResponseRule{
			When: c.conditions(r.When), Location: c.replacements(r.Location),
			CookieDomain: c.replacements(r.CookieDomain), CookiePath: c.replacements(r.CookiePath),
			CookieAttributes: c.replacements(r.CookieAttributes),
			Headers:          c.named(r.Headers), AddHeaders: c.named(r.AddHeaders),
		})
	}
	return middleware.Rules(name, o), c.err
}

// usesPath reports whether a rule rewrites the path, or may pass it to a condition.
func usesPath(r config.RequestRule) bool {
	var c templates
	texts := slices.AppendSeq(slices.Collect(maps.Values(r.Set)), maps.Values(r.Headers))
	texts = slices.AppendSeq(texts, maps.Values(r.AddHeaders))
	for _, w := range r.When {
		texts = append(append(texts, w.Value), w.Equals...)
	}
	return r.Rewrite != "" || r.Reroute ||
		slices.ContainsFunc(texts, func(s string) bool { return c.parse(s).UsesPath() })
}
