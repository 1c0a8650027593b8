package haproxy

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/migrate"
)

// methodForms has the regular expression for each method of matching.
var methodForms = map[string]string{
	"str": "^%s$", "beg": "^%s", "end": "%s$", "sub": "%s", "reg": "%s",
	"dir": "(?:^|[/?])%s(?:[/?]|$)", "dom": "(?:^|[/?.:])%s(?:[/?.:]|$)",
}

// inList makes a form match each value of a comma-separated header.
var inList = strings.NewReplacer("^", `(?:^|,\s*)`, "$", `(?:\s*,|$)`)

// regexp returns an expression that matches what any of the patterns matches.
func (m match) regexp() string {
	if m.method == "found" {
		return "."
	}
	var alternatives []string
	for _, pattern := range m.patterns {
		if m.method != "reg" {
			pattern = regexp.QuoteMeta(strings.Trim(pattern, map[string]string{"dir": "/?", "dom": "/?.:"}[m.method]))
		}
		alternatives = append(alternatives, pattern)
	}
	text := strings.Join(alternatives, "|")
	if len(alternatives) > 1 {
		text = "(?:" + text + ")"
	}
	form := methodForms[m.method]
	if migrate.IsOneOf(m.fetch, "hdr req.hdr") && !strings.EqualFold(m.argument, "host") {
		form = inList.Replace(form)
		if rest, anchored := strings.CutPrefix(text, "^"); anchored {
			text = inList.Replace("^") + rest
		}
		if rest, anchored := strings.CutSuffix(text, "$"); anchored && !strings.HasSuffix(rest, `\`) {
			text = rest + inList.Replace("$")
		}
	}
	if m.ignoreCase {
		form = "(?i)" + form
	}
	return fmt.Sprintf(form, text)
}

// each returns one matcher for each pattern.
func (m match) each(matcher string) (matchers []string) {
	for _, pattern := range m.patterns {
		matchers = append(matchers, migrate.Matcher(matcher, pattern))
	}
	return matchers
}

// byRegexp returns one matcher for all patterns.
func (m match) byRegexp(matcher string, args ...string) []string {
	return []string{migrate.Matcher(matcher+"Regexp", append(args, m.regexp())...)}
}

func (m match) every(fits func(pattern string) bool) bool {
	return !slices.ContainsFunc(m.patterns, func(pattern string) bool { return !fits(pattern) })
}

func (m match) test(subject migrate.Subject, variable string, matchers []string) (migrate.Condition, error) {
	if m.method != "found" && (methodForms[m.method] == "" || len(m.patterns) == 0) {
		return nil, migrate.ErrUnsupported
	}
	if _, err := regexp.Compile(m.regexp()); err != nil {
		return nil, err
	}
	return migrate.If(migrate.Test{Subject: subject, Matchers: matchers, Variable: variable, Regexp: m.regexp()}), nil
}

func (m match) hostTest(subject migrate.Subject, variable, matcher string) (migrate.Condition, error) {
	m.ignoreCase = true
	if m.method == "str" && m.every(migrate.IsHostName) {
		return m.test(subject, variable, m.each(matcher))
	}
	return m.test(subject, variable, m.byRegexp(matcher))
}

var (
	portSuffix   = regexp.MustCompile(`:\d+$`)
	withoutSlash = regexp.MustCompile(`^\^\w[^|]*$`)
	plainPath    = regexp.MustCompile(`^/[\w./~-]*$`)

	// abnormal matches the patterns that look for what weir's normalization removes from a path, or encodes.
	abnormal = regexp.MustCompile(`\.\.|\\\.\\\.|//|/\./|[%"<>]|[^!-~]`)
)

// requestTest translates a test of an HTTP request. The test has no matchers if only a middleware can apply it.
func (m match) requestTest() (migrate.Condition, error) {
	sample := m.fetch
	if m.argument != "" {
		sample += "(" + m.argument + ")"
	}
	variable := variableOf(sample)
	var matchers []string
	switch {
	case variable == "{hostPort}":
		for i, pattern := range m.patterns {
			m.patterns[i] = portSuffix.ReplaceAllString(pattern, "")
		}
		return m.hostTest(migrate.Request, "{host}", "Host")
	case variable == "{tls.serverName}": // routers know only the Host header, which browsers set to the same name
		return m.hostTest(migrate.Request, variable, "Host")
	case variable == "{path}" || variable == "{uri}":
		if slices.ContainsFunc(m.patterns, abnormal.MatchString) {
			return nil, errors.New("weir tests the normalized path, which this pattern may not match")
		}
		if withoutSlash.MatchString(m.regexp()) {
			return nil, errors.New("it never matches, because a path starts with a slash")
		}
		matchers = m.pathMatchers(variable == "{uri}")
	case variable == "{method}" && m.method == "str":
		m.patterns = strings.Fields(strings.ToUpper(strings.Join(m.patterns, " ")))
		matchers = m.each("Method")
	case strings.HasPrefix(variable, "{header."):
		matchers = m.byRegexp("Header", m.argument)
	case strings.HasPrefix(variable, "{query."):
		matchers = m.byRegexp("Query", m.argument)
	case !strings.HasPrefix(variable, "{cookie.") && variable != "{cert.commonName}" && variable != "{query}":
		return nil, migrate.ErrUnsupported
	}
	return m.test(migrate.Request, variable, matchers)
}

func (m match) pathMatchers(withQuery bool) []string {
	isPlain := m.every(plainPath.MatchString)
	switch {
	case withQuery && (!isPlain || m.method != "beg"):
		return nil
	case isPlain && !m.ignoreCase && m.method == "str":
		return m.each("Path")
	case isPlain && !m.ignoreCase && m.method == "beg":
		return m.each("PathPrefix")
	}
	return m.byRegexp("Path")
}
