package head

// Version is a version of HTTP.
type Version uint8

// The supported versions. The zero Version is invalid.
const (
	HTTP10 Version = iota + 1
	HTTP11
	HTTP2
	HTTP3
)

// String returns the version as it is written in logs.
func (v Version) String() string {
	switch v {
	case HTTP10:
		return "HTTP/1.0"
	case HTTP11:
		return "HTTP/1.1"
	case HTTP2:
		return "HTTP/2.0"
	case HTTP3:
		return "HTTP/3.0"
	}
	return ""
}

// Span is a range of the received bytes, or of the edits if arena is set in its offsets.
type Span struct{ Start, End uint32 }

// arena is the bit that marks offsets into the edits. The received bytes are shorter than arena.
const arena = 1 << 31

// Limits of a Head.
const (
	maxRaw    = 16 << 20  // bytes of a received head; codecs have a much lower limit
	maxEdits  = 256 << 10 // bytes of edits
	maxFields = 4096      // fields, deleted ones included
	keepBytes = 8 << 10   // larger buffers are not kept for the next head
	keepCount = 128       // longer field lists are not kept either
)

// Head is the head of one request or one response. Its zero value is empty and
// ready for a codec. A Head belongs to one goroutine and must not be copied.
//
// Returned slices refer to the received bytes or the edits. They are valid until the next edit, Detach or Reset, and
// only as long as the received bytes stay in place (see Detach).
type Head struct {
	// KeepAlive is set by the codec if the sender keeps the connection open after this message.
	KeepAlive bool
	// ExpectContinue is set by the codec if the client waits for 100 (Continue) before it sends the body.
	ExpectContinue bool
	// Backslashes is set by the codec, before the target is read, if the path may contain backslashes.
	Backslashes bool

	raw      []byte  // received bytes through the empty line; owned by the caller unless detached
	own      []byte  // buffer of Detach
	edits    []byte  // text of all edits
	fields   []field // in order
	first    [numKnown]uint16
	present  set // known fields that are present
	repeated set // known fields that occur more than once

	line           Span // start line with its CRLF; empty after an edit of it
	version        Version
	framing        Framing
	hop            Hop
	acceptTrailers bool // send TE: trailers
	upgrade        Span // value of Upgrade

	method Span
	// the received method, set when SetMethod replaces it
	originalMethod Span
	uri            target // request target, edits included
	original       Span   // received target
	scheme         Span   // from an absolute target or :scheme
	host           Span   // host and port, from the target or from Host
	hostFromTarget bool   // host is from the target, not from Host
	hostless       bool   // the target is a URL without a host

	status int
	reason Span
}

// field is one field line. Edited lines end with CRLF too, so that adjacent lines can be written in one go.
type field struct {
	line    Span // from the name through the CRLF
	name    uint32
	value   Span
	known   Known
	deleted bool

	nominated bool // deleted because Connection names it
}

// Reset empties h for the next message. It keeps its buffers unless they are large.
func (h *Head) Reset() {
	own, edits, fields := h.own[:0], h.edits[:0], h.fields[:0]
	if cap(own) > keepBytes {
		own = nil
	}
	if cap(edits) > keepBytes {
		edits = nil
	}
	if cap(fields) > keepCount {
		fields = nil
	}
	*h = Head{own: own, edits: edits, fields: fields}
}

// Detach copies the received bytes, so that their buffer can be reused. It is for heads that outlive the buffer, such
// as while a request waits for a backend or may be retried.
func (h *Head) Detach() {
	h.own = append(h.own[:0], h.raw...)
	h.raw = h.own
}

// Size returns the size of the received head in bytes.
func (h *Head) Size() int { return len(h.raw) }

// Version returns the HTTP version of the sender.
func (h *Head) Version() Version { return h.version }

func (h *Head) bytes(s Span) []byte {
	if s.Start&arena != 0 {
		return h.edits[s.Start&^arena : s.End&^arena : s.End&^arena]
	}
	return h.raw[s.Start:s.End:s.End]
}

// edit appends s to the edits.
func edit[T ~string | ~[]byte](h *Head, s T) Span {
	start := uint32(len(h.edits)) | arena
	h.edits = append(h.edits, s...)
	return Span{start, uint32(len(h.edits)) | arena}
}

// The methods below are for codecs.

// Attach sets the received bytes to which spans refer; b begins with the first byte of the head. A codec that reads a
// head in parts calls it again whenever the bytes were moved or extended, and finally with exactly the head.
func (h *Head) Attach(b []byte) { h.raw = b }

// Append adds a received field, which the codec has validated. line reaches from the name through the CRLF.
func (h *Head) Append(line Span, nameEnd uint32, value Span) Known {
	k := Lookup(h.raw[line.Start:nameEnd])
	h.push(field{line: line, name: nameEnd, value: value, known: k})
	return k
}

func (h *Head) push(f field) {
	h.fields = append(h.fields, f)
	if k := f.known; k != Other {
		if h.present.has(k) {
			h.repeated |= 1 << k
			return
		}
		h.present |= 1 << k
		h.first[k] = uint16(len(h.fields) - 1)
	}
}

// DeleteReceived deletes all fields k, protected ones included.
func (h *Head) DeleteReceived(k Known) {
	if !h.present.has(k) {
		return
	}
	for i := range h.fields {
		if h.fields[i].known == k {
			h.fields[i].deleted = true
		}
	}
	h.present &^= 1 << k
	h.repeated &^= 1 << k
}

// Framed records the framing that the received fields declare, without changing them.
func (h *Head) Framed(f Framing) { h.framing = f }

// Switch sets the protocols of Upgrade: those that the sender offers, or the one it switches to.
func (h *Head) Switch(value []byte) { h.upgrade = edit(h, value) }
