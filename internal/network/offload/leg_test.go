package offload

import (
	"encoding/binary"
	"testing"
)

// FuzzParseSYN checks that any header can be parsed, and that bytes beyond its length have no effect.
func FuzzParseSYN(f *testing.F) {
	f.Add([]byte{12: 0x90, 20: 2, 4, 5, 180, 1, 1, 8, 10, 1, 2, 3, 4})
	f.Add([]byte{12: 0x50, 20: 2, 4, 5, 180})
	f.Add([]byte{12: 0xf0, 20: 8, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		var header [64]byte
		copy(header[:], b)
		got := parseSYN(&header)
		clear(header[max(tcpLen, header[12]>>4*4):])
		if want := parseSYN(&header); got != want || got.seq != binary.BigEndian.Uint32(header[4:]) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}
