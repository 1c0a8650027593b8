package http2

import (
	"net/http"

	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

// hasNoContent reports whether a response has no content, regardless of its fields (RFC 9110 section 6.4.1).
func hasNoContent(code int, noBody bool) bool {
	return noBody || code < 200 || code == 204 || code == 304
}

// code returns the decoded status, 0 if it is malformed.
func (b *block) code() (n int) {
	if len(b.status) != 3 {
		return 0
	}
	for i := range 3 {
		c := b.status[i]
		if c < '0' || c > '9' {
			return 0
		}
		n = n*10 + int(c-'0')
	}
	return n
}

// checkResponse validates the decoded response head and returns its status. end means that no content follows.
func (b *block) checkResponse(noBody, end bool) (code int, err error) {
	code = b.code()
	switch {
	case b.err != nil:
		return 0, b.err
	case b.present&status == 0:
		return 0, ErrPseudo
	case code < 100, code == 101: // HTTP/2 has no 101 (RFC 9113 section 8.6)
		return 0, ErrStatus
	case code < 200 && end:
		return 0, ErrTrailerSection // the stream ends without a final response
	case end && b.length > 0 && !hasNoContent(code, noBody):
		return 0, ErrLengthMismatch
	}
	return code, nil
}

// fillResponse fills h with the decoded and valid response.
func (b *block) fillResponse(h *head.Head, noBody, end bool) {
	h.Reset()
	h.Attach(b.raw)
	code := b.code()
	_ = h.ReadStatus(head.Span{}, code, head.Span{}, head.HTTP2) // cannot fail: the status was checked
	for _, l := range b.lines {
		h.Append(head.Span{Start: l.start, End: l.end}, l.name, head.Span{Start: l.name + 2, End: l.end - 2})
	}
	_ = h.SetStatus(code, http.StatusText(code)) // cannot fail: both are valid
	h.KeepAlive = true
	if http1.CheckAnnounced(h) != nil {
		h.DeleteReceived(head.Trailer) // the announced fields are not forwarded
	}
	switch {
	case code < 200, code == 204:
		h.SetFraming(head.Framing{})
	case hasNoContent(code, noBody):
		h.Framed(head.Framing{})
	case end:
		h.Framed(head.Framing{Kind: head.Length}) // the caller adds Content-Length if it is needed
	case b.length >= 0 && !head.IsGRPC(h.Value(head.ContentType)): // gRPC needs trailers, which cannot follow content of known length in HTTP/1
		h.Framed(head.Framing{Kind: head.Length, Length: b.length})
	default:
		h.SetFraming(head.Framing{Kind: head.Chunked})
	}
}
