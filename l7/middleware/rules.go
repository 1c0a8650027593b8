package middleware

import (
	"bytes"
	"cmp"
	"errors"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/variable"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/route"
)

// RulesOptions configure a rules middleware.
type RulesOptions struct {
	Request      []RequestRule
	Response     []ResponseRule
	ReroutePoint bool // see [exchange.Reroute]
}

// Condition tests a value. At most one test is set; without a test, the value must not be empty.
type Condition struct {
	Value    variable.Template
	Equals   []variable.Template
	Prefix   []byte
	Pattern  *regexp.Regexp
	Networks []netip.Prefix
	Not      bool

	// With one of these, Value is a header, and Pattern must match one of its lines or comma-separated items.
	AnyLine, AnyItem bool
}

// RequestRule applies its actions, in the order of the fields, to a request that meets all conditions.
type RequestRule struct {
	When       []Condition
	Set        []NamedTemplate
	Headers    []NamedTemplate
	AddHeaders []NamedTemplate
	Rewrite    variable.Template // a path; with a question mark, it also replaces the query

	Status      int // of the response; zero means that the request continues
	Redirect    variable.Template
	Body        variable.Template
	ContentType string

	Reroute bool
	Last    bool // skip the remaining rules
}

// statusDrop is nginx's status for closing the connection without a response.
const statusDrop = 444

// Rules returns a middleware that edits, redirects or responds to requests, and edits responses.
func Rules(name string, o RulesOptions) *exchange.Middleware {
	m := &exchange.Middleware{Name: name, ReroutePoint: o.ReroutePoint}
	denies := slices.ContainsFunc(o.Request, RequestRule.denies)
	m.Request = func(x *exchange.Exchange) exchange.Action {
		s, newPath := variables(x), true
		for i := range o.Request {
			if denies && newPath && route.IsAmbiguous(x.Head().Path()) && denyOtherReading(x, s, o.Request[i:]) {
				return exchange.Answered
			}
			newPath = false
			r := &o.Request[i]
			applies := allHold(x, s, r.When)
			if s.Err != nil {
				return rejectValue(x, s.Err)
			} else if !applies {
				continue
			}
			if action := r.apply(x, s); action != exchange.Next || r.Last || r.Reroute {
				return action
			}
			newPath = !r.Rewrite.IsEmpty()
		}
		s.Release()
		return exchange.Next
	}
	if len(o.Response) > 0 {
		m.Response = responseHook(o.Response)
	}
	return m
}

func allHold(x *exchange.Exchange, s *variable.Scope, all []Condition) bool {
	s.Source = testedValues{x}
	defer func() { s.Source = requestValues{x} }()
	return conditionsHold(s, x.Head(), all)
}

// conditionsHold is allHold for the values of s.Source.
func conditionsHold(s *variable.Scope, h *head.Head, all []Condition) bool {
	s.Release()
	for i := range all {
		if all[i].test(s, h) == all[i].Not {
			return false
		}
	}
	return true
}

var errNotAddress = errors.New("the value for sourceRange is not an IP address")

func (c *Condition) testHeader(h *head.Head) bool {
	if head.EqualFold(c.Value.HeaderName(), "Host") {
		host := exchange.HostHeader(h)
		return len(host) > 0 && c.Pattern.Match(host)
	}
	for line := range h.Values(c.Value.HeaderName()) {
		if (c.AnyLine && c.Pattern.Match(line)) || (c.AnyItem && rule.AnyItem(line, c.Pattern.Match)) {
			return true
		}
	}
	return false
}

func (c *Condition) test(s *variable.Scope, h *head.Head) bool {
	if c.AnyLine || c.AnyItem {
		return c.testHeader(h)
	}
	if c.Pattern != nil {
		return s.Match(c.Value, c.Pattern)
	}
	value := s.Expand(c.Value, variable.Raw)
	switch {
	case len(c.Equals) > 0:
		return slices.ContainsFunc(c.Equals, func(t variable.Template) bool {
			return bytes.Equal(value, s.Expand(t, variable.Raw))
		})
	case len(c.Networks) > 0:
		addr := parseForwardedAddr(value)
		if !addr.IsValid() { // it must not pass a deny list
			s.Err = errNotAddress
		}
		return slices.ContainsFunc(c.Networks, func(p netip.Prefix) bool { return p.Contains(addr) })
	}
	return len(value) > 0 && bytes.HasPrefix(value, c.Prefix)
}

func (r *RequestRule) apply(x *exchange.Exchange, s *variable.Scope) exchange.Action {
	s.Source = testedValues{x}
	for _, v := range r.Set {
		s.Set(v.Name, v.Value)
	}
	s.Source = requestValues{x}
	err := setHeaders(s, x.Head(), r.Headers)
	for _, t := range r.AddHeaders {
		value := head.Trim(s.Expand(t.Value, variable.HeaderValue))
		dropLookalikes(x.Head(), t.Name)
		err = cmp.Or(err, s.Err, x.Head().AddBytes(t.Name, value))
	}
	if err == nil && !r.Rewrite.IsEmpty() {
		err = rewriteTarget(x, s, r.Rewrite)
	}
	switch {
	case err != nil:
		return rejectValue(x, err)
	case r.Status == statusDrop:
		exchange.Drop(x)
		return exchange.Answered
	case r.Status != 0:
		return r.respond(x, s)
	case r.Reroute:
		return exchange.Reroute(x)
	}
	return exchange.Next
}

func rewriteTarget(x *exchange.Exchange, s *variable.Scope, t variable.Template) (err error) {
	h := x.Head()
	path, query, replaced := bytes.Cut(s.Expand(t, variable.URL), []byte("?"))
	if !replaced {
		query, _ = h.Query()
	}
	target := make([]byte, 0, 512)
	if !bytes.HasPrefix(path, []byte("/")) {
		path = append([]byte("/"), path...)
	}
	fixed := min(len(t.LiteralPrefix()), len(path))
	if !exchange.HasRawPath(x) {
		normal, _, invalid := route.NormalizePath(path) // later rules and routers expect a normalized path
		if err = invalid; err == nil && route.HasDotSegment(path[max(fixed-1, 0):]) {
			err = route.ErrTraversal
		}
		path = normal
	}
	if err = cmp.Or(s.Err, err); err != nil {
		return err
	}
	exchange.NoteRewrite(x, path[min(max(fixed, 1), len(path)):])
	target = append(target, path...)
	if len(query) > 0 {
		target = append(append(target, '?'), query...)
	}
	return h.SetTargetBytes(target)
}

func (r *RequestRule) respond(x *exchange.Exchange, s *variable.Scope) exchange.Action {
	location, body := s.Expand(r.Redirect, variable.URL), string(s.Expand(r.Body, bodyContext(r.ContentType)))
	if s.Err != nil {
		return rejectValue(x, s.Err)
	}
	edit := func(h *head.Head) {
		if len(location) > 0 {
			_ = h.SetBytes("Location", location) // fails only if the head is full
		}
		if body != "" {
			_ = h.Set("Content-Type", cmp.Or(r.ContentType, "text/plain; charset=utf-8"))
		}
	}
	switch {
	case r.Status < 400:
		x.Answer(r.Status, edit, body)
	case body == "":
		x.Reject(r.Status, accesslog.Denied)
	default:
		x.Deny("", r.Status, edit, body)
	}
	return exchange.Answered
}

func bodyContext(contentType string) variable.Context {
	contentType = strings.ToLower(contentType)
	switch {
	case contentType == "" || strings.HasPrefix(contentType, "text/plain"):
		return variable.Raw
	case strings.Contains(contentType, "json"):
		return variable.JSON
	}
	return variable.HTML
}
