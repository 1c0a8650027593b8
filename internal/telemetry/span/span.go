package span

import (
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/weirlb/weir/internal/telemetry/trace"
)

// Kind says whether a span describes a received or a sent request.
type Kind uint8

// The kinds, with their numbers in OTLP.
const (
	Server Kind = 2 // a request from a client
	Client Kind = 3 // a request to a backend or another server
)

// Span is a span without its attributes.
type Span struct {
	trace.Context              // trace id and id of the span
	Parent        trace.SpanID // zero for a root span
	Remote        bool         // the parent belongs to another program
	State         string       // tracestate; up to 512 bytes are written
	Kind          Kind
	Name          string // must have low cardinality, and contain no text from clients
	Start, End    time.Time
	Failed        bool
}

// Limits in bytes for text from clients.
const (
	maxText  = 2048 // value of an attribute; the access log has the same limit for a target
	maxState = 512
	maxName  = 255
)

// Field numbers, by message.
const (
	spanTrace, spanID, spanState, spanParent, spanName, spanKind = 1, 2, 3, 4, 5, 6
	spanStart, spanEnd, spanAttributes, spanStatus, spanFlags    = 7, 8, 9, 15, 16
	statusCode                                                   = 3
	pairKey, pairValue                                           = 1, 2 // KeyValue
	anyString, anyInt, anyArray                                  = 1, 3, 5
	arrayValues                                                  = 1
)

const (
	codeError   = 2      // Status.code for an error
	hasIsRemote = 1 << 8 // span flag: isRemote is valid
	isRemote    = 1 << 9 // span flag: the parent belongs to another program
	scopeSpans  = 2      // ScopeSpans.spans
)

func appendSpan(dst []byte, s *Span, attributes []byte) []byte {
	dst = appendBytes(dst, spanTrace, s.Trace[:])
	dst = appendBytes(dst, spanID, s.Span[:])
	if s.State != "" {
		dst = appendText(dst, spanState, s.State, maxState)
	}
	flags := uint32(s.Flags) | hasIsRemote
	if s.Parent != (trace.SpanID{}) {
		dst = appendBytes(dst, spanParent, s.Parent[:])
		if s.Remote {
			flags |= isRemote
		}
	}
	dst = appendText(dst, spanName, s.Name, maxName)
	dst = protowire.AppendVarint(protowire.AppendTag(dst, spanKind, protowire.VarintType), uint64(s.Kind))
	dst = protowire.AppendFixed64(protowire.AppendTag(dst, spanStart, protowire.Fixed64Type), nanoseconds(s.Start))
	dst = protowire.AppendFixed64(protowire.AppendTag(dst, spanEnd, protowire.Fixed64Type), nanoseconds(s.End))
	dst = append(dst, attributes...)
	if s.Failed {
		dst = appendSize(dst, spanStatus, protowire.SizeTag(statusCode)+protowire.SizeVarint(codeError))
		dst = protowire.AppendVarint(protowire.AppendTag(dst, statusCode, protowire.VarintType), codeError)
	}
	return protowire.AppendFixed32(protowire.AppendTag(dst, spanFlags, protowire.Fixed32Type), flags)
}

func nanoseconds(t time.Time) uint64 { return uint64(max(t.UnixNano(), 0)) }

// appendSize appends the header of a field of size bytes.
func appendSize(dst []byte, field protowire.Number, size int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(dst, field, protowire.BytesType), uint64(size))
}

func appendBytes(dst []byte, field protowire.Number, b []byte) []byte {
	return append(appendSize(dst, field, len(b)), b...)
}

// appendText appends a string field with at most limit bytes of s. Bytes that are not UTF-8 become U+FFFD.
func appendText(dst []byte, field protowire.Number, s string, limit int) []byte {
	s = s[:min(len(s), limit)]
	if utf8.ValidString(s) {
		return append(appendSize(dst, field, len(s)), s...)
	}
	size := 0
	for _, r := range s {
		size += utf8.RuneLen(r)
	}
	dst = appendSize(dst, field, size)
	for _, r := range s {
		dst = utf8.AppendRune(dst, r)
	}
	return dst
}

func appendPair(dst []byte, key string, value []byte) []byte {
	size := sizeOf(pairKey, len(key)) + sizeOf(pairValue, len(value))
	dst = appendSize(dst, spanAttributes, size)
	dst = append(appendSize(dst, pairKey, len(key)), key...)
	return appendBytes(dst, pairValue, value)
}

// sizeOf returns the length of a field with size bytes of content.
func sizeOf(field protowire.Number, size int) int {
	return protowire.SizeTag(field) + protowire.SizeBytes(size)
}
