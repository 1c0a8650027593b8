package middleware

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/weirlb/weir/internal/variable"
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

// apply edits a response. It omits headers that do not fit.
func (r *ResponseRule) apply(s *variable.Scope, h *head.Head) {
	if !allHold(s, r.When) || s.Err != nil {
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
		switch value = head.Trim(value); {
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
