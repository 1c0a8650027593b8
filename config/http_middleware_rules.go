package config

import (
	"cmp"
	"fmt"
	"net/netip"

	"github.com/weirlb/weir/internal/variable"
)

// Rules edits requests and responses with variables and conditions.
type Rules struct {
	Request      []RequestRule  `yaml:"request" provider:"yes" doc:"Rules for requests, which are applied in order."`
	Response     []ResponseRule `yaml:"response" provider:"yes" doc:"Rules for responses, which are applied in order."`
	ReroutePoint bool           `yaml:"reroutePoint" provider:"yes" doc:"Allows reroute between the routers that have the same middlewares up to and including this one. A rerouted request continues after this middleware."`
}

// RequestRule edits a request, or responds to it. In a loaded Config, Status is set if it responds.
type RequestRule struct {
	When        []RuleCondition   `yaml:"when" provider:"yes" doc:"Conditions, all of which must hold. Default: the rule always applies."`
	Set         map[string]string `yaml:"set" secret:"all" provider:"yes" doc:"Custom variables to set, in alphabetical order. Later rules and middlewares read them as {var.NAME}."`
	Headers     map[string]string `yaml:"headers" secret:"all" provider:"yes" doc:"Request headers to set. An empty value removes the header."`
	AddHeaders  map[string]string `yaml:"addHeaders" json:",omitempty" secret:"all" provider:"yes" doc:"Request headers to add. Existing headers of the same name are kept."`
	Rewrite     string            `yaml:"rewrite" secret:"url" provider:"yes" doc:"New request path. If it contains a question mark, it also replaces the query."`
	Redirect    string            `yaml:"redirect" secret:"url" provider:"yes" doc:"URL or path to redirect the client to."`
	Status      int               `yaml:"status" min:"200" max:"599" provider:"yes" doc:"Responds with this status code. 444 closes the connection without a response. Default: 302 with redirect, and 200 with body."`
	Body        string            `yaml:"body" secret:"all" provider:"yes" doc:"Responds with this body."`
	ContentType string            `yaml:"contentType" secret:"no" provider:"yes" doc:"Content-Type of the body. Default: plain text."`
	Reroute     bool              `yaml:"reroute" provider:"yes" doc:"Selects the router again. Requires reroutePoint in this middleware or an earlier one."`
	Last        bool              `yaml:"last" provider:"yes" doc:"Skips the remaining request rules of this middleware."`
}

// ResponseRule edits a response.
type ResponseRule struct {
	When             []RuleCondition   `yaml:"when" provider:"yes" doc:"Conditions, all of which must hold. Default: the rule always applies."`
	Location         []Replacement     `yaml:"location" provider:"yes" doc:"Replaces a prefix of the URL in Location and Refresh. The first match applies."`
	CookieDomain     []Replacement     `yaml:"cookieDomain" provider:"yes" doc:"Replaces the Domain attribute of cookies. The first match applies."`
	CookiePath       []Replacement     `yaml:"cookiePath" provider:"yes" doc:"Replaces a prefix of the Path attribute of cookies. The first match applies."`
	CookieAttributes []Replacement     `yaml:"cookieAttributes" provider:"yes" doc:"Appends attributes, such as Secure, to the cookies with a matching name. The first match applies."`
	Headers          map[string]string `yaml:"headers" secret:"all" provider:"yes" doc:"Response headers to set. An empty value removes the header."`
	AddHeaders       map[string]string `yaml:"addHeaders" secret:"all" provider:"yes" doc:"Response headers to add. Existing headers of the same name are kept."`
}

// RuleCondition tests a value. It has at most one test.
type RuleCondition struct {
	Value       string         `yaml:"value" need:"true" secret:"no" provider:"yes" doc:"Text to test, such as {path}. Without a test, the condition holds if the text is not empty."`
	Equals      []string       `yaml:"equals" secret:"all" provider:"yes" doc:"Tests whether the value is one of these texts."`
	Prefix      string         `yaml:"prefix" secret:"all" provider:"yes" doc:"Tests whether the value starts with this literal text."`
	Regex       string         `yaml:"regex" secret:"all" provider:"yes" doc:"Tests whether the value matches this regular expression. Its groups become {1} to {9}."`
	SourceRange []netip.Prefix `yaml:"sourceRange" provider:"yes" doc:"Tests whether the value is an address in one of these networks."`
	Not         bool           `yaml:"not" provider:"yes" doc:"Negates the condition."`
	Any         string         `yaml:"any" json:",omitzero" enum:"line|item" provider:"yes" doc:"Applies regex to each line, or each comma-separated item, of the header in value, which must be {header.NAME}. One match suffices. Groups are not captured."`
}

// Replacement replaces text in a response header. It has either From or Regex.
type Replacement struct {
	From  string `yaml:"from" secret:"url" provider:"yes" doc:"Text to match."`
	Regex string `yaml:"regex" secret:"no" provider:"yes" doc:"Regular expression to match instead of from. A match replaces the whole value."`
	To    string `yaml:"to" secret:"url" provider:"yes" doc:"New text."`
}

const maxRules = 4096

func (r *Rules) check(c *checker, at string) {
	if len(r.Request)+len(r.Response) > maxRules {
		c.failf(at, "has more than %d rules", maxRules)
		return
	}
	c.notEmpty(at+".request", len(r.Request))
	if len(r.Request)+len(r.Response) == 0 && !r.ReroutePoint && !c.brokenWithin(at) {
		c.fail(at, "has no rules", "add request or response")
	}
	for i := range r.Request {
		r.Request[i].check(c, fmt.Sprintf("%s.request[%d]", at, i))
	}
	for i := range r.Response {
		r.Response[i].check(c, fmt.Sprintf("%s.response[%d]", at, i))
	}
}

func (r *RequestRule) check(c *checker, at string) {
	checkRuleConditions(c, at, r.When)
	for _, name := range sortedKeys(r.Set) {
		checkTemplate(c, at+".set."+name, r.Set[name])
		if r.Set[name] != "" {
			c.variables.define(at, "var."+name)
		}
	}
	c.notEmpty(at+".headers", len(r.Headers))
	c.notEmpty(at+".rewrite", len(r.Rewrite))
	c.notEmpty(at+".redirect", len(r.Redirect))
	if r.Status == 0 {
		c.notEmpty(at+".body", len(r.Body))
	}
	checkHeaderTemplates(c, at+".headers", r.Headers)
	checkHeaderTemplates(c, at+".addHeaders", r.AddHeaders)
	checkTemplate(c, at+".rewrite", r.Rewrite)
	checkTemplate(c, at+".redirect", r.Redirect)
	checkTemplate(c, at+".body", r.Body)
	checkHeaderValue(c, at+".contentType", r.ContentType)
	switch {
	case r.Redirect != "":
		if r.Status = cmp.Or(r.Status, 302); r.Status/100 != 3 {
			c.fail(at+".status", "is not the status of a redirect", "write 301, 302, 303, 307 or 308")
		}
	case r.Body != "":
		r.Status = cmp.Or(r.Status, 200)
	case r.Status == 0 && r.Rewrite == "" && len(r.Set)+len(r.Headers)+len(r.AddHeaders) == 0 && !r.Reroute && !r.Last &&
		!c.brokenWithin(at):
		c.fail(at, "has no action", "add headers, rewrite, redirect or status")
	}
}

func (r *ResponseRule) check(c *checker, at string) {
	checkRuleConditions(c, at, r.When)
	checkReplacements(c, at+".location", r.Location)
	checkReplacements(c, at+".cookieDomain", r.CookieDomain)
	checkReplacements(c, at+".cookiePath", r.CookiePath)
	checkReplacements(c, at+".cookieAttributes", r.CookieAttributes)
	checkHeaderTemplates(c, at+".headers", r.Headers)
	checkHeaderTemplates(c, at+".addHeaders", r.AddHeaders)
}

func checkRuleConditions(c *checker, at string, all []RuleCondition) {
	c.notEmpty(at+".when", len(all))
	for i, w := range all {
		here := fmt.Sprintf("%s.when[%d]", at, i)
		if checkTemplate(c, here+".value", w.Value) == w.Value && w.Value != "" {
			c.fail(here+".value", "has no variable", `write it like "{path}"`)
		}
		for n, text := range w.Equals {
			checkTemplate(c, fmt.Sprintf("%s.equals[%d]", here, n), text)
		}
		c.regexp(here+".regex", w.Regex)
		c.notEmpty(here+".any", len(w.Any))
		if w.Any == "" {
			c.variables.defineGroups(here, w.Regex)
		} else if t, _ := variable.Parse(w.Value); t.HeaderName() == "" || w.Regex == "" {
			c.fail(here+".any", "needs one header and a regex", `write value like "{header.Accept}", and set regex`)
		}
		w.checkCanMatch(c, here)
		tests := min(len(w.Equals), 1) + min(len(w.Prefix), 1) + min(len(w.Regex), 1) + min(len(w.SourceRange), 1)
		if tests > 1 {
			c.fail(here, "has more than one of equals, prefix, regex and sourceRange", "write a condition for each")
		}
		for _, key := range []string{".equals", ".prefix", ".regex", ".sourceRange"} {
			c.notEmpty(here+key, tests)
		}
	}
}

func checkReplacements(c *checker, at string, all []Replacement) {
	for i, r := range all {
		here := fmt.Sprintf("%s[%d]", at, i)
		if (r.From == "") == (r.Regex == "") {
			c.fail(here, "needs exactly one of from and regex", "")
		}
		checkTemplate(c, here+".from", r.From)
		c.regexp(here+".regex", r.Regex)
		c.variables.defineGroups(here, r.Regex)
		checkHeaderValue(c, here+".to", checkTemplate(c, here+".to", r.To))
	}
}

// checkTemplate checks text with variables, and returns it with typical values.
func checkTemplate(c *checker, at, text string) (example string) {
	t, err := variable.Parse(text)
	if err != nil {
		c.fail(at, err.Error(), "")
	}
	c.variables.use(at, t)
	return t.Example()
}

func checkHeaderTemplates(c *checker, at string, headers map[string]string) {
	checkHeaderEdits(c, at, headers)
	for _, name := range sortedKeys(headers) {
		checkTemplate(c, at+"."+name, headers[name])
	}
}
