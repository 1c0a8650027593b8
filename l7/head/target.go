package head

import "strconv"

// MaxMethod is the maximum length of a method.
const MaxMethod = 32

// target is a request target: a path and possibly a query.
type target struct {
	whole, path, query Span
	hasQuery           bool // true for an empty query, too
}

// Method returns the method. Methods are case-sensitive.
func (h *Head) Method() []byte { return h.bytes(h.method) }

// SetMethod changes the method that is forwarded; OriginalMethod returns the client's. The errors are ErrMethod,
// ErrMethodLength and ErrConnect.
func (h *Head) SetMethod(m string) error {
	if err := checkMethod([]byte(m)); err != nil {
		return err
	}
	if h.originalMethod == (Span{}) {
		h.originalMethod = h.method
	}
	h.method, h.line = edit(h, m), Span{}
	return nil
}

// OriginalMethod returns the method as the client sent it, for logs.
func (h *Head) OriginalMethod() []byte {
	if h.originalMethod != (Span{}) {
		return h.bytes(h.originalMethod)
	}
	return h.Method()
}

// OriginalTarget returns the target as the client sent it, for logs. Bytes from 0x80 on are percent-encoded.
func (h *Head) OriginalTarget() []byte { return h.bytes(h.original) }

// Target returns the target that is forwarded: path and query in origin-form, or "*".
func (h *Head) Target() []byte { return h.bytes(h.uri.whole) }

// Path returns the path of Target, percent-encoded. It starts with / or is "*".
func (h *Head) Path() []byte { return h.bytes(h.uri.path) }

// Query returns the query of Target without its question mark, percent-encoded. present is false if there is no
// question mark.
func (h *Head) Query() (query []byte, present bool) {
	return h.bytes(h.uri.query), h.uri.hasQuery
}

// Scheme returns the scheme of an absolute-form target or of an HTTP/2 request, in its original case; nil if there is
// none. It is untrusted: clients can send either scheme on any connection.
func (h *Head) Scheme() []byte {
	if h.scheme.Start == h.scheme.End {
		return nil
	}
	return h.bytes(h.scheme)
}

// ReadRequest sets a received request line. line reaches through its CRLF; the codec has checked that it consists of
// method, target and version. The errors are ErrMethod, ErrMethodLength, ErrConnect, ErrTarget and ErrHost.
func (h *Head) ReadRequest(line, method, target Span, v Version) error {
	h.line = line
	return h.startRequest(method, target, v)
}

// StartRequest begins a request that was not received as HTTP/1. scheme and authority may be empty. The errors are
// those of ReadRequest.
func (h *Head) StartRequest(method, scheme, authority, target string, v Version) error {
	h.version = v // set first: the log needs it even if the request is rejected
	if authority != "" {
		if !isHost(authority) {
			return ErrHost
		}
		h.host, h.hostFromTarget = edit(h, authority), true
	}
	h.scheme = edit(h, scheme)
	return h.startRequest(edit(h, method), edit(h, target), v)
}

func (h *Head) startRequest(method, target Span, v Version) error {
	h.version = v
	h.method, h.original = method, target
	if err := checkMethod(h.bytes(method)); err != nil {
		return err
	}
	err := h.readTarget(target)
	if err == ErrTarget {
		if escaped := escapeNonASCII(h.bytes(target)); escaped != nil {
			h.original, h.line = edit(h, escaped), Span{}
			return h.readTarget(h.original)
		}
	}
	return err
}

// escapeNonASCII percent-encodes the bytes from 0x80 on, as browsers do and simpler clients forget. It returns nil if there are none.
func escapeNonASCII(b []byte) []byte {
	const digits = "0123456789ABCDEF"
	var out []byte
	for i, c := range b {
		switch {
		case c >= 0x80:
			if out == nil {
				out = append(make([]byte, 0, 3*len(b)), b[:i]...)
			}
			out = append(out, '%', digits[c>>4], digits[c&15])
		case out != nil:
			out = append(out, c)
		}
	}
	return out
}

// SetVersion sets the version in which a request was received, if a codec has translated it.
func (h *Head) SetVersion(v Version) { h.version = v }

// checkMethod accepts only tokens without lower-case letters: a lenient backend could read post as POST, which would
// bypass rules for POST.
func checkMethod(b []byte) error {
	if len(b) == 0 {
		return ErrMethod
	}
	for _, c := range b {
		if classes[c]&classMethod == 0 {
			return ErrMethod
		}
	}
	switch {
	case len(b) > MaxMethod:
		return ErrMethodLength
	case string(b) == "CONNECT":
		return ErrConnect
	}
	return nil
}

// readTarget parses a target in any form of RFC 9112 section 3.2 except authority-form, which only CONNECT uses.
func (h *Head) readTarget(s Span) (err error) {
	b := h.bytes(s)
	switch {
	case len(b) == 0:
		return ErrTarget
	case b[0] == '/':
		h.uri, err = h.originForm(s)
		return err
	case string(b) == "*":
		if string(h.Method()) != "OPTIONS" {
			return ErrTarget
		}
		h.uri = target{whole: s, path: s}
		return nil
	}
	return h.absoluteForm(s, b)
}

// originForm validates and splits a path with an optional query. It accepts visible ASCII only and no fragment; in the
// path also no invalid percent-encoding. Many servers treat a backslash as a slash, so a path may contain one only if
// h.Backslashes is set.
func (h *Head) originForm(s Span) (target, error) {
	b := h.bytes(s)
	if len(b) == 0 || b[0] != '/' {
		return target{}, ErrTarget
	}
	i := 0
	for ; i < len(b) && b[i] != '?'; i++ {
		switch c := b[i]; {
		case classes[c]&classTarget == 0 || (c == '\\' && !h.Backslashes):
			return target{}, ErrTarget
		case c == '%' && !isEscape(b[i:]):
			return target{}, ErrTarget
		}
	}
	end := s.Start + uint32(i)
	t := target{whole: s, path: Span{s.Start, end}, query: Span{end, end}}
	if i == len(b) {
		return t, nil
	}
	t.query, t.hasQuery = Span{end + 1, s.End}, true
	for _, c := range b[i+1:] {
		if classes[c]&classTarget == 0 {
			return target{}, ErrTarget
		}
	}
	return t, nil
}

func isEscape(b []byte) bool {
	return len(b) >= 3 && classes[b[1]]&classes[b[2]]&classHex != 0
}

// absoluteForm parses a target with scheme and authority. It is forwarded in origin-form; an empty path becomes / or,
// for OPTIONS, * (RFC 9112 section 3.2.4). Its scheme is untrusted: see Scheme.
func (h *Head) absoluteForm(s Span, b []byte) (err error) {
	var n int
	switch {
	case len(b) > 7 && EqualFold(b[:7], "http://"):
		n = 4
	case len(b) > 8 && EqualFold(b[:8], "https://"):
		n = 5
	default:
		return ErrTarget
	}
	start := n + len("://")
	end := start
	for end < len(b) && b[end] != '/' && b[end] != '?' {
		end++
	}
	authority := b[start:end]
	if h.hostless = len(authority) == 0 || string(authority) == "@"; !h.hostless {
		if !isHost(authority) {
			return ErrHost
		}
		h.host, h.hostFromTarget = Span{s.Start + uint32(start), s.Start + uint32(end)}, true
	}
	h.scheme = Span{s.Start, s.Start + uint32(n)}
	rest := Span{s.Start + uint32(end), s.End}
	switch {
	case end == len(b) && string(h.Method()) == "OPTIONS":
		rest = edit(h, "*")
		h.uri = target{whole: rest, path: rest}
		return nil
	case end == len(b) || b[end] == '?':
		slash := edit(h, "/")
		rest = Span{slash.Start, edit(h, b[end:]).End}
	}
	h.uri, err = h.originForm(rest)
	return err
}

// SetTarget changes the path and query that are forwarded. t must be in origin-form and percent-encoded. The errors are
// ErrTarget and ErrFull.
func (h *Head) SetTarget(t string) error { return setTarget(h, t) }

// SetTargetBytes is SetTarget for a byte slice, which it copies.
func (h *Head) SetTargetBytes(t []byte) error { return setTarget(h, t) }

func setTarget[T ~string | ~[]byte](h *Head, t T) error {
	if len(h.edits)+len(t) > maxEdits {
		return ErrFull
	}
	uri, err := h.originForm(edit(h, t))
	if err != nil {
		return err
	}
	h.uri = uri
	return nil
}

// ReadStatus sets a received status line; line reaches through its CRLF. The error is ErrStatus.
func (h *Head) ReadStatus(line Span, code int, reason Span, v Version) error {
	if code < 100 || code > 999 {
		return ErrStatus
	}
	h.line, h.status, h.reason, h.version = line, code, reason, v
	return nil
}

// SetStatus changes the status of a response. The reason may be empty; HTTP/2 does not send it. The errors are
// ErrStatus and ErrValue.
func (h *Head) SetStatus(code int, reason string) error {
	switch {
	case code < 100 || code > 999:
		return ErrStatus
	case !isValue(reason):
		return ErrValue
	}
	h.line, h.status, h.reason = Span{}, code, edit(h, reason)
	return nil
}

// Status returns the status of a response, 100 to 999; 0 for a request.
func (h *Head) Status() int { return h.status }

// Reason returns the reason phrase of a response, which may be empty.
func (h *Head) Reason() []byte { return h.bytes(h.reason) }

func appendStatus(dst []byte, code int) []byte { return strconv.AppendInt(dst, int64(code), 10) }
