package http3

import (
	"cmp"
	"io"
	"net/http"
	"strings"

	"github.com/quic-go/qpack"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http2"
)

// fieldOverhead is what each field adds to the size of its section (RFC 9114 section 4.2.2).
const fieldOverhead = 32

// readFields decodes the current HEADERS frame. It passes on only values that cannot end a line of HTTP/1.1.
func readFields(r *frameReader, limit int, add func(name, value string) (ok bool)) error {
	block, err := r.payload(limit)
	if err != nil {
		return err
	}
	next := qpack.NewDecoder().Decode(withoutBase(block))
	for {
		f, err := next()
		limit -= len(f.Name) + len(f.Value) + fieldOverhead
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return connError(http3.ErrCodeQPACKDecompressionFailed)
		case limit < 0:
			return errTooLarge
		case !head.IsValue([]byte(f.Value)) || !add(f.Name, f.Value):
			return errMalformed
		}
	}
}

// isFieldName reports whether HTTP/3 permits a regular field of this name (RFC 9114 section 4.2).
func isFieldName(name string) bool {
	return head.IsToken(name) && name == strings.ToLower(name) && !isConnectionField(name)
}

func isConnectionField(name string) bool {
	switch name {
	case "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade":
		return true
	}
	return false
}

// appendLine appends a field as HTTP/1.1 has it, with the usual capitals in its name.
func appendLine(b []byte, name, value string) []byte {
	for i := range len(name) {
		c := name[i]
		if (i == 0 || name[i-1] == '-') && 'a' <= c && c <= 'z' {
			c -= 'a' - 'A'
		}
		b = append(b, c)
	}
	return append(append(append(b, ": "...), value...), "\r\n"...)
}

// requestHead has the headers of a request. It checks the rules of HTTP/3; the parser for HTTP/1.1 checks the rest.
type requestHead struct {
	method, scheme, authority, path, protocol string

	regular  bool   // a field other than a pseudo-header was read
	lines    []byte // the regular fields, without Host and Cookie
	cookies  []string
	length   int64 // Content-Length, or -1
	priority string
	expects  bool
	early    bool // Early-Data is present
}

// read reads the first frame of a request. A *head.Error means that the request gets an error response.
func (h *requestHead) read(r *frameReader, limit int) error {
	switch err := r.next(); {
	case err == io.EOF:
		return streamError(http3.ErrCodeRequestIncomplete)
	case err != nil:
		return err
	case r.kind != frameHeaders:
		return errUnexpectedFrame
	}
	h.length, h.lines = -1, make([]byte, 0, 2*min(r.left, uint64(len(r.buffered))))
	if err := readFields(r, limit, h.add); err != nil {
		return err
	}
	r.kind = frameData // a further HEADERS frame has trailers
	return h.check()
}

func (h *requestHead) add(name, value string) bool {
	if strings.HasPrefix(name, ":") {
		return !h.regular && h.addPseudo(name, value)
	}
	h.regular = true
	switch name {
	case "host":
		h.authority = cmp.Or(h.authority, value)
		return h.authority == value
	case "cookie":
		h.cookies = append(h.cookies, value)
		return true
	case "content-length":
		n, ok := head.ParseLength([]byte(value))
		if !ok || h.length >= 0 {
			return ok && n == h.length
		}
		h.length = n
	case "early-data":
		h.early = true // any value means 1 (RFC 8470 section 5.1)
		return true
	case "priority":
		h.priority = value
	case "expect":
		h.expects = true
	}
	h.lines = appendLine(h.lines, name, value)
	return isFieldName(name) && (name != "te" || strings.EqualFold(value, "trailers"))
}

func (h *requestHead) addPseudo(name, value string) bool {
	var field *string
	switch name {
	case ":method":
		field = &h.method
	case ":scheme":
		field = &h.scheme
	case ":authority":
		field = &h.authority
	case ":path":
		field = &h.path
	case ":protocol":
		field = &h.protocol
	}
	if field == nil || *field != "" || value == "" {
		return false
	}
	*field = value
	return true
}

// connects reports whether the request is an extended CONNECT (RFC 9220).
func (h *requestHead) connects() bool { return h.protocol != "" }

func (h *requestHead) check() error {
	switch {
	case !head.IsToken(h.method) || h.authority == "":
		return errMalformed
	case strings.ContainsAny(h.path, " \t") || strings.ContainsAny(h.authority, " \t"):
		return head.ErrTarget
	case h.method == http.MethodConnect && !h.connects():
		h.path = h.authority // the parser refuses the request, which is then logged
	case h.scheme == "" || (!strings.HasPrefix(h.path, "/") && h.path != "*"):
		return errMalformed
	case h.connects() && (h.method != http.MethodConnect || h.length > 0):
		return errMalformed
	case h.connects() && h.protocol != "websocket":
		return http2.ErrProtocolUnknown
	}
	return nil
}

// posts reports whether the method usually has a body.
func (h *requestHead) posts() bool {
	return h.method == http.MethodPost || h.method == http.MethodPut || h.method == http.MethodPatch
}

// http1 returns the headers in the form of HTTP/1.1.
func (h *requestHead) http1(hasBody bool) []byte {
	method, framing := h.method, ""
	switch {
	case h.connects(): // RFC 6455 section 4.1
		method, framing = http.MethodGet, "Connection: Upgrade\r\nUpgrade: websocket\r\n"
	case h.length >= 0:
	case hasBody:
		framing = "Transfer-Encoding: chunked\r\n"
	case h.posts():
		framing = "Content-Length: 0\r\n" // servers may require it
	}
	cookie := strings.Join(h.cookies, "; ")
	b := make([]byte, 0, len(h.path)+len(h.authority)+len(h.lines)+len(cookie)+len(framing)+64)
	b = append(append(append(append(b, method...), ' '), h.path...), " HTTP/1.1\r\n"...)
	b = append(appendLine(b, "Host", h.authority), h.lines...)
	if h.cookies != nil {
		b = appendLine(b, "Cookie", cookie)
	}
	if h.early {
		b = appendLine(b, "Early-Data", "1")
	}
	return append(append(b, framing...), "\r\n"...)
}
