package middleware

import (
	"io"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/l7/exchange"
)

const (
	maxEncoding     = 64 // concurrent compressed responses per loop
	maxIdleEncoders = 8  // idle encoders of each coding kept per loop
)

// encoderMemory estimates the bytes that an encoder of each coding occupies.
var encoderMemory = map[string]int{"gzip": 1 << 20, "br": 2 << 20, "zstd": 9 << 18}

// encoder is the common interface of the compression libraries.
type encoder interface {
	io.WriteCloser
	Flush() error
	Reset(io.Writer)
}

// Fast levels: compression runs on the event loop, so a slow level would delay its other connections.
const (
	gzipLevel     = 4
	brotliQuality = 3
	brotliWindow  = 18      // log2 of the window size
	zstdWindow    = 1 << 18 // the most that a client must support (RFC 9659)
)

func newEncoder(coding string) encoder {
	switch coding {
	case "gzip":
		w, _ := gzip.NewWriterLevel(nil, gzipLevel) // cannot fail: the level is valid
		return w
	case "br":
		return brotli.NewWriterOptions(nil, brotli.WriterOptions{Quality: brotliQuality, LGWin: brotliWindow})
	}
	// Concurrency 1: compress on the calling goroutine.
	w, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(zstdWindow), zstd.WithLowerEncoderMem(true)) // cannot fail: the options are valid
	return w
}

// Encoders are the compressors of a server, one set per event loop, shared by all compress middlewares.
type Encoders []encoders

// NewEncoders returns the encoders for a server with that many event loops.
func NewEncoders(loops int) Encoders { return make(Encoders, loops) }

// encoders are the compressors of one loop. Only that loop uses them.
type encoders struct {
	budget *memory.Budget // set before the first call of get
	busy   int
	idle   map[string][]*coder
}

// coder compresses one body at a time and is reused. The library writes its output to dst through Write.
type coder struct {
	dst    []byte
	w      encoder
	coding string
}

// Write appends the library's output to dst. It never fails.
func (c *coder) Write(b []byte) (int, error) {
	c.dst = append(c.dst, b...)
	return len(b), nil
}

// get returns an idle or a new coder, nil if maxEncoding coders are in use.
func (e *encoders) get(coding string) *coder {
	if e.busy == maxEncoding {
		return nil
	}
	e.busy++
	if idle := e.idle[coding]; len(idle) > 0 {
		c := idle[len(idle)-1]
		e.idle[coding] = idle[:len(idle)-1]
		c.w.Reset(c)
		return c
	}
	c := &coder{w: newEncoder(coding), coding: coding}
	c.w.Reset(c)
	return c
}

// put returns a coder to the idle list.
func (e *encoders) put(c *coder) {
	e.busy--
	c.dst = nil
	if e.freeIfShort() {
		return
	}
	if e.idle == nil {
		e.idle = make(map[string][]*coder)
	}
	if idle := e.idle[c.coding]; len(idle) < maxIdleEncoders {
		e.idle[c.coding] = append(idle, c)
	}
}

// freeIfShort frees the idle coders if memory is short, and reports whether it is. Idle coders are not charged, so
// keeping the coder of a dropped response would only appear to free its memory.
func (e *encoders) freeIfShort() bool {
	short := e.budget.Level() >= memory.Shrink
	if short {
		clear(e.idle)
	}
	return short
}

// filter returns a Filter that compresses a response body with c and returns c to the idle list at its end. Errors of
// the encoder are ignored because coder.Write never fails.
func (e *encoders) filter(c *coder) exchange.Filter {
	return func(dst, content []byte, step exchange.Step) []byte {
		c.dst = dst
		if len(content) > 0 {
			_, _ = c.w.Write(content)
		}
		switch step {
		case exchange.Pause:
			_ = c.w.Flush()
		case exchange.End:
			_ = c.w.Close()
		}
		dst = c.dst
		if step >= exchange.End {
			e.put(c)
		}
		return dst
	}
}

// InUse returns the number of responses being compressed on a loop. Call it on that loop only.
func (e Encoders) InUse(loop int) int { return e[loop].busy }
