package http3

import (
	"bytes"
	"strconv"
	"sync"
	"unsafe"

	"github.com/quic-go/qpack"

	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

// fieldEncoder builds a HEADERS frame.
type fieldEncoder struct {
	qpack *qpack.Encoder
	block bytes.Buffer
	name  []byte
}

var encoders = sync.Pool{New: func() any {
	e := new(fieldEncoder)
	e.qpack = qpack.NewEncoder(&e.block)
	return e
}}

// view returns b as a string without a copy. Without a dynamic table, the QPACK encoder keeps no strings.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

func (e *fieldEncoder) add(name, value []byte) {
	e.name = append(e.name[:0], name...)
	for i, c := range e.name {
		if 'A' <= c && c <= 'Z' {
			e.name[i] = c + 'a' - 'A'
		}
	}
	if name := view(e.name); !isConnectionField(name) && name != "te" {
		_ = e.qpack.WriteField(qpack.HeaderField{Name: name, Value: view(value)}) // to a buffer
	}
}

// finish appends the frame unless it has no fields, and returns e to the pool.
func (e *fieldEncoder) finish(b []byte) []byte {
	if e.block.Len() > 0 {
		b = appendFrame(b, frameHeaders, e.block.Bytes())
	}
	e.block.Reset()
	_ = e.qpack.Close() // only resets it
	encoders.Put(e)
	return b
}

// appendResponse appends the HEADERS frame of a response.
func appendResponse(b []byte, h *head.Head) []byte {
	e := encoders.Get().(*fieldEncoder)
	e.name = strconv.AppendInt(e.name[:0], int64(h.Status()), 10)
	_ = e.qpack.WriteField(qpack.HeaderField{Name: ":status", Value: view(e.name)}) // to a buffer
	for name, value := range h.All() {
		e.add(name, value)
	}
	return e.finish(b)
}

// appendTrailers appends a HEADERS frame for trailers in the form of HTTP/1.1, if there are any.
func appendTrailers(b, lines []byte) []byte {
	e := encoders.Get().(*fieldEncoder)
	for line := range bytes.SplitSeq(lines, []byte("\r\n")) {
		if name, value, ok := bytes.Cut(line, []byte(":")); ok && !http1.DropsTrailer(name) {
			e.add(name, head.Trim(value))
		}
	}
	return e.finish(b)
}
