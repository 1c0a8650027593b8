package middleware

import (
	"crypto/rand"
	"encoding/hex"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
)

// maxRequestID is the maximum length of an ID from a client, in bytes.
const maxRequestID = 128

// RequestID returns a middleware that gives every request a unique ID, a UUID version 7 (RFC 9562 section 5.7), and
// sends it to the backend, the client and the access log. header is the field that carries it. If trust is set, a valid
// ID from the client is kept.
func RequestID(name, header string, trust bool) *exchange.Middleware {
	return &exchange.Middleware{
		Name: name,
		Request: func(x *exchange.Exchange) exchange.Action {
			if trust {
				if sent, ok := sentID(x, header); ok {
					x.SetRequestID(sent)
					return exchange.Next
				}
			}
			x.SetRequestID(newRequestID(x.Now()))
			if x.Head().Set(header, x.RequestID()) != nil { // forwarding without it would let the client's own value through
				x.SetDetail("long-head")
				x.Reject(431, accesslog.BadRequest)
				return exchange.Answered
			}
			return exchange.Next
		},
		Response: func(x *exchange.Exchange) {
			if x.RequestID() != "" {
				_ = x.ResponseHead().Set(header, x.RequestID()) // fails only if the head is full; the client can do without
			}
		},
	}
}

// sentID returns the ID from the client. ok is false if it is missing, repeated or invalid.
func sentID(x *exchange.Exchange, header string) (id string, ok bool) {
	n := 0
	var value []byte
	for v := range x.Head().Values(header) {
		n, value = n+1, v
	}
	return string(value), n == 1 && isRequestID(value)
}

// isRequestID reports whether an ID is safe in logs and URLs without escaping.
func isRequestID(b []byte) bool {
	if len(b) == 0 || len(b) > maxRequestID {
		return false
	}
	for _, c := range b {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case c == '-', c == '_', c == '.', c == ':', c == '/', c == '+', c == '=', c == '@':
		default:
			return false
		}
	}
	return true
}

// newRequestID returns a UUID version 7: milliseconds since 1970 and 74 random bits.
func newRequestID(now time.Time) string {
	var b [16]byte
	_, _ = rand.Read(b[6:]) // never fails
	ms := uint64(now.UnixMilli())
	for i := range 6 {
		b[i] = byte(ms >> (40 - 8*i))
	}
	b[6] = b[6]&0x0f | 0x70
	b[8] = b[8]&0x3f | 0x80
	var out [36]byte
	hex.Encode(out[0:8], b[0:4])
	hex.Encode(out[9:13], b[4:6])
	hex.Encode(out[14:18], b[6:8])
	hex.Encode(out[19:23], b[8:10])
	hex.Encode(out[24:36], b[10:16])
	out[8], out[13], out[18], out[23] = '-', '-', '-', '-'
	return string(out[:])
}
