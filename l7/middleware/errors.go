package middleware

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// ErrorPagesOptions configure an errors middleware.
type ErrorPagesOptions struct {
	Statuses exchange.Statuses // statuses that are replaced; 1xx, 204 and 304 are ignored because they have no body
	Rewrites []StatusRewrite
	Service  *exchange.Service
	// Query is the path, and optionally the query, that is requested from Service. {status} is replaced by the status
	// that the client gets, {originalStatus} by the one before Rewrites, and {url} by the escaped URL of the
	// client's request. Empty = the path of the request.
	Query string
	// Headers are the request fields that are sent to Service in addition to Host and those that identify the client;
	// nil = all.
	Headers []string
	// SetHeaders are further fields of the request to Service.
	SetHeaders []NamedTemplate
	// PageStatus sends the client the status with which Service responds.
	PageStatus bool
}

// StatusRewrite changes statuses from First to Last into To.
type StatusRewrite struct{ First, Last, To int }

// errorPage is stored between the two hooks of ErrorPages.
type errorPage struct {
	status int         // status that the client gets
	kept   []FieldEdit // fields of the original response that belong to its status
}

// ErrorPages returns a middleware that replaces the body of responses with certain statuses by a page from another
// service, whether the response comes from a backend, from a later middleware or from weir itself. The client gets the
// original or the rewritten status. If the other service fails too, weir generates a response with that status.
func ErrorPages(name string, o ErrorPagesOptions) *exchange.Middleware {
	m := &exchange.Middleware{Name: name}
	for _, t := range o.SetHeaders {
		if o.Headers != nil {
			o.Headers = append(slices.Clip(o.Headers), t.Name)
		}
	}
	m.Outcome = func(x *exchange.Exchange, status int) bool {
		if status < 200 || status == 204 || status == 304 || !o.Statuses.Has(status) {
			return false
		}
		to := o.rewrite(status)
		x.SetValue(m, errorPage{to, statusFields(x.ResponseHead(), to)})
		target := o.target(to, status, x.RequestedURL, x.Head().Target())
		if len(o.SetHeaders) > 0 {
			_ = setHeaders(variables(x), x.Head(), o.SetHeaders) // fields that do not fit are omitted
		}
		x.ServePage(status, to, o.Service, func(h *head.Head) error { return makePageRequest(h, target, o.Headers) })
		return true
	}
	m.Response = func(x *exchange.Exchange) {
		page, ok := x.Value(m).(errorPage)
		if !ok {
			return
		}
		if o.PageStatus && x.FromServer() {
			page.status = x.ResponseHead().Status()
		}
		_ = x.ResponseHead().SetStatus(page.status, http.StatusText(page.status)) // cannot fail: both are valid
		for _, e := range page.kept {
			_ = x.ResponseHead().Delete(e.Name) // a value from the page's response would be about another request
		}
		for _, e := range page.kept {
			_ = x.ResponseHead().Add(e.Name, e.Value) // fails only if the head is full; the client can do without
		}
		if x.ResponseHead().Framing().Kind == head.None && string(x.Head().Method()) != "HEAD" {
			x.ResponseHead().SetFraming(head.Framing{Kind: head.Length}) // the page has no body and no length: say so
		}
	}
	return m
}

// statusFields returns the fields that belong to a response's status, not to its body: authentication challenge,
// allowed methods, and when to retry (RFC 9110 sections 11.6.1, 10.2.1 and 10.2.3).
func statusFields(h *head.Head, status int) (kept []FieldEdit) {
	name := ""
	switch status {
	case 401:
		name = "WWW-Authenticate"
	case 405:
		name = "Allow"
	case 413, 429, 503:
		name = "Retry-After"
	default:
		return nil
	}
	for value := range h.Values(name) {
		kept = append(kept, FieldEdit{name, string(value)})
	}
	return kept
}

// rewrite returns the status that the client gets. Of several matching rewrites the narrowest applies, then the first.
func (o *ErrorPagesOptions) rewrite(status int) int {
	to, width := status, 1000
	for _, r := range o.Rewrites {
		if w := r.Last - r.First; r.First <= status && status <= r.Last && w < width {
			to, width = r.To, w
		}
	}
	return to
}

// target returns the target of the request to Service.
func (o *ErrorPagesOptions) target(status, original int, requested func() string, target []byte) string {
	if o.Query == "" {
		if target[0] != '/' {
			return "/"
		}
		return string(target)
	}
	return strings.NewReplacer(
		"{status}", strconv.Itoa(status), "{originalStatus}", strconv.Itoa(original), "{url}", url.QueryEscape(requested()),
	).Replace("/" + strings.TrimPrefix(o.Query, "/"))
}

// makePageRequest turns the head of a request into a GET for another target, or a HEAD if it was one, without a body.
// The errors are head.ErrTarget, if inserting the client's target made the result invalid, and head.ErrFull.
func makePageRequest(h *head.Head, target string, fields []string) error {
	if string(h.Method()) != "HEAD" {
		if err := h.SetMethod("GET"); err != nil {
			return err
		}
	}
	h.DeleteReceived(head.Expect)
	h.StripHop()
	h.Switch(nil)
	h.SetFraming(head.Framing{})
	if fields != nil {
		keepFields(h, fields)
	}
	return h.SetTarget(target)
}

// keepFields removes all fields except the named ones, Host, and those that identify the client.
func keepFields(h *head.Head, fields []string) {
	var removed []string
	for name := range h.All() {
		switch k := head.Lookup(name); {
		case k == head.Host, k == head.XRealIP, k >= head.Forwarded && k <= head.XForwardedMethod:
		case !head.ContainsFold(fields, name):
			removed = append(removed, string(name))
		}
	}
	for _, name := range removed {
		_ = h.Delete(name) // fails for protected fields, which weir writes itself
	}
}
