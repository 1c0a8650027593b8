package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

const (
	sniffBytes = 512         // bytes of a body that decide its type (MIME Sniffing standard, section 7)
	sniffWait  = time.Second // how long the head waits for them
)

// SniffContentType holds back the head of a response without a Content-Type until its first content has come: see
// Preview. For Request hooks.
func (x *Exchange) SniffContentType() { x.response.sniff = true }

// Preview is the first content of a response without a Content-Type, before any filter; nil = there is nothing to tell
// a type from. For Response hooks, after SniffContentType.
func (x *Exchange) Preview() []byte {
	h := &x.response.head
	// a Content-Encoding may be that of a filter, which runs later
	if h.Has(head.ContentType) || (x.response.filters.n == 0 && !untyped(h)) {
		return nil
	}
	return x.response.preview
}

// untyped reports whether a response has an unencoded body and no Content-Type.
func untyped(res *head.Head) bool {
	return res.Framing().HasBody() && !res.Has(head.ContentType) && len(res.Value(head.ContentEncoding)) == 0
}

// needsMoreToSniff reports whether to wait for more content, so that the type does not depend on how the body is split.
// rest is the data read with the head, and err the result of that read.
func (r *response) needsMoreToSniff(rest []byte, err error) bool {
	if !r.sniff || r.sniffDone || r.head.Status() < 200 || (err != nil && err != eventloop.ErrAgain) ||
		!untyped(&r.head) {
		return false
	}
	content, over := begun(&r.head, rest)
	return len(content) < sniffBytes && !over
}

// sniffed returns the content in rest from which to detect the type.
func (r *response) sniffed(rest []byte) []byte {
	if !r.sniff || !untyped(&r.head) {
		return nil
	}
	content, _ := begun(&r.head, rest)
	return content
}

// begun is the first content in rest, and whether no more can come.
func begun(res *head.Head, rest []byte) (content []byte, over bool) {
	var body http1.Body
	body.Begin(res.Framing())
	for len(rest) > 0 && !body.Done() && len(content) < sniffBytes {
		n, piece, err := body.Next(rest)
		if piece == http1.Data {
			if content == nil {
				content = rest[:n:n]
			} else {
				content = append(content, rest[:n]...) // a copy, as there are chunk headers in between
			}
		}
		if err != nil {
			return content, true
		}
		rest = rest[n:]
	}
	return content[:min(len(content), sniffBytes)], body.Done()
}
