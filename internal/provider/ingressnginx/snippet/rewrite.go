package snippet

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// The rules keep nginx's state in these variables. Snippets cannot name them, because of the hyphen.
const (
	inLocation = "nginx-location"  // the ID of the selected location
	inBlock    = "nginx-block"     // the ID of the block whose settings apply
	inIf       = "nginx-if"        // the ID of the last if whose condition was true
	pending    = "nginx-pending"   // the path has changed, so the location must be selected again
	rewritten  = "nginx-rewritten" // the path has changed at any time
)

func is(state string, values ...string) dynamic.Condition {
	return dynamic.Is("{var."+state+"}", values...)
}

// under returns the rules with more conditions.
func under(when []dynamic.Condition, rules ...dynamic.RequestRule) []dynamic.RequestRule {
	rules = slices.Clone(rules)
	for i := range rules {
		rules[i].When = slices.Concat(when, rules[i].When)
	}
	return rules
}

// rewritePhase returns the rules that run when a request enters the block.
func (b *block) rewritePhase() []dynamic.RequestRule {
	if b.closed {
		return []dynamic.RequestRule{{Status: 403}}
	}
	if b.internal || (b.parent != nil && b.parent.internal && !b.isIf) {
		return append([]dynamic.RequestRule{{When: dynamic.When(is(rewritten, "")), Status: 404}}, b.rewrites...)
	}
	return b.rewrites
}

func (s *Snippet) addIf(parent *block, d directive) error {
	b := s.newBlock(parent, "if "+strings.Join(d.args, " "))
	b.isIf = true
	s.fill(b, d.children)
	when, err := s.condition(d.args)
	switch {
	case err != nil && len(b.inputHeaders)+len(b.proxyHeaders) == 0 && s.forget(b.rewritePhase()...):
		return harmless{err}
	case err != nil:
		return err
	}
	enter := dynamic.RequestRule{When: when, Set: map[string]string{inIf: b.id}}
	if !s.isServer(parent) {
		enter.Set[inBlock], parent.ifs = b.id, append(parent.ifs, b)
	}
	parent.rewrites = append(append(parent.rewrites, enter),
		under(dynamic.When(is(inIf, b.id)), b.rewritePhase()...)...)
	return nil
}

// forget reports whether rules only set variables, and then undefines these. The directives that use them fail instead.
func (s *Snippet) forget(rules ...dynamic.RequestRule) bool {
	if slices.ContainsFunc(rules, func(r dynamic.RequestRule) bool { return len(r.Set) == 0 || r.Rewrite != "" }) {
		return false
	}
	for _, r := range rules {
		for name := range r.Set {
			delete(s.variables, name)
		}
	}
	return true
}

// isServer reports whether a block is outside all locations.
func (s *Snippet) isServer(b *block) bool {
	return s.context == Server && (b == s.root || (b.isIf && b.parent == s.root))
}

// withoutParentheses returns the words of a condition, or nil.
func withoutParentheses(args []string) []string {
	last := len(args) - 1
	if last < 0 || !strings.HasPrefix(args[0], "(") || !strings.HasSuffix(args[last], ")") {
		return nil
	}
	args = slices.Clone(args)
	if args[last] = strings.TrimSuffix(args[last], ")"); args[last] == "" {
		args = args[:last]
	}
	if args[0] = args[0][1:]; args[0] == "" {
		args = args[1:]
	}
	return args
}

// earlyTemplate converts text for the rewrite phase, which precedes the login. nginx has $remote_user there too.
func (s *Snippet) earlyTemplate(text string) (string, error) {
	t, err := s.variables.Template(text)
	return strings.ReplaceAll(t, "{user}", "{unverifiedUser}"), err
}

// controllerPorts has the schemes of ingress-nginx's ports. weir's pods usually listen on other ports.
var controllerPorts = map[string]string{"80": "http", "443": "https"}

func (s *Snippet) condition(args []string) ([]dynamic.Condition, error) {
	if args = withoutParentheses(args); len(args) != 1 && len(args) != 3 {
		return nil, errArguments
	}
	value, err := s.earlyTemplate(args[0])
	if err != nil || !strings.HasPrefix(value, "{") {
		return nil, cmp.Or(err, errArguments)
	}
	if len(args) == 1 {
		return dynamic.When(dynamic.Not(dynamic.Is(value, "", "0"))), nil
	}
	var when []dynamic.Condition
	operator, negated := strings.CutPrefix(args[1], "!")
	switch operator {
	case "=":
		var other string
		other, err = s.earlyTemplate(args[2])
		if scheme := controllerPorts[other]; value == "{port}" && scheme != "" {
			value, other = "{scheme}", scheme
		}
		when = dynamic.When(dynamic.Is(value, other))
	case "~", "~*":
		var p Pattern
		p, err = operatorPattern(operator, args[2])
		when = p.Conditions(value)
	}
	if err != nil || len(when) == 0 || (negated && len(when) > 1) {
		return nil, cmp.Or(err, errArguments)
	}
	when[len(when)-1].Not = negated
	return when, nil
}

// operatorPattern parses the expression after ~ or ~*.
func operatorPattern(operator, text string) (Pattern, error) {
	if operator == "~*" {
		text = "(?i)" + text
	}
	return ParsePattern(text)
}

// IsURL reports whether nginx takes the target of a rewrite for a redirect.
func IsURL(text string) bool {
	return strings.HasPrefix(text, "http://") || strings.HasPrefix(text, "https://") ||
		strings.HasPrefix(text, "$scheme")
}

func addReturn(s *Snippet, b *block, d directive) (err error) {
	if len(d.args) == 1 && IsURL(d.args[0]) {
		d.args = []string{"302", d.args[0]}
	}
	var r dynamic.RequestRule
	r.Status, _ = strconv.Atoi(d.args[0])
	switch {
	case r.Status < 200 || r.Status > 599, s.context == Auth && r.Status >= 300:
		return errArguments
	case s.context == Auth: // see Exemptions
		r = dynamic.RequestRule{Last: true}
	case len(d.args) == 1:
	case slices.Contains([]int{301, 302, 303, 307, 308}, r.Status):
		r.Redirect, err = s.variables.Redirect(d.args[1])
	default:
		r.ContentType = b.contentType
		r.Body, err = s.variables.Template(d.args[1])
	}
	b.rewrites, s.Restricts = append(b.rewrites, r), true
	return err
}

var groupReference = regexp.MustCompile(`\$[1-9]`)

// WithoutMissingGroups removes the references to groups that the pattern lacks. They are empty in nginx.
func (p Pattern) WithoutMissingGroups(target string) string {
	return groupReference.ReplaceAllStringFunc(target, func(group string) string {
		if int(group[1]-'0') > p.Groups {
			return ""
		}
		return group
	})
}

// Rewrite returns the rule for a rewrite directive. It redirects if status is not zero or the target is a URL.
func (v Variables) Rewrite(expression, target string, status int) (r dynamic.RequestRule, err error) {
	p, err := ParsePattern(expression)
	if err != nil {
		return r, err
	}
	if IsURL(target) {
		status = cmp.Or(status, 302)
	}
	target = p.WithoutMissingGroups(target)
	target, dropsQuery := strings.CutSuffix(target, "?")
	switch hasQuery := strings.Contains(target, "?"); {
	case !dropsQuery && hasQuery:
		target += "&$args"
	case !dropsQuery:
		target += "?$args"
	case !hasQuery && status == 0:
		target += "?"
	}
	r.When, r.Status = p.Conditions(decodedPath), status
	if status != 0 {
		r.Redirect, err = v.Redirect(target)
	} else {
		r.Rewrite, err = v.Template(target)
	}
	return r, err
}

func addRewrite(s *Snippet, b *block, d directive) error {
	flag := strings.Join(d.args[2:], "")
	status, known := map[string]int{"": 0, "last": 0, "break": 0, "redirect": 302, "permanent": 301}[flag]
	if !known {
		return errArguments
	}
	r, err := s.variables.Rewrite(d.args[0], d.args[1], status)
	switch {
	case r.Status != 0:
	case flag == "break" && !s.isServer(b):
		r.Last = true
	default:
		r.Set, r.Reroute, s.Reroutes = map[string]string{pending: "1", rewritten: "1"}, flag != "", true
	}
	b.rewrites, s.Restricts = append(b.rewrites, r), true
	return err
}

var rerouteIfPending = dynamic.RequestRule{When: dynamic.When(is(pending, "1")), Reroute: true}

func addBreak(s *Snippet, b *block, _ directive) error {
	if s.isServer(b) {
		b.rewrites = append(b.rewrites, rerouteIfPending)
	}
	b.rewrites = append(b.rewrites, dynamic.RequestRule{Last: true})
	return nil
}

var variableName = regexp.MustCompile(`^\$\w+$`)

// assignable returns the name of a custom variable.
func assignable(text string) (string, error) {
	name := strings.ToLower(strings.TrimPrefix(text, "$"))
	if _, fixed := builtIn[name]; fixed || !variableName.MatchString(text) || controllerVariables.MatchString(name) {
		return "", fmt.Errorf("weir cannot change %.64q", text)
	}
	return name, nil
}

// forwarded has the request headers that ingress-nginx sets from a variable.
var forwarded = map[string][]string{
	"$best_http_host": {"Host", "X-Forwarded-Host"}, "$pass_port": {"X-Forwarded-Port"},
	"$pass_access_scheme": {"X-Forwarded-Proto", "X-Forwarded-Scheme", "X-Scheme"},
}

func addSet(s *Snippet, b *block, d directive) error {
	value, err := s.earlyTemplate(d.args[1])
	if headers := forwarded[d.args[0]]; headers != nil && s.context == Location && !b.isIf {
		for _, name := range headers {
			err = s.variables.SetHeader(b.proxyHeaders, name, d.args[1])
		}
		return err
	}
	if d.args[0] == "$args" && s.context != Auth {
		b.rewrites = append(b.rewrites, dynamic.RequestRule{Rewrite: "{path}?" + value})
		return err
	}
	name, invalid := assignable(d.args[0])
	r := dynamic.RequestRule{Set: map[string]string{name: value}}
	if invalid == nil && err != nil && s.forget(r) {
		return harmless{err}
	}
	b.rewrites = append(b.rewrites, r)
	return cmp.Or(invalid, err)
}
