package rule

import (
	"regexp"
	"strings"
)

const literalPattern = "`[^`]*`" + `|"(?:\\.|[^"\\])*"`

var (
	// secretMatcher matches a header or query matcher with its arguments. It also matches strings, to skip what is inside them.
	secretMatcher = regexp.MustCompile(`(?is)` + literalPattern + `|\b((?:header|query|rawquery)\w*\s*\()((?:` + literalPattern + `|\(hidden\)|[^)])*)\)?`)
	firstArgument = regexp.MustCompile(`(?s)^\s*(?:` + literalPattern + `)`)
)

// Hide returns a rule with (hidden) in place of the values of its header and query matchers, which can be credentials. The rule may
// be invalid, a template, or in the syntax of Traefik v2. The placeholder has no quotes, so the result cannot be used as a rule by
// mistake.
func Hide(text string) string {
	if lower := strings.ToLower(text); !strings.Contains(lower, "header") && !strings.Contains(lower, "query") {
		return text
	}
	return secretMatcher.ReplaceAllStringFunc(text, func(match string) string {
		parts := secretMatcher.FindStringSubmatch(match)
		call, args := parts[1], parts[2]
		switch name := firstArgument.FindString(args); {
		case call == "":
			return match
		case strings.EqualFold(call[:3], "raw"), name == "" || strings.ContainsAny(name, "=:"): // name and value in one argument
			return call + "(hidden))"
		case name == strings.TrimRight(args, " \t\r\n"):
			return match
		default:
			return call + name + ", (hidden))"
		}
	})
}
