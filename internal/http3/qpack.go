package http3

import (
	"encoding/binary"
	"io"
)

// weir announces no dynamic table and uses none. This file has what RFC 9204 still requires in that case.

// Errors of the QPACK streams (RFC 9204 section 6).
const (
	errEncoderStream = connError(0x201)
	errDecoderStream = connError(0x202)
)

// withoutBase sets the Base of a field section to zero, which is the only value that the library accepts. A section
// without references to the dynamic table may have any Base that is not negative (RFC 9204 section 4.5.1.2).
func withoutBase(block []byte) []byte {
	const sign, continued = 0x80, 0x7f
	if len(block) < 2 || block[0] != 0 || block[1]&sign != 0 {
		return block
	}
	if block[1] == continued {
		_, n := binary.Uvarint(block[2:])
		if n <= 0 {
			return block
		}
		block = block[n:]
	}
	block[0], block[1] = 0, 0
	return block
}

// readInstructions reads the client's encoder or decoder stream until it ends or breaks the protocol. An encoder may
// only set the table's capacity to zero, and a decoder may only cancel streams.
func readInstructions(r io.ByteReader, kind uint64) error {
	const zeroCapacity, cancellation, longCancellation = 0x20, 0x40, 0x7f
	for continued := false; ; {
		switch b, err := r.ReadByte(); {
		case err != nil:
			return err
		case kind == streamEncoder:
			if b != zeroCapacity {
				return errEncoderStream
			}
		case continued:
			continued = b&0x80 != 0
		case b&0xc0 == cancellation:
			continued = b == longCancellation
		default:
			return errDecoderStream
		}
	}
}
