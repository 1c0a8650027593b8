package http3

import (
	"cmp"
	"errors"
	"io"
	"os"
	"time"
)

// How long a request waits for the first byte or the end of its body if its head does not say whether it has one. Nearly always they come
// together. Some servers refuse a GET, or an empty POST, with a body of unknown length.
const (
	waitForEnd  = time.Second
	waitForMore = 20 * time.Millisecond // of a POST, whose client may want to hear from the server first
)

// body reads what follows the headers of a request.
type body struct {
	frames   frameReader
	left     int64  // of Content-Length, or -1
	tunnel   bool   // only DATA frames are permitted
	limit    int    // of the trailers
	trailers []byte // as lines of HTTP/1.1, once Read has returned io.EOF
}

// begin reports whether the request has a body. It may wait for the client, for which it sets a deadline on the stream.
func (b *body) begin(h *requestHead, setDeadline func(time.Time) error) (present bool, err error) {
	b.left, b.tunnel = h.length, h.connects()
	switch {
	case b.tunnel:
		b.left = -1
		return true, nil
	case b.frames.ended: // everything has arrived
	case h.length >= 0 || h.expects:
		return h.length != 0, nil
	case h.posts():
		_ = setDeadline(time.Now().Add(waitForMore))
	default:
		_ = setDeadline(time.Now().Add(waitForEnd))
	}
	switch err := b.advance(); {
	case err == io.EOF:
		return false, nil
	case err == nil, errors.Is(err, os.ErrDeadlineExceeded):
		return h.length != 0, nil
	default:
		return false, err
	}
}

// advance moves to the next content or to the trailers. It returns io.EOF if the request ends instead.
func (b *body) advance() (err error) {
	r := &b.frames
	for err == nil && ((r.kind == frameData && r.left == 0) || !isKnownFrame(r.kind)) {
		err = r.next()
	}
	switch {
	case err != nil && err != io.EOF:
	case err == io.EOF, r.kind == frameHeaders && !b.tunnel:
		if b.left > 0 {
			return errMalformed
		}
	case r.kind != frameData:
		return errUnexpectedFrame
	case b.left >= 0 && r.left > uint64(b.left):
		return errMalformed
	}
	return err
}

// Read returns either content or an error. It must not be called again after an error.
func (b *body) Read(p []byte) (int, error) {
	if err := b.advance(); err != nil {
		return 0, err
	}
	if b.frames.kind == frameHeaders {
		return 0, b.readTrailers()
	}
	n, err := b.frames.read(p)
	if b.left > 0 {
		b.left -= int64(n)
	}
	return n, err
}

// readTrailers returns io.EOF if the trailers are valid and end the request.
func (b *body) readTrailers() error {
	err := readFields(&b.frames, b.limit, func(name, value string) bool {
		b.trailers = appendLine(b.trailers, name, value)
		return isFieldName(name)
	})
	if err != nil {
		return err
	}
	return cmp.Or[error](b.frames.next(), errUnexpectedFrame)
}
