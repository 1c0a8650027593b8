package middleware

import (
	"fmt"
	"testing"

	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/l7/exchange"
)

func TestIdleEncodersAreFreedWhenMemoryIsShort(t *testing.T) {
	e := encoders{budget: new(memory.Budget)}
	first, second := e.get("gzip"), e.get("zstd")
	e.put(first)
	if len(e.idle["gzip"]) != 1 {
		t.Fatal("an encoder is not kept although there is enough memory")
	}
	e.budget.Adjust(100, int64(memory.Shrink.Threshold()))
	e.put(second)
	if len(e.idle) > 0 || e.busy != 0 {
		t.Errorf("encoders of %d codings are kept, and %d are in use", len(e.idle), e.busy)
	}
}

// BenchmarkEncoders measures the work of one loop iteration for one response: 32 KiB of body.
func BenchmarkEncoders(b *testing.B) {
	const piece, read = 32 << 10, 16 << 10 // bytes per iteration, and per read
	all := make([]byte, 64*piece)
	for i, word := 0, 0; i < len(all); word++ { // compressible text that does not repeat exactly
		i += copy(all[i:], fmt.Sprintf("%x %s ", word*word*2654435761%1000003, "0123456789abcdef"[:word%7]))
	}
	for _, coding := range exchange.Codings {
		b.Run(coding, func(b *testing.B) {
			var e encoders
			f, out, total := e.filter(e.get(coding)), []byte(nil), 0
			b.SetBytes(piece)
			for i := 0; b.Loop(); i++ {
				text := all[i%64*piece:][:piece]
				out = f(out[:0], text[:read], exchange.More)
				total += len(out)
				out = f(out[:0], text[read:], exchange.Pause)
				total += len(out)
			}
			b.ReportMetric(float64(total)/float64(b.N)/piece, "ratio")
		})
	}
}
