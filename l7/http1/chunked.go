package http1

import "github.com/weirlb/weir/l7/head"

// Limits of the parts of a chunked body that are not content.
const (
	MaxChunkLine     = 256     // bytes of a chunk-size line, without CRLF
	MaxChunkExcess   = 8 << 10 // bytes of these lines in excess of 16 per chunk plus twice the chunk's data
	MaxTrailer       = 8 << 10 // bytes of a request's trailer section, unless Limits.Trailers allows more
	MaxTrailerFields = 64      // trailer fields of a request, likewise
	maxChunkDigits   = 16      // digits of a chunk size

	// The trailers of a response may be larger, because gRPC servers put error details and stack traces there.
	MaxResponseTrailer       = 60 << 10
	MaxResponseTrailerFields = 1000
)

// Trailers returns the limits of a trailer section in a request or response whose head has the limits l. Trailers may
// have a quarter of the head's size and as many fields, and at least what the constants allow.
func (l Limits) Trailers(response bool) (bytes, fields int) {
	if response {
		return max(l.Head/4, MaxResponseTrailer), max(l.Fields, MaxResponseTrailerFields)
	}
	return max(l.Head/4, MaxTrailer), max(l.Fields, MaxTrailerFields)
}

// Piece is the kind of a range of body bytes.
type Piece uint8

const (
	Data    Piece = iota // content
	Framing              // chunk sizes, extensions and line ends
	Trailer              // trailer section, final empty line included
	Blank                // whitespace after a chunk size, or around the parts of an extension
)

type chunkState uint8

const (
	chunkSize      chunkState = iota // before the first digit of a size
	chunkDigits                      // after a digit
	chunkBlank                       // after a space after the digits
	chunkExtension                   // after a semicolon
	chunkExtName
	chunkExtNameEnd // after whitespace that follows a name
	chunkExtEqual   // after an equals sign
	chunkExtToken
	chunkExtQuoted
	chunkExtEscape
	chunkExtValueEnd // after a closing quote, or after whitespace that follows a value
	chunkLF          // after the CR of a size line
	chunkData
	chunkDataCR // after the data
	chunkDataLF
	trailerLine // at the start of a trailer line
	trailerName
	trailerValue
	trailerLF
	trailerEnd // after the CR of the final empty line
	chunkedDone
	chunkedFailed
)

// Chunked parses a body in chunked coding (RFC 9112 section 7.1) as it arrives. The zero value is at the start of a
// body.
//
// It accepts sizes without sign or leading space, CRLF line ends, and trailer fields as strict as header fields. In
// a request it rejects trailer fields that frame or route the message or identify the client. It accepts whitespace
// around the parts of an extension, and at the end of the line, which some servers pad to a fixed length. Body.Pass
// removes this whitespace.
type Chunked struct {
	state    chunkState
	response bool  // accept all trailer field names
	digits   uint8 // digits of the size so far
	name     [maxName]byte
	named    uint8 // length of the name in name; maxName+1 if it is longer
	line     uint16
	fields   uint16
	bytes    uint32 // bytes of the trailer section so far
	limits   Limits // of the message's head
	left     int64  // bytes left of this chunk's data
	excess   int64
	err      error
}

// Reset returns to the start of a body.
func (c *Chunked) Reset() { *c = Chunked{} }

// Done reports whether the body, with its trailer section, is complete.
func (c *Chunked) Done() bool { return c.state == chunkedDone }

// Next returns the kind of the next n bytes of b. n is 0 only if b is empty, the body is Done, or there is an error:
// then the byte after the first n is invalid, and later calls return the same error. The result does not depend on how
// the input is split.
func (c *Chunked) Next(b []byte) (n int, piece Piece, err error) {
	switch {
	case c.state == chunkedFailed:
		return 0, Framing, c.err
	case c.state == chunkData:
		n = int(min(int64(len(b)), c.left))
		c.advance(int64(n))
		return n, Data, nil
	case c.state >= trailerLine:
		piece = Trailer
	default:
		piece = Framing
	}
	for n < len(b) && c.state != chunkData && c.state != chunkedDone {
		if piece == Framing && c.state == trailerLine {
			break
		}
		if (piece == Blank) != c.isBlank(b[n]) {
			if n > 0 {
				break
			}
			piece = Blank
		}
		if err := c.step(b[n]); err != nil {
			c.state, c.err = chunkedFailed, err
			return n, piece, err
		}
		n++
	}
	return n, piece, nil
}

// isBlank reports whether b is a space or tab in a size line, after the size and outside of quotes.
func (c *Chunked) isBlank(b byte) bool {
	return (b == ' ' || b == '\t') && c.state > chunkSize && c.state < chunkLF &&
		c.state != chunkExtQuoted && c.state != chunkExtEscape
}

// advance records n bytes of data.
func (c *Chunked) advance(n int64) {
	if c.left -= n; c.left == 0 {
		c.state = chunkDataCR
	}
}

// step processes one byte that is not data.
func (c *Chunked) step(b byte) error {
	switch {
	case c.state >= trailerLine:
		return c.stepTrailer(b)
	case c.state == chunkDataCR:
		return c.expect(b, '\r', chunkDataLF, ErrChunkEnd)
	case c.state == chunkDataLF:
		return c.expect(b, '\n', chunkSize, ErrChunkEnd)
	case c.state == chunkLF:
		if b != '\n' {
			return ErrChunkLine
		}
		return c.beginChunk()
	}
	if b != '\r' {
		if c.line++; c.line > MaxChunkLine {
			return ErrChunkLength
		}
	}
	if c.state <= chunkBlank {
		return c.stepSize(b)
	}
	return c.stepExtension(b)
}

func (c *Chunked) expect(b, want byte, next chunkState, err error) error {
	if b != want {
		return err
	}
	c.state = next
	return nil
}

// stepSize processes a byte of a size, or the one that ends it.
func (c *Chunked) stepSize(b byte) error {
	switch {
	case c.isBlank(b):
		c.state = chunkBlank
	case c.state == chunkBlank && b != '\r' && b != ';':
		return ErrChunkSize
	case '0' <= b && b <= '9':
		return c.digit(b - '0')
	case 'a' <= b && b <= 'f':
		return c.digit(b - 'a' + 10)
	case 'A' <= b && b <= 'F':
		return c.digit(b - 'A' + 10)
	case c.state == chunkSize:
		return ErrChunkSize
	case b == ';':
		c.state = chunkExtension
	case b == '\r':
		c.state = chunkLF
	default:
		return ErrChunkSize
	}
	return nil
}

func (c *Chunked) digit(d byte) error {
	if c.digits++; c.digits > maxChunkDigits || c.left>>59 != 0 {
		return ErrChunkSize
	}
	c.left = c.left<<4 | int64(d)
	c.state = chunkDigits
	return nil
}

// stepExtension processes a byte of *( ";" name [ "=" ( token / quoted-string ) ] ), or the one that ends it.
func (c *Chunked) stepExtension(b byte) error {
	if c.isBlank(b) {
		switch c.state {
		case chunkExtName:
			c.state = chunkExtNameEnd
		case chunkExtToken:
			c.state = chunkExtValueEnd
		}
		return nil
	}
	token := head.IsTokenByte(b)
	switch c.state {
	case chunkExtension:
		if token {
			c.state = chunkExtName
			return nil
		}
	case chunkExtName, chunkExtNameEnd:
		switch {
		case token && c.state == chunkExtName:
			return nil
		case b == '=':
			c.state = chunkExtEqual
			return nil
		}
		return c.endExtension(b)
	case chunkExtEqual:
		switch {
		case token:
			c.state = chunkExtToken
			return nil
		case b == '"':
			c.state = chunkExtQuoted
			return nil
		}
	case chunkExtToken:
		if token {
			return nil
		}
		return c.endExtension(b)
	case chunkExtQuoted:
		switch {
		case b == '"':
			c.state = chunkExtValueEnd
			return nil
		case b == '\\':
			c.state = chunkExtEscape
			return nil
		case isText(b):
			return nil
		}
	case chunkExtEscape:
		if isText(b) {
			c.state = chunkExtQuoted
			return nil
		}
	case chunkExtValueEnd:
		return c.endExtension(b)
	}
	return ErrChunkLine
}

func (c *Chunked) endExtension(b byte) error {
	switch b {
	case ';':
		c.state = chunkExtension
		return nil
	case '\r':
		c.state = chunkLF
		return nil
	}
	return ErrChunkLine
}

func isText(b byte) bool { return (b >= ' ' && b != 0x7f) || b == '\t' }

// beginChunk is called at the end of a size line. Small chunks are allowed, but not large amounts of extensions with
// little data.
func (c *Chunked) beginChunk() error {
	c.excess = max(0, c.excess+int64(c.line)+2*int64(len("\r\n"))-16-2*min(c.left, 1<<40))
	if c.excess > MaxChunkExcess {
		return ErrChunkExcess
	}
	c.line, c.digits = 0, 0
	c.state = chunkData
	if c.left == 0 {
		c.state = trailerLine
	}
	return nil
}

// stepTrailer processes a byte of the trailer section.
func (c *Chunked) stepTrailer(b byte) error {
	maxBytes, maxFields := c.limits.Trailers(c.response)
	if c.bytes++; int(c.bytes) > maxBytes {
		return ErrTrailerBytes
	}
	switch c.state {
	case trailerLine:
		switch {
		case b == '\r':
			c.state = trailerEnd
			return nil
		case head.IsTokenByte(b):
			if c.fields++; int(c.fields) > maxFields {
				return ErrTrailerBytes
			}
			c.named = 0
			c.state = trailerName
			c.keepName(b)
			return nil
		}
	case trailerName:
		switch {
		case b == ':':
			c.state = trailerValue
			return c.checkName()
		case head.IsTokenByte(b):
			c.keepName(b)
			return nil
		}
	case trailerValue:
		switch {
		case b == '\r':
			c.state = trailerLF
			return nil
		case isText(b):
			return nil
		}
	case trailerLF:
		return c.expect(b, '\n', trailerLine, ErrTrailer)
	case trailerEnd:
		return c.expect(b, '\n', chunkedDone, ErrTrailer)
	}
	return ErrTrailer
}

// keepName stores the name of a trailer field, with symbols replaced by -, up to maxName bytes.
func (c *Chunked) keepName(b byte) {
	if head.IsSymbol(b) {
		b = '-'
	}
	if int(c.named) < maxName {
		c.name[c.named] = b
	}
	c.named = min(c.named+1, maxName+1)
}

func (c *Chunked) checkName() error {
	if !c.response && refusesTrailer(c.name[:min(c.named, maxName)]) {
		return ErrTrailerName
	}
	return nil
}
