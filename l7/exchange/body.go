package exchange

import (
	"errors"
	"io"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

const (
	bodyRead = 64 << 10 // bytes read at once of a body that has to be parsed
)

// move moves one piece of a body. Content of known length is not looked at, and spliced where that pays; chunked bodies
// are parsed. The errors are those of the source and of the framing, http1.ErrTruncated for an early end; write errors
// stay with the destination.
func (w *worker) move(f *eventloop.Copier, body *http1.Body, kind head.FramingKind,
	src, dst *eventloop.Conn) (int, error) {
	if left := body.Left(); kind != head.Chunked || f.Held() || left >= bodyRead {
		n, err := f.Move(left)
		body.Skip(int64(n))
		return n, ended(body, err)
	}
	b, err := src.Receive(bodyRead)
	if len(b) == 0 {
		return 0, ended(body, err)
	}
	data, n, bad := body.Pass(b)
	_ = dst.Write(data)
	src.Unread(b[n:])
	return n, bad
}

// ended turns the end of the connection into the end of the body where the framing allows it. TLS without close_notify
// may have been truncated by an attacker, so such a body is incomplete (RFC 9112 section 9.8).
func ended(body *http1.Body, err error) error {
	switch {
	case err == io.EOF:
		return body.End()
	case errors.Is(err, io.ErrUnexpectedEOF):
		return http1.ErrTruncated
	}
	return err
}

// isRefusal tells a protocol error from a connection error.
func isRefusal(err error) bool {
	_, ok := errors.AsType[*head.Error](err)
	return ok && err != http1.ErrTruncated
}
