package trace

import (
	"encoding/binary"
	"encoding/hex"
	"math"
	"math/rand/v2"
)

// ID is a trace ID. Zero means none.
type ID [16]byte

// SpanID identifies a span. Zero means none.
type SpanID [8]byte

// Flags are the trace flags of a traceparent.
type Flags byte

// The known flags. Others are reserved and not passed on.
const (
	Sampled Flags = 1 << iota // the sender may have recorded its span
	Random                    // the last seven bytes of the trace id are random
)

// Context is the trace context of a request.
type Context struct {
	Trace ID
	Span  SpanID // the sender's span
	Flags Flags
}

const (
	parentSize  = len("00-0123456789abcdef0123456789abcdef-0123456789abcdef-01")
	traceOffset = len("00-")
	spanOffset  = traceOffset + 2*len(ID{}) + 1
	flagsOffset = spanOffset + 2*len(SpanID{}) + 1
)

// ParseParent reads a traceparent. A later version may be longer: only the part known here is read, as section 3.2.4
// requires. Version ff, upper-case digits and all-zero ids are invalid.
func ParseParent(b []byte) (c Context, ok bool) {
	if len(b) < parentSize || b[traceOffset-1] != '-' || b[spanOffset-1] != '-' || b[flagsOffset-1] != '-' {
		return Context{}, false
	}
	var version, flags [1]byte
	ok = unhex(version[:], b) && unhex(c.Trace[:], b[traceOffset:]) && unhex(c.Span[:], b[spanOffset:]) &&
		unhex(flags[:], b[flagsOffset:])
	switch {
	case !ok, version[0] == 0xff, c.Trace == ID{}, c.Span == SpanID{}:
		return Context{}, false
	case len(b) > parentSize && (version[0] == 0 || b[parentSize] != '-'):
		return Context{}, false
	}
	c.Flags = Flags(flags[0]) & (Sampled | Random)
	if version[0] != 0 {
		c.Flags &= Sampled // later versions may define the others differently
	}
	return c, true
}

// unhex decodes hexadecimal digits into dst. The caller must pass enough digits.
func unhex(dst, digits []byte) bool {
	for i := range dst {
		high, low := nibble(digits[2*i]), nibble(digits[2*i+1])
		if high > 15 || low > 15 {
			return false
		}
		dst[i] = high<<4 | low
	}
	return true
}

// nibble returns the value of a lower-case hexadecimal digit, or 255.
func nibble(c byte) byte {
	switch {
	case '0' <= c && c <= '9':
		return c - '0'
	case 'a' <= c && c <= 'f':
		return c - 'a' + 10
	}
	return 255
}

// AppendParent appends the traceparent of version 00 for a request sent by c.Span.
func (c *Context) AppendParent(dst []byte) []byte {
	dst = hex.AppendEncode(append(dst, "00-"...), c.Trace[:])
	dst = hex.AppendEncode(append(dst, '-'), c.Span[:])
	return append(dst, '-', '0', '0'+byte(c.Flags&(Sampled|Random)))
}

// IDGenerator makes trace and span ids. It must be used by one goroutine only.
type IDGenerator struct{ random *rand.ChaCha8 }

// NewIDGenerator returns a generator. The seed must come from crypto/rand, so that no two generators make the same ids.
func NewIDGenerator(seed [32]byte) IDGenerator { return IDGenerator{rand.NewChaCha8(seed)} }

// Trace returns a new trace id.
func (n IDGenerator) Trace() (id ID) {
	for id == (ID{}) {
		_, _ = n.random.Read(id[:]) // never fails
	}
	return id
}

// Span returns a new span id.
func (n IDGenerator) Span() (id SpanID) {
	for id == (SpanID{}) {
		_, _ = n.random.Read(id[:]) // never fails
	}
	return id
}

// Sampler decides which new traces are recorded. The zero Sampler records none.
type Sampler struct{ bound uint64 } // compared with the last 63 bits of the trace id

// NewSampler returns a sampler for a fraction of the traces, from 0 to 1.
func NewSampler(rate float64) Sampler {
	return Sampler{uint64(min(max(rate, 0), 1) * (1 << 63))}
}

// Samples reports whether a trace is recorded. It depends only on the trace id, so that all programs with the same rate
// record the same traces. OpenTelemetry's samplers use the same bits.
func (s Sampler) Samples(id ID) bool {
	return binary.BigEndian.Uint64(id[len(id)-8:])&math.MaxInt64 < s.bound
}
