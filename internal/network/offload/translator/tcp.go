package translator

import "iter"

// Options yields the kind and the data of TCP options, up to the first malformed one.
func Options(options []byte) iter.Seq2[byte, []byte] {
	return func(yield func(byte, []byte) bool) {
		for b := options; len(b) >= 2 && b[0] != OptionEnd; {
			size := 1
			if b[0] != OptionNOP {
				if size = int(b[1]); size < 2 || size > len(b) || !yield(b[0], b[2:size]) {
					return
				}
			}
			b = b[size:]
		}
	}
}

// Checksum returns the Internet checksum (RFC 1071).
func Checksum(b []byte) uint16 {
	var sum uint64
	for i, v := range b {
		sum += uint64(v) << (8 * (1 - i%2))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}
