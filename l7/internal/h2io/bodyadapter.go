package h2io

import (
	"strconv"

	"github.com/weirlb/weir/internal/eventloop"
)

// BodyAdapter delivers the content of DATA frames as an HTTP/1.1 body: as it is where the length is known, else in chunks.
type BodyAdapter struct {
	Chunked  bool
	Overhead int // bytes of chunk framing that are delivered and not consumed
	word     []byte
	backlog  backlog
}

// Backlog returns the memory of the content that waits outside of the virtual connection, in bytes.
func (in *BodyAdapter) Backlog() int { return in.backlog.size() }

// Reset drops the content that has not been delivered, and prepares the adapter for another stream. It must be called
// when the virtual connection is closed.
func (in *BodyAdapter) Reset() {
	for in.backlog.first != nil {
		in.backlog.pop()
	}
	word := in.word[:0]
	if cap(word) > 1<<10 {
		word = nil
	}
	*in = BodyAdapter{word: word}
}

// Content delivers p, and the end of the body if end is set.
func (in *BodyAdapter) Content(s *eventloop.Conn, p []byte, end bool) {
	switch {
	case !in.Chunked:
		in.backlog.deliver(s, p)
	case len(p) > 0:
		in.word = strconv.AppendInt(in.word[:0], int64(len(p)), 16)
		in.word = append(in.word, "\r\n"...)
		in.deliver(s)
		in.backlog.deliver(s, p)
		in.frame(s, "\r\n")
	}
	if !end {
		return
	}
	if in.Chunked {
		in.frame(s, "0\r\n\r\n")
	}
	in.backlog.end(s)
}

// Trailer delivers the trailers, which end the body. Behind a body of known length HTTP/1.1 has no place for them; they may be
// dropped (RFC 9110 section 6.5.1).
func (in *BodyAdapter) Trailer(s *eventloop.Conn, lines []byte) {
	if in.Chunked {
		in.word = append(append(append(in.word[:0], "0\r\n"...), lines...), "\r\n"...)
		in.deliver(s)
	}
	in.backlog.end(s)
}

func (in *BodyAdapter) frame(s *eventloop.Conn, p string) {
	in.word = append(in.word[:0], p...)
	in.deliver(s)
}

func (in *BodyAdapter) deliver(s *eventloop.Conn) {
	in.Overhead += len(in.word)
	in.backlog.deliver(s, in.word)
}

// Consumed returns how many of n bytes that were read are content. Framing is counted first, so that the peer never gets window
// for content that is still buffered.
func (in *BodyAdapter) Consumed(s *eventloop.Conn, n int) int {
	in.backlog.refill(s)
	framing := min(n, in.Overhead)
	in.Overhead -= framing
	return n - framing
}
