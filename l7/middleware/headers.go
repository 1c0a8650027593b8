package middleware

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// FieldEdit sets a header field; an empty Value removes it.
type FieldEdit struct{ Name, Value string }

// HeadersOptions configure a headers middleware. Zero values have no effect.
type HeadersOptions struct {
	Request, Response       []FieldEdit // applied in order
	AddRequest, AddResponse []FieldEdit // fields to add after that; those of the same name stay

	CORS     CORSOptions
	Security SecurityHeaderOptions
}

// CORSOptions configure cross-origin requests (Fetch standard, section 3.3). * allows anything, but browsers do not
// accept it together with credentials. The requested methods and headers are then returned instead. The origin * is
// always sent as it is, so that unknown sites cannot read responses to logged-in users.
type CORSOptions struct {
	Credentials   bool
	Headers       []string // request fields that scripts may send
	Methods       []string
	Origins       []string // compared literally
	OriginRegexps []*regexp.Regexp
	Expose        []string // response fields that scripts may read
	MaxAge        int      // seconds that browsers may cache a preflight response; 0 = the field is not sent
	Vary          bool     // always send Vary: Origin
}

// SecurityHeaderOptions configure allowed hosts and security-related response headers.
type SecurityHeaderOptions struct {
	AllowedHosts     []string    // including the port, if any; none = all hosts
	HostHeaders      []string    // fields of a proxy that override Host for AllowedHosts
	SecureHeaders    []FieldEdit // a request with one of these came to a proxy by HTTPS
	STSSeconds       int
	STSSubdomains    bool
	STSPreload       bool
	STSAlways        bool // send Strict-Transport-Security over plain HTTP too
	FrameDeny        bool
	FrameOptions     string // instead of DENY
	NoSniff          bool
	XSSFilter        bool
	XSSProtection    string // instead of 1; mode=block
	Policy           string // Content-Security-Policy
	PolicyReportOnly string
	PublicKey        string
	Referrer         string
	Permissions      string
	Development      bool // disable AllowedHosts, Strict-Transport-Security and Public-Key-Pins
}

// Headers returns a middleware that edits request and response heads, answers CORS preflight requests, and rejects
// hosts that are not allowed.
func Headers(name string, o HeadersOptions) *exchange.Middleware {
	h := newHeaders(o)
	m := &exchange.Middleware{
		Name: name,
		Request: func(x *exchange.Exchange) exchange.Action {
			if h.cors && preflight(x.Head()) {
				h.saveOrigin(x)
				x.Answer(200, func(res *head.Head) { h.answerPreflight(x.Head(), res) }, "")
				return exchange.Answered
			}
			for _, e := range o.Request {
				e.apply(x.Head())
			}
			addFields(x.Head(), o.AddRequest)
			h.saveOrigin(x)
			if !h.hostAllowed(x.Head()) {
				x.SetDetail("bad-host")
				x.Reject(403, accesslog.Denied)
				return exchange.Answered
			}
			return exchange.Next
		},
		Response: func(x *exchange.Exchange) {
			client, _ := x.Value(h.self).(requestOrigin)
			h.editResponse(client.origin, x.ResponseHead(), x.Secure() || client.secure)
		},
	}
	h.self = m
	return m
}

// requestOrigin is what the response hook needs to know of the request. It is saved early because later middlewares may
// remove the fields; ErrorPages does.
type requestOrigin struct {
	origin []byte
	secure bool // a proxy reports that the client uses HTTPS
}

// saveOrigin stores the requestOrigin for the response hook.
func (h *headers) saveOrigin(x *exchange.Exchange) {
	var r requestOrigin
	if h.cors {
		r.origin = bytes.Clone(x.Head().Value(head.Origin))
	}
	r.secure = len(h.secure) > 0 && h.forwardedSecure(x.Head())
	if len(r.origin) > 0 || r.secure {
		x.SetValue(h.self, r)
	}
}

// headers is HeadersOptions prepared for use.
type headers struct {
	HeadersOptions
	self                     *exchange.Middleware
	cors, varies             bool // preflight requests are answered; responses vary by Origin
	headers, methods, expose string
	security, secure         []FieldEdit // response fields; secure = over HTTPS only
}

func newHeaders(o HeadersOptions) *headers {
	c := o.CORS
	h := &headers{
		HeadersOptions: o,
		cors: c.Credentials || c.MaxAge != 0 ||
			len(c.Headers)+len(c.Methods)+len(c.Origins)+len(c.OriginRegexps)+len(c.Expose) > 0,
		headers: strings.Join(c.Headers, ","), methods: strings.Join(c.Methods, ","), expose: strings.Join(c.Expose, ","),
	}
	h.varies = c.Vary || len(c.OriginRegexps) > 0 || (len(c.Origins) > 0 && (c.Credentials || !slices.Contains(c.Origins, "*")))
	h.security, h.secure = o.Security.fields()
	return h
}

// fields returns the response fields for all requests, and those for HTTPS only.
func (s *SecurityHeaderOptions) fields() (all, secure []FieldEdit) {
	add := func(to *[]FieldEdit, when bool, name, value string) {
		if when && value != "" {
			*to = append(*to, FieldEdit{name, value})
		}
	}
	or := func(value, fallback string) string {
		if value != "" {
			return value
		}
		return fallback
	}
	sts := "max-age=" + strconv.Itoa(s.STSSeconds)
	if s.STSSubdomains {
		sts += "; includeSubDomains"
	}
	if s.STSPreload {
		sts += "; preload"
	}
	stsFields := &secure
	if s.STSAlways {
		stsFields = &all
	}
	add(stsFields, s.STSSeconds > 0 && !s.Development, "Strict-Transport-Security", sts)
	add(&secure, !s.Development, "Public-Key-Pins", s.PublicKey)
	add(&all, s.FrameDeny || s.FrameOptions != "", "X-Frame-Options", or(s.FrameOptions, "DENY"))
	add(&all, s.NoSniff, "X-Content-Type-Options", "nosniff")
	add(&all, s.XSSFilter || s.XSSProtection != "", "X-Xss-Protection", or(s.XSSProtection, "1; mode=block"))
	add(&all, true, "Content-Security-Policy", s.Policy)
	add(&all, true, "Content-Security-Policy-Report-Only", s.PolicyReportOnly)
	add(&all, true, "Referrer-Policy", s.Referrer)
	add(&all, true, "Permissions-Policy", s.Permissions)
	return all, secure
}

// apply applies the edit. If the head is full, the field is removed: otherwise the backend would trust the client's own
// value. Names and values were validated with the configuration.
func (e FieldEdit) apply(h *head.Head) {
	if e.Value == "" || h.Set(e.Name, e.Value) != nil {
		_ = h.Delete(e.Name)
	}
}

// addFields adds fields, as far as there is room.
func addFields(h *head.Head, all []FieldEdit) {
	for _, e := range all {
		_ = h.Add(e.Name, e.Value)
	}
}

// preflight reports whether a request is a CORS preflight request.
func preflight(req *head.Head) bool {
	if string(req.Method()) != "OPTIONS" || len(req.Value(head.Origin)) == 0 {
		return false
	}
	method, _ := req.Get("Access-Control-Request-Method")
	return len(method) > 0
}

func (h *headers) answerPreflight(req, res *head.Head) {
	if h.CORS.Credentials {
		_ = res.Set("Access-Control-Allow-Credentials", "true")
	}
	h.allowRequested(req, res, "Headers", h.CORS.Headers, h.headers)
	h.allowRequested(req, res, "Method", h.CORS.Methods, h.methods)
	if h.CORS.MaxAge > 0 {
		_ = res.Set("Access-Control-Max-Age", strconv.Itoa(h.CORS.MaxAge))
	}
	// Access-Control-Allow-Origin is added by the response hook, as for all responses.
}

// allowRequested adds Access-Control-Allow-Headers or -Methods: the configured list, or with credentials and * what the
// browser requests.
func (h *headers) allowRequested(req, res *head.Head, what string, list []string, all string) {
	if h.CORS.Credentials && slices.Contains(list, "*") {
		requested := ""
		for v := range req.Values("Access-Control-Request-" + what) {
			requested += "," + string(v)
		}
		all = strings.TrimLeft(requested, ",")
	}
	if all != "" {
		_ = res.Set("Access-Control-Allow-"+strings.TrimSuffix(what, "s")+"s", all)
	}
}

// allowed returns the value of Access-Control-Allow-Origin for an origin, nil if it is not allowed.
func (c *CORSOptions) allowed(origin []byte) []byte {
	wildcard := slices.Contains(c.Origins, "*")
	switch {
	case len(origin) == 0, wildcard && !c.Credentials:
	case containsOrigin(c.Origins, origin),
		slices.ContainsFunc(c.OriginRegexps, func(r *regexp.Regexp) bool { return r.Match(origin) }):
		return origin
	}
	if wildcard {
		return anyOrigin
	}
	return nil
}

var anyOrigin = []byte("*")

// editResponse edits a response head. origin is the client's Origin; secure says whether it uses HTTPS.
func (h *headers) editResponse(origin []byte, res *head.Head, secure bool) {
	for _, e := range h.security {
		e.apply(res)
	}
	if secure {
		for _, e := range h.secure {
			e.apply(res)
		}
	}
	for _, e := range h.Response {
		e.apply(res)
	}
	addFields(res, h.AddResponse)
	if !h.cors && !h.varies {
		return
	}
	if origin := h.CORS.allowed(origin); len(origin) > 0 {
		_ = res.SetBytes("Access-Control-Allow-Origin", origin)
	}
	if h.CORS.Credentials {
		_ = res.Set("Access-Control-Allow-Credentials", "true")
	}
	if h.expose != "" {
		_ = res.Set("Access-Control-Expose-Headers", h.expose)
	}
	if h.varies {
		varyBy(res, "Origin")
	}
}

// varyBy adds a field name to Vary (RFC 9110 section 12.5.5) unless it is covered already.
func varyBy(res *head.Head, name string) {
	all := ""
	for v := range res.Values("Vary") {
		for part := range bytes.SplitSeq(v, []byte{','}) {
			if part = head.Trim(part); head.EqualFold(part, name) || string(part) == "*" {
				return
			} else if len(part) > 0 {
				all += string(part) + ", "
			}
		}
	}
	_ = res.Set("Vary", all+name)
}

// forwardedSecure reports whether a proxy says that the client uses HTTPS.
func (h *headers) forwardedSecure(req *head.Head) bool {
	return slices.ContainsFunc(h.Security.SecureHeaders, func(e FieldEdit) bool {
		v, found := req.Get(e.Name)
		return found && string(v) == e.Value
	})
}

// hostAllowed reports whether the request's host is one of AllowedHosts.
func (h *headers) hostAllowed(req *head.Head) bool {
	s := &h.Security
	if len(s.AllowedHosts) == 0 || s.Development {
		return true
	}
	host := req.Host()
	for _, name := range s.HostHeaders {
		if v, _ := req.Get(name); len(v) > 0 {
			host = v
			break
		}
	}
	return slices.ContainsFunc(s.AllowedHosts, func(a string) bool { return head.EqualFold(host, a) })
}
