package middleware

import (
	"bytes"
	"regexp"
	"slices"
	"sync/atomic"

	"github.com/weirlb/weir/internal/variable"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// ResponseRule edits a response that meets all conditions. In each list of replacements, the first match applies.
type ResponseRule struct {
	When             []Condition
	Location         []Replacement // for the URL in Location and Refresh
	CookieDomain     []Replacement
	CookiePath       []Replacement
	CookieAttributes []Replacement // matches the cookie's name; To is appended to the cookie
	Headers          []NamedTemplate
	AddHeaders       []NamedTemplate
}

// Replacement replaces the text From, or a whole value that matches Pattern.
type Replacement struct {
	From    variable.Template
	Pattern *regexp.Regexp
	To      variable.Template
}

// responseHook returns a hook that applies rules. It warns once if they remove X-Accel-Redirect, as the rules for
// ingress-nginx do, because the client then gets an empty response instead of a file.
func responseHook(rules []ResponseRule) func(*exchange.Exchange) {
	var warned atomic.Bool
	redirects := func(x *exchange.Exchange) bool {
		_, ok := x.ResponseHead().Get("X-Accel-Redirect")
		return ok
	}
	return func(x *exchange.Exchange) {
		redirected := redirects(x)
		for i := range rules {
			rules[i].apply(x)
		}
		if redirected && !redirects(x) && !warned.Swap(true) {
			x.Log().Warn("weir does not follow X-Accel-Redirect; the client gets the server's response without it",
				"host", string(clientHost(x)), "remedy", "let the application send the file itself")
		}
	}
}

// apply edits a response. It omits headers that do not fit.
func (r *ResponseRule) apply(x *exchange.Exchange) {
	s, h := variables(x), x.ResponseHead()
	if !allHold(x, s, r.When) || s.Err != nil {
		return
	}
	if len(r.Location) > 0 {
		r.rewriteURL(s, h, "Location", "")
		r.rewriteURL(s, h, "Refresh", "=")
	}
	if len(r.CookieDomain)+len(r.CookiePath)+len(r.CookieAttributes) > 0 {
		var cookies [][]byte
		for line := range h.Values("Set-Cookie") {
			cookies = append(cookies, r.rewriteCookie(s, line))
		}
		_ = h.Delete("Set-Cookie")
		for _, line := range cookies {
			_ = h.AddBytes("Set-Cookie", head.Trim(line))
		}
	}
	_ = setHeaders(s, h, r.Headers)
	for _, t := range r.AddHeaders {
		if value := head.Trim(s.Expand(t.Value, variable.HeaderValue)); len(value) > 0 {
			_ = h.AddBytes(t.Name, value)
		}
	}
}

// rewriteURL rewrites the URL that follows a delimiter in a header.
func (r *ResponseRule) rewriteURL(s *variable.Scope, h *head.Head, name, delimiter string) {
	value, _ := h.Get(name)
	if _, address, _ := bytes.Cut(value, []byte(delimiter)); len(address) > 0 {
		if to, ok := replaceFirst(s, r.Location, address, variable.URL, bytes.CutPrefix); ok {
			_ = h.SetBytes(name, slices.Concat(value[:len(value)-len(address)], to))
		}
	}
}

func (r *ResponseRule) rewriteCookie(s *variable.Scope, line []byte) []byte {
	parts := bytes.Split(line, []byte(";"))
	for i, attribute := range parts[1:] {
		var ok bool
		name, value, _ := bytes.Cut(attribute, []byte("="))
		value = head.Trim(value)
		switch {
		case head.EqualFold(head.Trim(name), "domain"):
			value, ok = replaceFirst(s, r.CookieDomain, value, variable.CookieAttribute, cutName)
		case head.EqualFold(head.Trim(name), "path"):
			value, ok = replaceFirst(s, r.CookiePath, value, variable.CookieAttribute, bytes.CutPrefix)
		}
		if ok {
			parts[i+1] = slices.Concat(name, []byte("="), value)
		}
	}
	name, _, _ := bytes.Cut(parts[0], []byte("="))
	if more, ok := replaceFirst(s, r.CookieAttributes, name, variable.CookieAttribute, cutName); ok {
		parts = append(parts, append([]byte(" "), more...)) // browsers use the last attribute of each name
	}
	return bytes.Join(parts, []byte(";"))
}

// cutName matches a whole name, without regard to case or a leading dot.
func cutName(value, name []byte) (rest []byte, ok bool) {
	return nil, bytes.EqualFold(bytes.TrimLeft(value, "."), bytes.TrimLeft(name, "."))
}

// replaceFirst applies the first replacement that matches. cut matches From, and returns the text to keep.
func replaceFirst(s *variable.Scope, all []Replacement, value []byte, c variable.Context,
	cut func(value, from []byte) ([]byte, bool)) (result []byte, ok bool) {
	for _, r := range all {
		var rest []byte
		if r.Pattern != nil {
			ok = s.MatchTrusted(value, r.Pattern)
		} else {
			rest, ok = cut(value, s.Expand(r.From, variable.Raw))
		}
		if ok {
			result = slices.Concat(s.Expand(r.To, c), rest)
			return result, s.Err == nil
		}
	}
	return nil, false
}
