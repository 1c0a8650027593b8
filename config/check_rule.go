package config

import (
	"errors"
	"fmt"
	"regexp"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/rule"
)

// rule checks a router's rule. tls is true if the router accepts TLS connections.
func (c *checker) rule(at, written string, family rule.Family, tls bool) {
	if written == "" {
		return // reported as missing
	}
	expr, err := rule.Parse(written)
	if err != nil {
		var wrong *rule.Error
		if !errors.As(err, &wrong) {
			wrong = &rule.Error{Message: err.Error()}
		}
		reportRuleError(c, at, wrong)
		return
	}
	for _, wrong := range rule.Check(expr, family) {
		reportRuleError(c, at, wrong)
	}
	warnOfV2Syntax(c, at, expr)
	if family != rule.TCP || tls {
		return
	}
	for m := range rule.Matches(expr) {
		if m.Name == "ClientIP" || m.Name == "HostSNI" && len(m.Args) == 1 && m.Args[0] == "*" {
			continue
		}
		reportRuleError(c, at, &rule.Error{
			Offset:  m.Offset,
			Message: m.String() + " matches only TLS connections, which this router does not accept",
			Hint:    "add tls: {} to terminate TLS, or tls: { passthrough: true }",
		})
		return
	}
}

// inBraces is how arguments had expressions in Traefik v2, such as {id:[0-9]+}.
var inBraces = regexp.MustCompile(`\{[A-Za-z_]\w*(:[^}]*)?\}`)

// warnOfV2Syntax warns of such arguments: they match only the braces themselves.
func warnOfV2Syntax(c *checker, at string, expr rule.Expr) {
	for m := range rule.Matches(expr) {
		switch m.Name {
		case "Path", "PathPrefix", "HostRegexp", "HostSNIRegexp":
			if found := inBraces.FindString(m.Args[0]); found != "" {
				c.warn(at, fmt.Sprintf("%s matches only these characters: expressions in braces are the syntax of Traefik v2", abbreviated(found)),
					"add ruleSyntax: v2 to the router")
				return
			}
		}
	}
}

// reportRuleError reports a problem in a rule. Unlike fail, it reports several for one
// value.
func reportRuleError(c *checker, at string, wrong *rule.Error) {
	c.report(tree.Path{Text: at}, c.positionOf(at),
		fmt.Sprintf("%s, at character %d of the rule", wrong.Message, wrong.Offset+1), wrong.Hint)
}
