package plan

import (
	"regexp"
	"slices"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/l7/route"
)

// Middlewares that check or change the path, or redirect.

type addPrefixPlan struct{ prefix string }

func (p addPrefixPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.AddPrefix(name, p.prefix), nil
}

type stripPrefixPlan struct{ prefixes []string }

func stripPrefixPlanOf(s *config.StripPrefix) stripPrefixPlan {
	return stripPrefixPlan{slices.Clone(s.Prefixes)}
}

func (p stripPrefixPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.StripPrefix(name, p.prefixes), nil
}

type stripPrefixRegexPlan struct{ patterns []string }

func stripPrefixRegexPlanOf(s *config.StripPrefixRegex) stripPrefixRegexPlan {
	return stripPrefixRegexPlan{slices.Clone(s.Regex)}
}

func (p stripPrefixRegexPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	patterns, err := compilePatterns(p.patterns)
	if err != nil {
		return nil, err
	}
	return middleware.StripPrefixRegex(name, patterns), nil
}

type replacePathPlan struct{ path string }

func (p replacePathPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	if p.path == "" {
		return &exchange.Middleware{Name: name}, nil // no path is configured: requests keep theirs
	}
	return middleware.ReplacePath(name, p.path), nil
}

type replacePathRegexPlan struct{ pattern, replacement string }

func (p replacePathRegexPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	pattern, err := regexp.Compile(p.pattern)
	if err != nil {
		return nil, err
	}
	return middleware.ReplacePathRegex(name, pattern, p.replacement), nil
}

type redirectSchemePlan struct {
	options middleware.RedirectSchemeOptions
}

func redirectSchemePlanOf(r *config.RedirectScheme) redirectSchemePlan {
	return redirectSchemePlan{middleware.RedirectSchemeOptions{Scheme: r.Scheme, Port: r.Port, Permanent: r.Permanent, Status: r.StatusCode}}
}

func (p redirectSchemePlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.RedirectScheme(name, p.options), nil
}

type redirectRegexPlan struct {
	pattern, replacement string
	by                   middleware.RedirectSchemeOptions // for the status
}

func redirectRegexPlanOf(r *config.RedirectRegex) redirectRegexPlan {
	return redirectRegexPlan{r.Regex, r.Replacement, middleware.RedirectSchemeOptions{Permanent: r.Permanent, Status: r.StatusCode, SameURL: r.SameURL}}
}

func (p redirectRegexPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	pattern, err := regexp.Compile(p.pattern)
	if err != nil {
		return nil, err
	}
	return middleware.RedirectRegexBy(name, pattern, p.replacement, p.by), nil
}

// compilePatterns compiles regular expressions that config has checked.
func compilePatterns(texts []string) (patterns []*regexp.Regexp, err error) {
	for _, text := range texts {
		p, err := regexp.Compile(text)
		if err != nil {
			return nil, err
		}
		patterns = append(patterns, p)
	}
	return patterns, nil
}

type encodedCharactersPlan struct{ refused route.Encoded }

func (p encodedCharactersPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.EncodedCharacters(name, p.refused), nil
}

// refusedCharacters returns the characters that a path may not contain in percent-encoded form.
func refusedCharacters(e config.EncodedCharacters) (refused route.Encoded) {
	for _, c := range [...]struct {
		allowed bool
		char    route.Encoded
	}{
		{e.AllowEncodedSlash, route.EncodedSlash}, {e.AllowEncodedBackSlash, route.EncodedBackslash},
		{e.AllowEncodedSemicolon, route.EncodedSemicolon}, {e.AllowEncodedPercent, route.EncodedPercent},
		{e.AllowEncodedQuestionMark, route.EncodedQuestionMark}, {e.AllowEncodedHash, route.EncodedHash},
	} {
		if !c.allowed {
			refused |= c.char
		}
	}
	return refused
}
