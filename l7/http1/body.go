package http1

import (
	"math"

	"github.com/weirlb/weir/l7/head"
)

// Body finds the end of a message body as it arrives. Call Begin first; the zero value is a complete body.
type Body struct {
	kind    head.FramingKind
	left    int64 // remaining bytes, for Length
	content int64 // bytes of content so far, without chunk framing
	chunked Chunked
	trailer []byte // beginning of an incomplete trailer section; for Pass
}

// Begin starts a body with the given framing. Stream does not exist in HTTP/1 and counts as None.
func (p *Body) Begin(f head.Framing) {
	*p = Body{kind: f.Kind, left: f.Length}
	if f.Kind == head.Stream || (f.Kind == head.Length && f.Length <= 0) {
		p.kind = head.None
	}
}

// BeginResponse is Begin for a response. Forbidden trailer fields are dropped instead of rejected: some servers send
// Content-Length after the chunks, and servers are trusted not to smuggle.
func (p *Body) BeginResponse(f head.Framing) {
	p.Begin(f)
	p.chunked.response = true
}

// LimitTrailers derives the limits of the trailers from the limits of the message's head: see Limits.Trailers. Call it
// after Begin or BeginResponse.
func (p *Body) LimitTrailers(head Limits) { p.chunked.limits = head }

// BeginChecked is Begin for a body that has already passed through another Body, whatever its limits were.
func (p *Body) BeginChecked(f head.Framing) {
	p.Begin(f)
	p.LimitTrailers(Limits{Head: maxHead, Fields: maxFields})
}

// Done reports whether the body is complete. A body that ends with the connection is complete after End.
func (p *Body) Done() bool { return p.kind == head.None }

// Scan returns how many bytes of b belong to the body. If n < len(b) without an error, the body is Done and another
// message follows. An error concerns chunk framing: the byte after the first n is invalid. Later calls return the same
// error.
func (p *Body) Scan(b []byte) (n int, err error) {
	for n < len(b) && !p.Done() {
		m, _, err := p.Next(b[n:])
		n += m
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// Pass is Scan for a body that is forwarded: out replaces the n bytes. It differs from them only where servers may
// disagree or the input has no meaning: whitespace in chunk-size lines, and trailer fields for which DropsTrailer is true,
// are removed. Pass may overwrite the n bytes.
func (p *Body) Pass(b []byte) (out []byte, n int, err error) {
	if p.kind != head.Chunked {
		n, err = p.Scan(b)
		return b[:n], n, err
	}
	kept := 0
	for n < len(b) && !p.Done() && err == nil {
		var m int
		var piece Piece
		m, piece, err = p.Next(b[n:])
		part := b[n : n+m]
		n += m
		switch {
		case piece == Blank:
			continue
		case piece == Trailer && !p.Done():
			p.trailer = append(p.trailer, part...) // Chunked limits the size
			continue
		case piece == Trailer && len(p.trailer) > 0:
			return append(b[:kept:kept], CleanTrailer(append(p.trailer, part...))...), n, nil
		case piece == Trailer:
			part = CleanTrailer(part)
		}
		if kept+m < n {
			copy(b[kept:], part)
		}
		kept += len(part)
	}
	return b[:kept], n, err
}

// Next returns the kind of the next n bytes of b, for callers that want only the content. n is 0 only if b is empty,
// the body is Done, or there is an error; see Chunked.Next.
func (p *Body) Next(b []byte) (n int, piece Piece, err error) {
	switch p.kind {
	case head.Length:
		n = int(min(int64(len(b)), p.left))
		p.Skip(int64(n))
		return n, Data, nil
	case head.UntilClose:
		p.content += int64(len(b))
		return len(b), Data, nil
	case head.Chunked:
		n, piece, err = p.chunked.Next(b)
		if piece == Data {
			p.content += int64(n)
		}
		if p.chunked.Done() {
			p.kind = head.None
		}
		return n, piece, err
	}
	return 0, Data, nil
}

// Left returns how many bytes of content follow without any framing between them; math.MaxInt64 for a body that ends
// with the connection. The caller may forward them without parsing and then call Skip.
func (p *Body) Left() int64 {
	switch {
	case p.kind == head.Length:
		return p.left
	case p.kind == head.UntilClose:
		return math.MaxInt64
	case p.kind == head.Chunked && p.chunked.state == chunkData:
		return p.chunked.left
	}
	return 0
}

// Skip records n bytes, at most Left, that were forwarded without Scan.
func (p *Body) Skip(n int64) {
	p.content += n
	switch p.kind {
	case head.Length:
		if p.left -= n; p.left <= 0 {
			p.kind = head.None
		}
	case head.Chunked:
		p.chunked.advance(n)
	}
}

// Content returns the bytes of content so far, without chunk sizes and trailers. It keeps its value after the end of
// the body.
func (p *Body) Content() int64 { return p.content }

// End must be called when the connection has ended. The error is ErrTruncated if the body is incomplete.
func (p *Body) End() error {
	if p.kind == head.UntilClose {
		p.kind = head.None
	}
	if !p.Done() {
		return ErrTruncated
	}
	return nil
}
