package config

import "fmt"

// StripPrefixRegex removes the match of the first expression that matches at the
// start of the path.
type StripPrefixRegex struct {
	Regex []string `yaml:"regex" need:"true" secret:"no" provider:"yes" doc:"Regular expressions; the first match at the start of the path is removed and sent to the server in X-Forwarded-Prefix."`
}

func (s *StripPrefixRegex) check(c *checker, at string) {
	for i, expression := range s.Regex {
		c.regexp(fmt.Sprintf("%s.regex[%d]", at, i), expression)
	}
}

// ReplacePath replaces the path.
type ReplacePath struct {
	Path string `yaml:"path" need:"true" secret:"url" provider:"yes" doc:"The new path; the old one is sent to the server in X-Replaced-Path."`
}

func (r *ReplacePath) check(c *checker, at string) { checkAbsolutePath(c, at+".path", &r.Path) }

// ReplacePathRegex replaces matches of an expression in the path.
type ReplacePathRegex struct {
	Regex       string `yaml:"regex" need:"true" secret:"no" provider:"yes" doc:"Regular expression to search for in the path."`
	Replacement string `yaml:"replacement" secret:"url" provider:"yes" doc:"Replacement; $1 and ${1} stand for the first group. The old path is sent to the server in X-Replaced-Path."`
}

func (r *ReplacePathRegex) check(c *checker, at string) {
	checkReplacement(c, at, r.Regex, r.Replacement, c.fail)
}

// RedirectRegex redirects requests whose URL matches an expression.
type RedirectRegex struct {
	Regex       string `yaml:"regex" need:"true" secret:"no" provider:"yes" doc:"Regular expression to search for in the URL, including scheme, host and query."`
	Replacement string `yaml:"replacement" need:"true" secret:"url" provider:"yes" doc:"Replacement that makes the new URL; $1 and ${1} stand for the first group."`
	Permanent   bool   `yaml:"permanent" provider:"yes" doc:"Use a permanent redirect."`
	StatusCode  int    `yaml:"statusCode" min:"300" max:"399" provider:"yes" doc:"Status for all redirects: 301, 302, 303, 307 or 308; default: by permanent and the method."`
	SameURL     bool   `yaml:"sameURL" provider:"yes" doc:"Redirect even if the new URL is that of the request, such as a POST by 303. Otherwise, such requests go on."`
}

func (r *RedirectRegex) check(c *checker, at string) {
	checkReplacement(c, at, r.Regex, r.Replacement, c.warn)
	checkRedirectStatus(c, at, r.StatusCode)
}

// Chain combines other middlewares, in the order in which they process a request.
type Chain struct {
	Middlewares []string `yaml:"middlewares" need:"true" secret:"no" provider:"yes" doc:"HTTP middlewares, in the order in which they process a request; may include other chains."`
}

// Unchained returns the names with chains replaced by their middlewares.
func (h *HTTP) Unchained(names []string) []string {
	var out []string
	for _, name := range names {
		if m := h.Middlewares[name]; m != nil && m.Chain != nil {
			out = append(out, h.Unchained(m.Chain.Middlewares)...)
			continue
		}
		out = append(out, name)
	}
	return out
}

// PathCharacters is EncodedCharacters as a middleware. Unlike there, no character is
// allowed by default.
type PathCharacters struct {
	AllowEncodedSlash         bool `yaml:"allowEncodedSlash" provider:"yes" doc:"%2F."`
	AllowEncodedBackSlash     bool `yaml:"allowEncodedBackSlash" provider:"yes" doc:"%5C."`
	AllowEncodedNullCharacter bool `yaml:"allowEncodedNullCharacter" provider:"yes" doc:"%00; always false."`
	AllowEncodedSemicolon     bool `yaml:"allowEncodedSemicolon" provider:"yes" doc:"%3B."`
	AllowEncodedPercent       bool `yaml:"allowEncodedPercent" provider:"yes" doc:"%25."`
	AllowEncodedQuestionMark  bool `yaml:"allowEncodedQuestionMark" provider:"yes" doc:"%3F."`
	AllowEncodedHash          bool `yaml:"allowEncodedHash" provider:"yes" doc:"%23."`
}
