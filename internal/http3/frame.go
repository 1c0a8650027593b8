package http3

import (
	"io"
	"slices"

	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/quic-go/quicvarint"

	"github.com/weirlb/weir/l7/http1"
)

// Frame types (RFC 9114 section 7.2, RFC 9218 section 7.2).
const (
	frameData            = 0x0
	frameHeaders         = 0x1
	frameCancelPush      = 0x3
	frameSettings        = 0x4
	frameGoAway          = 0x7
	frameContinuation    = 0x9 // the last of HTTP/2's types, which HTTP/3 either defines or forbids
	frameMaxPushID       = 0xd
	frameRequestPriority = 0xf0700
	framePushPriority    = 0xf0701
)

func isKnownFrame(kind uint64) bool {
	return kind <= frameContinuation || kind == frameMaxPushID || kind == frameRequestPriority || kind == framePushPriority
}

// connError is a violation of the protocol that ends the connection.
type connError http3.ErrCode

func (e connError) Error() string { return http3.ErrCode(e).String() }

// streamError is a violation of the protocol that resets one stream.
type streamError http3.ErrCode

func (e streamError) Error() string { return http3.ErrCode(e).String() }

const (
	errBadFrame        = connError(http3.ErrCodeFrameError)
	errUnexpectedFrame = connError(http3.ErrCodeFrameUnexpected)
	errMalformed       = streamError(http3.ErrCodeMessageError)
)

// errTooLarge is a frame or a field section above its limit. For the headers of a request, it becomes status 431.
var errTooLarge = http1.ErrHeadTooLong

func appendFrame(b []byte, kind uint64, payload []byte) []byte {
	return append(quicvarint.Append(quicvarint.Append(b, kind), uint64(len(payload))), payload...)
}

// frameReader splits a stream into frames. A call that fails at the stream's deadline may be repeated.
type frameReader struct {
	source   io.Reader
	buffered []byte // read from source, and not yet consumed
	ended    bool   // source has returned io.EOF
	kind     uint64 // of the current frame
	left     uint64 // bytes of its payload

	keepUnknown bool           // next also stops at frames of unknown types
	onFill      func(size int) // gets the size of the buffer before each read into it; may be nil
}

// fill appends to buffered. The buffer grows with what arrives, not with what a frame announces.
func (r *frameReader) fill() error {
	const least = 128
	b := r.buffered
	if !r.ended {
		b = slices.Grow(b, least)
	}
	if r.onFill != nil {
		r.onFill(cap(b))
	}
	n, err := r.readSource(b[len(b):cap(b)])
	r.buffered = b[:len(b)+n]
	return err
}

// readSource returns either bytes or an error.
func (r *frameReader) readSource(p []byte) (int, error) {
	if r.ended {
		return 0, io.EOF
	}
	n, err := r.source.Read(p)
	r.ended = err == io.EOF
	if n > 0 {
		return n, nil // the next read repeats the error
	}
	return 0, err
}

// next moves to the next frame of a known type. It returns io.EOF if the stream ends between two frames.
func (r *frameReader) next() error {
	for {
		r.consume(min(r.left, uint64(len(r.buffered))))
		if r.left == 0 && r.parseHeader() {
			if isKnownFrame(r.kind) || r.keepUnknown {
				return nil
			}
		} else if err := r.fill(); err != nil {
			return r.truncated(err)
		}
	}
}

func (r *frameReader) parseHeader() (complete bool) {
	kind, length, rest, ok := cutPair(r.buffered)
	if ok {
		r.kind, r.left, r.buffered = kind, length, rest
	}
	return ok
}

// cutPair parses two variable-length integers.
func cutPair(b []byte) (first, second uint64, rest []byte, ok bool) {
	first, n, err := quicvarint.Parse(b)
	if err != nil {
		return 0, 0, nil, false
	}
	second, m, err := quicvarint.Parse(b[n:])
	return first, second, b[n+m:], err == nil
}

func (r *frameReader) consume(n uint64) (payload []byte) {
	payload, r.buffered, r.left = r.buffered[:n], r.buffered[n:], r.left-n
	return payload
}

// truncated replaces an io.EOF in the middle of a frame.
func (r *frameReader) truncated(err error) error {
	if err == io.EOF && (r.left > 0 || len(r.buffered) > 0) {
		return errBadFrame
	}
	return err
}

// payload returns the whole payload of the current frame, or errTooLarge.
func (r *frameReader) payload(limit int) ([]byte, error) {
	if r.left > uint64(limit) {
		return nil, errTooLarge
	}
	for uint64(len(r.buffered)) < r.left {
		if err := r.fill(); err != nil {
			return nil, r.truncated(err)
		}
	}
	return r.consume(r.left), nil
}

// read reads a part of the current frame's payload, of which some must be left.
func (r *frameReader) read(p []byte) (int, error) {
	p = p[:min(uint64(len(p)), r.left)]
	if len(r.buffered) > 0 {
		return copy(p, r.consume(uint64(min(len(p), len(r.buffered))))), nil
	}
	n, err := r.readSource(p)
	r.left -= uint64(n)
	return n, r.truncated(err)
}
