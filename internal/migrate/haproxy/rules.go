package haproxy

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/migrate"
)

// The directives that edit or answer HTTP messages, in the order in which HAProxy applies them.
var (
	requestKeywords  = []string{"block", "http-request", "reqdel", "reqidel", "reqrep", "reqadd", "redirect"}
	responseKeywords = []string{"http-response", "rspdel", "rspidel", "rspadd", "http-after-response"}
)

// ruleSet translates the HTTP rules of a section to middlewares.
type ruleSet struct {
	scope
	middlewares []string
	pages       []httpRoute // statistics and metrics
	edited      []string    // the variables that rules change, in lowercase
	testsPath   bool
	answersAll  bool // no request reaches a backend

	request, response []*migrate.Map    // not yet in a middleware
	allowed           migrate.Condition // requests that skip the remaining rules of the current keyword
}

func (s scope) translateRules() *ruleSet {
	r := &ruleSet{scope: s}
	s.reportErrorFiles()
	const closeConnection = 444
	r.addRequestRule(s.rejected(), migrate.Of("status", closeConnection))
	for _, keyword := range requestKeywords {
		if keyword == "redirect" {
			r.addStats()
		}
		r.addRequestRules(s.all(keyword))
	}
	r.addForwardFor()
	for _, keyword := range responseKeywords {
		for _, l := range s.all(keyword) {
			r.addResponseRule(modernRule(l))
		}
	}
	r.flush()
	if s.has("compression algo") && s.value("compression algo") != "identity" {
		compress := migrate.Of("encodings", []string{"gzip"}, "includedContentTypes", s.last("compression type").args)
		r.middlewares = append(r.middlewares, r.define("compress", migrate.Of("compress", compress)))
	}
	return r
}

func (r *ruleSet) define(purpose string, middleware *migrate.Map) string {
	return r.t.Define("http.middlewares", r.name+"-"+purpose, middleware)
}

// flush writes the pending rules as a middleware.
func (r *ruleSet) flush() {
	if rules := migrate.Of("request", r.request, "response", r.response); rules.Len() > 0 {
		r.middlewares = append(r.middlewares, r.define("rules", migrate.Of("rules", rules)))
	}
	r.request, r.response = nil, nil
}

var (
	wholeHeader = regexp.MustCompile(`^\^([\w-]+):? ?(\.\*)?\$?$`)

	// prefixChange matches the arguments with which reqrep usually replaces the start of the path.
	prefixChange = regexp.MustCompile(`^\^\(\[\^ :?\][*+]\) (/[\w/.?\[\]-]*)\(\.\*\)\$? \\1 (/[\w/.-]*)\\2$`)
)

// modernRule converts an obsolete directive to http-request or http-response syntax.
func modernRule(l line) line {
	switch l.Keyword {
	case "block":
		l.args = slices.Concat([]string{"deny"}, l.args)
	case "redirect":
		l.args = slices.Concat([]string{"redirect", l.arg(0), strings.ReplaceAll(l.arg(1), "%", "%%")}, l.from(2))
	case "reqrep":
		if m := prefixChange.FindStringSubmatch(l.arg(0) + " " + l.arg(1)); m != nil {
			l.args = slices.Concat([]string{"replace-path", "^" + m[1] + "(.*)", m[2] + `\1`}, l.from(2))
		}
	case "reqadd", "rspadd":
		name, value, _ := strings.Cut(strings.ReplaceAll(l.arg(0), "%", "%%"), ":")
		l.args = slices.Concat([]string{"add-header", name, value}, l.from(1))
	case "reqdel", "reqidel", "rspdel", "rspidel":
		l.args = slices.Concat([]string{"del-header", migrate.Arg(wholeHeader.FindStringSubmatch(l.arg(0)), 1)}, l.from(1))
	}
	return l
}

func (r *ruleSet) addRequestRules(lines []line) {
	for _, l := range lines {
		if err := r.addAction(modernRule(l)); err != nil {
			when := r.pending(l).And(migrate.Untranslated(err.Error()))
			r.addRequestRule(r.widen(l, when), migrate.Of("status", 503))
		}
	}
	r.allowed = nil
}

// pending returns the condition of a rule, without the requests that an earlier rule has allowed.
func (r *ruleSet) pending(l line) migrate.Condition { return r.condition(l).And(r.allowed.Not()) }

func (r *ruleSet) addAction(l line) error {
	words, _ := splitCondition(l.args)
	action := line{Position: l.Position, args: words}
	when := r.pending(l)
	switch verb := l.arg(0); {
	case !r.t.Spend(len(l.text())):
	case migrate.IsOneOf(verb, bookkeeping):
		r.note(l, "weir has no counters, variables or captures")
	case migrate.IsOneOf(verb, "cache-use set-timeout set-priority-* set-tos early-hint disable-l7-retry"):
		r.lose(l, verb+" has no translation")
	case action.text() == "allow":
		r.allowed = r.allowed.Or(r.condition(l))
	case verb == "auth":
		return r.addLogin(l, r.options(l, action.from(1), "realm=").value("realm"))
	case action.text() == "use-service prometheus-exporter":
		r.note(l, "weir's metrics have other names than HAProxy's")
		r.flush()
		r.addPage(l, when, "metrics", "metrics", r.middlewares)
	case requestActions[verb] == nil:
		return fmt.Errorf("%s has no translation", verb)
	default:
		rule, err := requestActions[verb](r, action)
		if err != nil || rule == nil {
			return err
		}
		if doubt := when.Doubt(); doubt != "" {
			return errors.New(doubt)
		}
		if len(when) > 1 && rule.Get("rewrite") != nil {
			return errors.New("a rewrite with alternative conditions has no translation")
		}
		r.addRequestRule(when, rule)
	}
	return nil
}

func (r *ruleSet) addRequestRule(when migrate.Condition, rule *migrate.Map) {
	if !r.answersAll {
		r.request = append(r.request, r.conditional(when, rule)...)
		r.answersAll = when.Always() && rule.Get("redirect") != nil
	}
}

// conditional returns a copy of a rule for each term of a condition.
func (r *ruleSet) conditional(when migrate.Condition, rule *migrate.Map) (rules []*migrate.Map) {
	for _, term := range when {
		var tests []*migrate.Map
		for _, test := range term {
			if !r.t.Spend(len(test.Regexp) + 16*len(test.Networks)) {
				return nil
			}
			r.testsPath = r.testsPath || test.Variable == "{path}" || test.Variable == "{uri}"
			// {clientIP} would believe X-Forwarded-For.
			entry := migrate.Of("value", cmp.Or(test.Variable, "{peerIP}"), "regex", test.Regexp)
			tests = append(tests, entry.Add("sourceRange", migrate.NetworkList(test.Networks)).Add("not", test.Not))
		}
		own, _ := rule.Get("when").([]*migrate.Map)
		rules = append(rules, migrate.Of("when", append(tests, own...)).Merge(rule, "when"))
	}
	return rules
}

// edits records that a rule changes variables. It fails if an earlier allow rule has tested one, because the later rules
// repeat that test.
func (r *ruleSet) edits(variables ...string) error {
	r.edited = append(r.edited, variables...)
	for _, test := range r.allowed.Tests() {
		if slices.Contains(variables, strings.ToLower(test.Variable)) {
			return errors.New("it changes what an earlier allow rule tests")
		}
	}
	return nil
}

// addForwardFor translates a header other than X-Forwarded-For, which weir always sends.
func (r *ruleSet) addForwardFor() {
	l := r.last("option forwardfor")
	options := r.options(l, l.args, "except= header= if-none")
	if options.has("except", "if-none") {
		r.note(l, "weir adds the address of every client")
	}
	if name := options.value("header"); name != "" && !strings.EqualFold(name, "X-Forwarded-For") {
		r.addRequestRule(migrate.Constant(true), migrate.Of("headers", migrate.Of(name, "{peerIP}")))
	}
}

func (r *ruleSet) addResponseRule(l line) {
	words, _ := splitCondition(l.args)
	when := r.condition(l)
	// HAProxy no longer has the request at this point.
	testsRequest := slices.ContainsFunc(when.Tests(), func(t migrate.Test) bool { return t.Subject != migrate.Client })
	headers, err := r.headerEdit(line{Position: l.Position, args: words})
	switch verb := l.arg(0); {
	case migrate.IsOneOf(verb, bookkeeping):
		r.note(l, "weir has no counters, variables or captures")
	case !migrate.IsOneOf(verb, "set-* add-* del-* replace-* cache-store allow"):
		r.close(l, verb+" has no translation")
	case err != nil:
		r.lose(l, err)
	case testsRequest:
		r.lose(l, "its condition has no translation")
	case headers == nil:
	case verb == "add-header":
		r.response = append(r.response, r.conditional(when, migrate.Of("addHeaders", headers))...)
	default:
		r.response = append(r.response, r.conditional(when, migrate.Of("headers", headers))...)
	}
}
