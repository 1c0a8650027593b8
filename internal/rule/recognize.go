package rule

import (
	"regexp"
	"slices"
	"strings"
)

// Recognized approximates an invalid rule from above: it matches at least the requests that the author probably meant.
type Recognized struct {
	// Certain covers the alternatives of the rule whose hosts are known. It is nil if there are none.
	Certain Expr
	// Incomplete reports that the hosts of some alternative are unknown. Blocking that alternative on every host would harm unrelated routers.
	Incomplete bool
	// Possible covers all alternatives, on any host that is unknown. It is nil if it matches everything.
	Possible Expr
}

// maxRecognized is the number of bytes that Recognize reads.
const maxRecognized = 4 * MaxLength

// Recognize reads a rule that [Parse] or [Check] rejects. It accepts misspelled matchers, wrong quotes and operators, unbalanced parentheses
// and lists of arguments. A condition that it cannot read counts as true. The expressions pass Check, but may exceed the limits of Parse.
func Recognize(text string, f Family) Recognized {
	text = strings.ToValidUTF8(text[:min(len(text), maxRecognized)], "")
	certain := recognizer{parser: parser{text: text}, family: f}
	possible := recognizer{parser: parser{text: text}, family: f, anyHost: true}
	var r Recognized
	var known []guess
	for _, g := range certain.alternatives() {
		if g.vague && !g.never && !g.namesHosts() {
			r.Incomplete = true
			continue
		}
		known = append(known, g)
	}
	r.Certain, r.Possible = anyOf(known).expr, anyOf(possible.alternatives()).expr
	r.Incomplete = r.Incomplete || certain.unknownHost
	return r
}

// guess is a part of a rule. Without expr it is true, unless never is set.
type guess struct {
	expr  Expr
	never bool
	exact bool // it is as written, so its negation is, too
	vague bool // a condition was dropped
}

func (g guess) namesHosts() bool {
	if g.expr == nil {
		return false
	}
	_, any := Hosts(g.expr)
	return !any
}

func anyOf(all []guess) guess {
	sum := guess{exact: true}
	var terms []Expr
	for _, g := range all {
		if g.expr == nil && !g.never {
			return guess{vague: true}
		}
		if !g.never {
			terms = append(terms, g.expr)
		}
		sum.exact, sum.vague = sum.exact && g.exact, sum.vague || g.vague
	}
	sum.expr, sum.never = AnyOf(terms...), len(terms) == 0
	return sum
}

// allOf joins conditions by &&. Several hosts, or several paths, become alternatives: they usually exclude each other, and || was meant.
func allOf(all []guess) guess {
	sum := guess{exact: true}
	var hosts, paths, others []Expr
	for _, g := range all {
		m, _ := g.expr.(Match)
		switch {
		case g.never:
			return guess{never: true}
		case strings.HasPrefix(m.Name, "Host"):
			hosts = append(hosts, m)
		case strings.HasPrefix(m.Name, "Path"):
			paths = append(paths, m)
		default:
			others = append(others, g.expr)
		}
		sum.exact, sum.vague = sum.exact && g.exact, sum.vague || g.vague
	}
	sum.exact = sum.exact && len(hosts) < 2 && len(paths) < 2
	sum.expr = AllOf(append([]Expr{AnyOf(hosts...), AnyOf(paths...)}, others...)...)
	switch {
	case sum.expr == nil:
		return guess{vague: true}
	case !CanMatch(sum.expr):
		return guess{never: true}
	}
	return sum
}

type recognizer struct {
	parser
	family      Family
	anyHost     bool // a host that cannot be read matches every host; otherwise it matches none
	unknownHost bool // there was such a host
}

var (
	orOperator  = regexp.MustCompile(`^(\|+|(?i:or)\b)`)
	notOperator = regexp.MustCompile(`^(!|(?i:not)\b)`)
	// matcherStart also accepts the form of Traefik 1, such as Host:example.com.
	matcherStart = regexp.MustCompile("^([A-Za-z_][A-Za-z0-9_]*)\\s*[(:=`\"']")
	andOperator  = regexp.MustCompile(`^(&+|[,;]|(?i:and)\b)`)
	word         = regexp.MustCompile(`^(?s:[A-Za-z0-9_]+|.)`)
	argumentsEnd = regexp.MustCompile(`\)|&&|\|\||;|$`)
)

// take consumes a token and returns its submatches, or nil.
func (r *recognizer) take(token *regexp.Regexp) []string {
	found := token.FindStringSubmatch(r.text[r.pos:])
	if found != nil {
		r.pos += len(found[0])
	}
	return found
}

// alternatives reads up to the end of the text, or of the current parentheses.
func (r *recognizer) alternatives() (all []guess) {
	var terms []guess
	negated := false
	add := func(g guess) {
		switch {
		case negated && g.exact && g.expr != nil:
			g.expr = Not{g.expr}
		case negated:
			g = guess{vague: true}
		}
		terms, negated = append(terms, g), false
	}
	for r.space(); r.pos < len(r.text); r.space() {
		switch c := r.text[r.pos]; {
		case c == ')' && r.depth > 0:
			r.pos++
			return append(all, allOf(terms))
		case c == '(' && r.depth < MaxDepth/2:
			r.pos++
			r.depth++
			add(anyOf(r.alternatives()))
			r.depth--
		case r.take(orOperator) != nil:
			if len(terms) > 0 {
				all, terms = append(all, allOf(terms)), nil
			}
		case r.take(notOperator) != nil:
			negated = !negated
		case r.take(andOperator) != nil:
		default:
			if name := r.take(matcherStart); name != nil {
				add(r.matcher(name[1], r.arguments()))
			} else if skipped := r.take(word)[0]; isNameByte(skipped[0]) {
				add(guess{vague: true})
			}
		}
	}
	if len(terms) > 0 || len(all) == 0 {
		all = append(all, allOf(terms))
	}
	return all
}

// arguments reads the arguments of a matcher, with or without quotes.
func (r *recognizer) arguments() []string {
	start := r.pos
	if args, err := r.args(matcher{}); err == nil {
		return args
	}
	end := argumentsEnd.FindStringIndex(r.text[start:])
	r.pos = start + end[0]
	args := strings.Split(r.text[start:r.pos], ",")
	if strings.HasPrefix(r.text[r.pos:], ")") {
		r.pos++
	}
	for i := range args {
		args[i] = strings.Trim(args[i], " \t\r\n`\"'\\´‘’‚“”„«»")
	}
	return args
}

// matcher returns the matcher that a name and its arguments probably mean.
func (r *recognizer) matcher(written string, args []string) guess {
	name, exact := r.matcherName(written, args[0])
	if m := (Match{Name: name, Args: args}); exact && checkMatch(m, r.family) == nil {
		return guess{expr: m, exact: true}
	}
	var all []guess
	for _, arg := range args {
		switch name {
		case "Host", "HostSNI", "HostRegexp", "HostSNIRegexp":
			all = append(all, r.hosts(name, arg)...)
		case "Path", "PathPrefix":
			all = append(all, r.pathPrefix(arg, "{*$"))
		case "PathRegexp":
			if rest, anchored := strings.CutPrefix(arg, "^/"); anchored && !strings.Contains(arg, "|") {
				all = append(all, r.pathPrefix(optionalCharacter.Split(rest, 2)[0], `\.+()[]{}^$`))
				continue
			}
			return guess{vague: true}
		default:
			return guess{vague: true}
		}
	}
	return anyOf(all)
}

var optionalCharacter = regexp.MustCompile(`.?[*?{]`)

// matcherName returns the canonical name that a written one probably means, or "". exact reports whether it is spelled correctly.
func (r *recognizer) matcherName(written, firstArg string) (name string, exact bool) {
	if m, ok := lookup(written); ok {
		return m.name, true
	}
	name = closestMatcher(written)
	switch {
	case name != "":
		return name, false
	case strings.HasPrefix(firstArg, "/"):
		return "PathPrefix", false
	case dottedName.MatchString(firstArg):
		return "Host", false
	}
	return "", false
}

var (
	dottedName  = regexp.MustCompile(`^[\w*.-]+\.[A-Za-z][\w-]*$`)
	aroundHosts = regexp.MustCompile(`^\w+://|[:/].*$`) // a scheme, a port, a path
)

// hosts returns a condition for each host name in an argument.
func (r *recognizer) hosts(matcher, arg string) (all []guess) {
	if strings.HasSuffix(matcher, "Regexp") && arg != "" {
		if message, _ := checkHostRegexp([]string{arg}); message == "" {
			return []guess{{expr: MatchHost(r.family, HostPattern{Regexp, arg})}}
		}
	}
	names := strings.FieldsFunc(arg, func(c rune) bool { return strings.ContainsRune(", \t\r\n`\"'", c) })
	inASCII(names)
	for _, name := range names {
		p, err := ParseHTTPHost(name)
		if err != nil {
			p, err = ParseHost(aroundHosts.ReplaceAllString(name, ""))
		}
		if m := MatchHost(r.family, p); err == nil && checkMatch(m, r.family) == nil {
			all = append(all, guess{expr: m})
		}
	}
	if len(all) == 0 || len(all) < len(names) {
		r.unknownHost = true
		all = append(all, guess{never: !r.anyHost, vague: r.anyHost})
	}
	return all
}

// pathPrefix returns a condition for the start of a path, up to the first special character.
func (r *recognizer) pathPrefix(path, special string) guess {
	if end := strings.IndexAny(path, special); end >= 0 {
		path = path[:end]
	}
	path = strings.Trim(path, " /")
	if path == "" || r.family != HTTP {
		return guess{vague: true}
	}
	return guess{expr: Match{Name: "PathPrefix", Args: []string{"/" + path}}}
}

// AllOf joins the terms that are not nil by &&. It returns nil if there are none.
func AllOf(terms ...Expr) Expr { return join[And](terms) }

// AnyOf joins the terms that are not nil by ||. It returns nil if there are none.
func AnyOf(terms ...Expr) Expr { return join[Or](terms) }

func join[T interface {
	~[]Expr
	Expr
}](terms []Expr) Expr {
	terms = slices.DeleteFunc(flatten[T](terms), func(e Expr) bool { return e == nil })
	switch len(terms) {
	case 0:
		return nil
	case 1:
		return terms[0]
	}
	return T(terms)
}
