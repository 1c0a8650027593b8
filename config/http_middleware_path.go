package config

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// AddPrefix adds a prefix to the path of a request.
type AddPrefix struct {
	Prefix string `yaml:"prefix" need:"true" secret:"no" provider:"yes" doc:"Prefix to add to the path. weir adds a leading / if it is missing."`
}

func (p *AddPrefix) check(c *checker, at string) { checkAbsolutePath(c, at+".prefix", &p.Prefix) }

// StripPrefix removes the first matching prefix from the path.
type StripPrefix struct {
	Prefixes   []string `yaml:"prefixes" need:"true" secret:"no" provider:"yes" doc:"Prefixes to remove. weir removes the first prefix that matches, and sends it to the server in X-Forwarded-Prefix."`
	ForceSlash bool     `yaml:"forceSlash" provider:"yes" doc:"Accepted for compatibility with Traefik, and has no effect."`
}

func (s *StripPrefix) setDefaults() { s.ForceSlash = true }

func (s *StripPrefix) check(c *checker, at string) {
	for i, prefix := range s.Prefixes {
		here := fmt.Sprintf("%s.prefixes[%d]", at, i)
		prefix = strings.TrimSpace(prefix)
		s.Prefixes[i] = prefix
		if prefix != "" && !strings.HasPrefix(prefix, "/") {
			c.warn(here, fmt.Sprintf("has no effect: no path starts with %q", abbreviated(prefix)), fmt.Sprintf("write %q", "/"+abbreviated(prefix)))
			continue
		}
		checkPathPrefix(c, here, prefix)
	}
}

// RedirectScheme redirects a request to the same URL with another scheme or port,
// unless it used them already.
type RedirectScheme struct {
	Scheme    string `yaml:"scheme" need:"true" enum:"http|https" provider:"yes" doc:"Scheme of the redirect URL."`
	Port      int    `yaml:"port" quoted:"true" min:"1" max:"65535" provider:"yes" doc:"Port of the redirect URL. Default: the scheme's standard port."`
	Permanent bool   `yaml:"permanent" provider:"yes" doc:"Sends a permanent redirect instead of a temporary one."`

	StatusCode int `yaml:"statusCode" min:"300" max:"399" provider:"yes" doc:"Status code of all redirects: 301, 302, 303, 307 or 308. Default: depends on permanent and on the request method."`
}

func (r *RedirectScheme) check(c *checker, at string) { checkRedirectStatus(c, at, r.StatusCode) }

// StripPrefixRegex removes the match of the first expression that matches at the
// start of the path.
type StripPrefixRegex struct {
	Regex []string `yaml:"regex" need:"true" secret:"no" provider:"yes" doc:"Regular expressions for the prefix. weir removes the first match at the start of the path, and sends it to the server in X-Forwarded-Prefix."`
}

func (s *StripPrefixRegex) check(c *checker, at string) {
	for i, expression := range s.Regex {
		c.regexp(fmt.Sprintf("%s.regex[%d]", at, i), expression)
	}
}

// ReplacePath replaces the path.
type ReplacePath struct {
	Path string `yaml:"path" need:"true" secret:"url" provider:"yes" doc:"New request path. weir sends the original path to the server in X-Replaced-Path."`
}

func (r *ReplacePath) check(c *checker, at string) { checkAbsolutePath(c, at+".path", &r.Path) }

// ReplacePathRegex replaces matches of an expression in the path.
type ReplacePathRegex struct {
	Regex       string `yaml:"regex" need:"true" secret:"no" provider:"yes" doc:"Regular expression to match in the request path."`
	Replacement string `yaml:"replacement" secret:"url" provider:"yes" doc:"Replacement for each match. $1 and ${1} refer to the first capture group. weir sends the original path to the server in X-Replaced-Path."`
}

func (r *ReplacePathRegex) check(c *checker, at string) {
	checkReplacement(c, at, r.Regex, r.Replacement, c.fail)
}

// RedirectRegex redirects requests whose URL matches an expression.
type RedirectRegex struct {
	Regex       string `yaml:"regex" need:"true" secret:"no" provider:"yes" doc:"Regular expression to match in the request URL, which includes the scheme, host and query."`
	Replacement string `yaml:"replacement" need:"true" secret:"url" provider:"yes" doc:"Replacement that produces the redirect URL. $1 and ${1} refer to the first capture group."`
	Permanent   bool   `yaml:"permanent" provider:"yes" doc:"Sends a permanent redirect instead of a temporary one."`
	StatusCode  int    `yaml:"statusCode" min:"300" max:"399" provider:"yes" doc:"Status code of all redirects: 301, 302, 303, 307 or 308. Default: depends on permanent and on the request method."`
	SameURL     bool   `yaml:"sameURL" provider:"yes" doc:"Redirects even if the redirect URL equals the request URL, for example to turn a POST into a GET with 303. By default, such requests continue to the service."`
}

func (r *RedirectRegex) check(c *checker, at string) {
	checkReplacement(c, at, r.Regex, r.Replacement, c.warn)
	checkRedirectStatus(c, at, r.StatusCode)
}

// PathCharacters is EncodedCharacters as a middleware. Unlike there, no character is
// allowed by default.
type PathCharacters struct {
	AllowEncodedSlash         bool `yaml:"allowEncodedSlash" provider:"yes" doc:"Allows an encoded slash (%2F) in the path."`
	AllowEncodedBackSlash     bool `yaml:"allowEncodedBackSlash" provider:"yes" doc:"Allows an encoded backslash (%5C) in the path."`
	AllowEncodedNullCharacter bool `yaml:"allowEncodedNullCharacter" provider:"yes" doc:"Accepted for compatibility with Traefik, and has no effect. weir always rejects an encoded null character (%00)."`
	AllowEncodedSemicolon     bool `yaml:"allowEncodedSemicolon" provider:"yes" doc:"Allows an encoded semicolon (%3B) in the path."`
	AllowEncodedPercent       bool `yaml:"allowEncodedPercent" provider:"yes" doc:"Allows an encoded percent sign (%25) in the path."`
	AllowEncodedQuestionMark  bool `yaml:"allowEncodedQuestionMark" provider:"yes" doc:"Allows an encoded question mark (%3F) in the path."`
	AllowEncodedHash          bool `yaml:"allowEncodedHash" provider:"yes" doc:"Allows an encoded number sign (%23) in the path."`
}

// checkPathPrefix rejects characters that no path has, or that would end it. Spaces are encoded later.
func checkPathPrefix(c *checker, at, prefix string) {
	if strings.ContainsAny(prefix, "?#") || strings.ContainsFunc(prefix, unicode.IsControl) {
		c.fail(at, fmt.Sprintf("%q is not a path: it must not contain control characters, ? or #", abbreviated(prefix)), "percent-encode special characters")
	}
}

// checkAbsolutePath checks a path, and adds a missing slash at its start.
func checkAbsolutePath(c *checker, at string, path *string) {
	if *path != "" && !strings.HasPrefix(*path, "/") {
		*path = "/" + *path
	}
	checkPathPrefix(c, at, *path)
}

// checkRedirectStatus rejects statuses that clients do not follow.
func checkRedirectStatus(c *checker, at string, status int) {
	switch status {
	case 0, 301, 302, 303, 307, 308:
	default:
		c.fail(at+".statusCode", fmt.Sprintf("%d is not the status of a redirect", status), "one of 301, 302, 303, 307, 308")
	}
}

// checkReplacement checks a regular expression and its replacement. References to
// groups that do not exist are replaced by nothing. report decides whether that is
// an error or, for URLs, where it occurs in working configurations, a warning.
func checkReplacement(c *checker, at, expression, with string, report func(at, message, hint string)) {
	e := c.regexp(at+".regex", expression)
	if e == nil {
		return
	}
	for _, name := range groupsIn(with) {
		n, err := strconv.Atoi(name)
		if (err == nil && n <= e.NumSubexp()) || (err != nil && slices.Contains(e.SubexpNames(), name)) {
			continue
		}
		hint := "write ${1} where a letter, digit or _ follows, and $$ for a dollar sign"
		if envName.MatchString(name) {
			hint = envHint(name)
		}
		report(at+".replacement", fmt.Sprintf("the expression has no group %q", abbreviated(name)), hint)
	}
}

var groupName = regexp.MustCompile(`\$\$|\$\{(\w+)\}|\$(\w+)`)

// groupsIn returns the names of the groups that a replacement refers to, in the
// syntax of [regexp.Regexp.Expand].
func groupsIn(replacement string) (names []string) {
	for _, m := range groupName.FindAllStringSubmatch(replacement, -1) {
		if name := m[1] + m[2]; name != "" {
			names = append(names, name)
		}
	}
	return names
}

// BlockPath rejects requests by their path.
type BlockPath struct {
	Regex            []string `yaml:"regex" need:"true" secret:"no" provider:"yes" doc:"Regular expressions for the paths to reject."`
	RejectStatusCode int      `yaml:"rejectStatusCode" min:"200" max:"599" provider:"yes" doc:"Status code for rejected requests."`
}

func (b *BlockPath) setDefaults() { b.RejectStatusCode = 403 }

func (b *BlockPath) check(c *checker, at string) { checkPatterns(c, at+".regex", b.Regex) }

func checkPatterns(c *checker, at string, patterns []string) {
	for i, pattern := range patterns {
		c.regexp(fmt.Sprintf("%s[%d]", at, i), pattern)
	}
}
