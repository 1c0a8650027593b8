package middleware

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/variable"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// variables returns the variables of a request, without the results and errors of earlier expansions.
func variables(x *exchange.Exchange) *variable.Scope {
	s := x.Variables()
	s.Release()
	s.Source, s.Err = requestValues{x}, nil
	return s
}

// rejectValue ends a request for which a template cannot be expanded.
func rejectValue(x *exchange.Exchange, err error) exchange.Action {
	x.SetDetail("bad-variable")
	x.SetCause(err)
	x.Reject(400, accesslog.BadRequest)
	return exchange.Answered
}

// HashBy returns the function for [exchange.LoadBalancer.HashBy], or nil for an empty template.
func HashBy(t variable.Template) func(*exchange.Exchange) []byte {
	if t.IsEmpty() {
		return nil
	}
	return func(x *exchange.Exchange) []byte { return variables(x).Expand(t, variable.Raw) }
}

// NamedTemplate is a header or a custom variable.
type NamedTemplate struct {
	Name  string
	Value variable.Template
}

// setHeaders sets headers, and removes those with an empty value. All values see the headers as they were before.
func setHeaders(s *variable.Scope, h *head.Head, all []NamedTemplate) (err error) {
	values := make([][]byte, 0, 32)
	for _, t := range all {
		values = append(values, head.Trim(s.Expand(t.Value, variable.HeaderValue)))
	}
	for _, t := range all {
		isHost := head.Lookup(t.Name) == head.Host
		if isHost && len(s.Host) == 0 {
			s.Host = append(s.Host, h.Host()...)
		}
		dropLookalikes(h, t.Name)
		if !isHost {
			_ = h.Delete(t.Name) // fails only for framing headers
		}
	}
	for i, t := range all {
		if len(values[i]) > 0 {
			err = cmp.Or(err, h.SetBytes(t.Name, values[i]))
		}
	}
	return cmp.Or(s.Err, err)
}

// requestValues implements variable.Source.
type requestValues struct{ x *exchange.Exchange }

func (v requestValues) Append(dst []byte, id variable.ID, name string) []byte {
	x, h := v.x, v.x.Head()
	switch id {
	case variable.Scheme:
		return append(dst, x.ClientScheme()...)
	case variable.Host:
		return appendHostname(dst, clientHost(x))
	case variable.HostPort:
		return append(dst, clientHost(x)...)
	case variable.Port:
		return append(dst, h.Value(head.XForwardedPort)...)
	case variable.Method:
		return append(dst, h.OriginalMethod()...)
	case variable.Protocol:
		return append(dst, h.Version().String()...)
	case variable.Header:
		return appendHeader(dst, h, name)
	case variable.Cookie:
		head.Cookies(h, name, func(value []byte) bool { dst = append(dst, value...); return true })
		return dst
	case variable.LastItem:
		return append(dst, lastItem(h, name)...)
	case variable.RawCookie:
		return append(dst, rawCookie(h, name)...)
	case variable.ProxyForwardedFor:
		forwardedFor, _ := exchange.ProxyClaims(x)
		return append(dst, forwardedFor...)
	case variable.ProxyRealIP:
		_, realIP := exchange.ProxyClaims(x)
		return append(dst, realIP...)
	case variable.UnverifiedUser:
		return appendBasicUser(dst, h)
	case variable.ClientIP:
		return behindProxies(h, peerOf(x), x.Trusts).AppendTo(dst)
	case variable.PeerIP:
		return peerOf(x).AppendTo(dst)
	case variable.PeerPort:
		return strconv.AppendInt(dst, int64(x.Client().Port()), 10)
	case variable.User:
		return append(dst, x.User()...)
	case variable.RequestID:
		return append(dst, ensureRequestID(x)...)
	case variable.Time:
		return x.Now().UTC().AppendFormat(dst, time.RFC3339)
	case variable.UnixTime:
		return strconv.AppendFloat(dst, float64(x.Now().UnixMilli())/1000, 'f', 3, 64)
	case variable.Status:
		return strconv.AppendInt(dst, int64(x.ResponseHead().Status()), 10)
	case variable.ResponseHeader:
		return appendHeader(dst, x.ResponseHead(), name)
	case variable.AuthHeader:
		return append(dst, strings.Join(http.Header(x.Variables().Auth).Values(name), ", ")...)
	}
	if id >= variable.TLSServerName {
		return appendTLSValue(dst, x, id)
	}
	return appendTargetValue(dst, h, id, name)
}

// testedValues is the variable.Source for conditions, and for the custom variables that they may test.
type testedValues requestValues

func (v testedValues) Append(dst []byte, id variable.ID, name string) []byte {
	if id == variable.Port {
		return exchange.AppendConnectedPort(dst, v.x)
	}
	return requestValues(v).Append(dst, id, name)
}

func lastItem(h *head.Head, name string) (last []byte) {
	for line := range h.Values(name) {
		rule.AnyItem(line, func(item []byte) bool {
			last = item
			return false
		})
	}
	return last
}

// rawCookie returns the first cookie with a name in any letter case, even if the cookie is malformed.
func rawCookie(h *head.Head, name string) []byte {
	for line := range h.Values("Cookie") {
		for pair := range bytes.SplitSeq(line, []byte(";")) {
			if key, value, ok := bytes.Cut(pair, []byte("=")); ok && head.EqualFold(head.Trim(key), name) {
				return head.Trim(value)
			}
		}
	}
	return nil
}

// appendBasicUser appends the user name in the header for basic authentication.
func appendBasicUser(dst []byte, h *head.Head) []byte {
	value, _ := h.Get("Authorization")
	scheme, encoded, _ := bytes.Cut(value, []byte(" "))
	encoded, _, _ = bytes.Cut(head.Trim(encoded), []byte("="))
	decoded, err := base64.RawStdEncoding.AppendDecode(dst, encoded)
	colon := bytes.IndexByte(decoded[len(dst):], ':')
	if err != nil || colon < 0 || !head.EqualFold(scheme, "Basic") {
		return dst
	}
	return decoded[:len(dst)+colon]
}

func appendTargetValue(dst []byte, h *head.Head, id variable.ID, name string) []byte {
	query, _ := h.Query()
	switch id {
	case variable.Path:
		return append(dst, h.Path()...)
	case variable.DecodedPath:
		return appendDecodedPath(dst, h.Path())
	case variable.Query:
		return append(dst, query...)
	case variable.QueryMark:
		return append(dst, "?"[:min(len(query), 1)]...)
	case variable.URI:
		return append(dst, h.Target()...)
	case variable.OriginalURI:
		return appendOriginForm(dst, h.OriginalTarget())
	}
	for pair := range bytes.SplitSeq(query, []byte("&")) {
		if key, value, ok := bytes.Cut(pair, []byte("=")); ok && head.EqualFold(key, name) {
			return append(dst, value...)
		}
	}
	return dst
}

// appendOriginForm appends a request target without its scheme and host, if it has them.
func appendOriginForm(dst, target []byte) []byte {
	if bytes.HasPrefix(target, []byte("/")) {
		return append(dst, target...)
	}
	dst = append(dst, '/')
	_, rest, _ := bytes.Cut(target, []byte("//"))
	if i := bytes.IndexAny(rest, "/?"); i >= 0 {
		dst = append(dst, bytes.TrimPrefix(rest[i:], []byte("/"))...)
	}
	return dst
}

// appendDecodedPath decodes all escapes and merges slashes.
func appendDecodedPath(dst, path []byte) []byte {
	var c, previous [1]byte
	for i := 0; i < len(path); i++ {
		if c[0] = path[i]; c[0] == '%' && isEscape(path[i:]) {
			_, _ = hex.Decode(c[:], path[i+1:i+3]) // the digits are valid
			i += 2
		}
		if c[0] != '/' || c != previous {
			dst = append(dst, c[0])
		}
		previous = c
	}
	return dst
}

func clientHost(x *exchange.Exchange) []byte {
	if host := x.Variables().Host; len(host) > 0 {
		return host
	}
	return x.Head().Host()
}

// appendHostname appends a host as routers see it: in lowercase, without a port or a final dot.
func appendHostname(dst, host []byte) []byte {
	if i := bytes.LastIndexByte(host, ':'); i > bytes.LastIndexByte(host, ']') {
		host = host[:i]
	}
	for _, c := range bytes.TrimSuffix(host, []byte(".")) {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		dst = append(dst, c)
	}
	return dst
}

func appendHeader(dst []byte, h *head.Head, name string) []byte {
	separator, start := ", ", len(dst)
	if head.Lookup(name) == head.Cookie {
		separator = "; "
	}
	for value := range h.Values(name) {
		if len(dst) > start {
			dst = append(dst, separator...)
		}
		dst = append(dst, value...)
	}
	return dst
}

func ensureRequestID(x *exchange.Exchange) string {
	if x.RequestID() == "" {
		id, ok := sentID(x, "X-Request-Id")
		if !ok {
			id = newRequestID(x.Now())
		}
		x.SetRequestID(id)
	}
	return x.RequestID()
}
