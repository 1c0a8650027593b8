package translator

// FindOption returns the data of the last TCP option with a kind and a size, or nil. A negative size matches any size.
// It stops at the first malformed option.
func FindOption(options []byte, kind byte, size int) (data []byte) {
	for b := options; len(b) >= 2 && b[0] != OptionEnd; {
		n := 1
		if b[0] != OptionNOP {
			if n = int(b[1]); n < 2 || n > len(b) {
				break
			}
			if b[0] == kind && (size < 0 || size == n-2) {
				data = b[2:n]
			}
		}
		b = b[n:]
	}
	return data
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
