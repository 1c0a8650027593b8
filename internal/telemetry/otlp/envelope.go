//go:build !notracing

package otlp

import (
	"iter"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/weirlb/weir/internal/telemetry/span"
)

// Field numbers, by message.
const (
	requestSpans                    = 1 // ExportTraceServiceRequest.resource_spans
	resourceField, scopeSpansField  = 1, 2
	resourceAttributes              = 1
	scopeField                      = 1
	scopeName, scopeVersion         = 1, 2
	pairKey, pairValue, valueString = 1, 2, 1
	responsePartial                 = 1 // ExportTraceServiceResponse.partial_success
	partialRejected                 = 1
)

// envelope is the part of a request around the spans. It is the same in all requests.
type envelope struct {
	resource []byte // a field of ResourceSpans
	scope    []byte // a field of ScopeSpans
}

func newEnvelope(o Options) (f envelope) {
	var attributes []byte
	for _, key := range slices.Sorted(maps.Keys(o.Resource)) {
		value := appendField(nil, valueString, []byte(o.Resource[key]))
		pair := appendField(appendField(nil, pairKey, []byte(key)), pairValue, value)
		attributes = appendField(attributes, resourceAttributes, pair)
	}
	f.resource = appendField(nil, resourceField, attributes)
	scope := appendField(nil, scopeName, []byte("github.com/weirlb/weir"))
	f.scope = appendField(nil, scopeField, appendField(scope, scopeVersion, []byte(o.Version)))
	return f
}

func appendField(dst []byte, field protowire.Number, b []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(dst, field, protowire.BytesType), b)
}

func (f *envelope) encode(chunks []span.Chunk) []byte {
	size := len(f.scope)
	for _, c := range chunks {
		size += len(c.Spans)
	}
	all := len(f.resource) + protowire.SizeTag(scopeSpansField) + protowire.SizeBytes(size)
	body := make([]byte, 0, all+16)
	body = protowire.AppendVarint(protowire.AppendTag(body, requestSpans, protowire.BytesType), uint64(all))
	body = append(body, f.resource...)
	body = protowire.AppendVarint(protowire.AppendTag(body, scopeSpansField, protowire.BytesType), uint64(size))
	body = append(body, f.scope...)
	for _, c := range chunks {
		body = append(body, c.Spans...)
	}
	return body
}

// rejectedSpans returns the number of rejected spans in a collector's response, or zero if it is malformed.
func rejectedSpans(response []byte) int {
	partial := field(response, responsePartial, protowire.BytesType)
	message, _ := protowire.ConsumeBytes(partial)
	n, size := protowire.ConsumeVarint(field(message, partialRejected, protowire.VarintType))
	if size < 0 || n > 1<<31 {
		return 0
	}
	return int(n)
}

// field returns the rest of the message from the value of the last field with the given number and type.
func field(message []byte, number protowire.Number, kind protowire.Type) (value []byte) {
	for v := range fields(message, number, kind) {
		value = v
	}
	return value
}

// fields yields every field with the given number and type, up to the first malformed one.
func fields(message []byte, number protowire.Number, kind protowire.Type) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for len(message) > 0 {
			n, t, size := protowire.ConsumeTag(message)
			if size < 0 {
				return
			}
			message = message[size:]
			if size = protowire.ConsumeFieldValue(n, t, message); size < 0 {
				return
			}
			if n == number && t == kind && !yield(message) {
				return
			}
			message = message[size:]
		}
	}
}
