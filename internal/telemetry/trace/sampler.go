package trace

import (
	"encoding/binary"
	"math"
)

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
