package head

import "iter"

// Hop is what a message says in Connection about the connection on which it is sent.
type Hop uint8

const (
	HopDefault   Hop = iota // no Connection field: HTTP/1.1 keeps the connection open
	HopClose                // Connection: close
	HopKeepAlive            // Connection: keep-alive, for HTTP/1.0 clients that requested it
	HopUpgrade              // Connection: Upgrade, with the Upgrade field
)

// hopFields are the hop-by-hop fields (RFC 9110 section 7.6.1 and similar ones), which are never forwarded.
// Proxy-Authorization is included because weir acts as the origin server: credentials for a proxy are meant for weir.
// Trailer is not, because trailers are forwarded with the body.
var hopFields = setOf(Connection, KeepAlive, ProxyConnection, TE, TransferEncoding, Upgrade, HTTP2Settings,
	ProxyAuthenticate, ProxyAuthorization, ProxyAuthenticationInfo)

// MaxNominated is the maximum number of options in Connection.
const MaxNominated = 32

// Hop returns the value set with SetHop.
func (h *Head) Hop() Hop { return h.hop }

// SetHop sets the connection option that is sent with the message. HopUpgrade has no effect if Upgrade is empty.
func (h *Head) SetHop(hop Hop) { h.hop = hop }

// AskTrailers adds TE: trailers, which some servers require before they send trailers (RFC 9110 section 10.1.4). The
// client's own TE field concerns only its connection to weir.
func (h *Head) AskTrailers() { h.acceptTrailers = true }

// AsksTrailers reports whether AskTrailers was called.
func (h *Head) AsksTrailers() bool { return h.acceptTrailers }

// Upgrade returns the protocols that the sender offers to switch to or, in a 101, the one it switches to; nil if there
// is none.
func (h *Head) Upgrade() []byte {
	if h.upgrade.Start == h.upgrade.End {
		return nil
	}
	return h.bytes(h.upgrade)
}

// StripHop deletes what concerns only the connection on which the head was received: the hop-by-hop fields and those
// that Connection names, at most MaxNominated. Edited fields are kept, whenever they were edited.
//
// A client could use Connection to remove fields that rules have already evaluated, such as a forwarded address,
// credentials or the host. Therefore Connection cannot remove fields for which IsClaim is true, nor any end-to-end
// Known field such as Host, Content-Length, Authorization and Cookie (RFC 9110 section 7.6.1 forbids to name those).
// They are kept; Connection itself is deleted, so the next server does not see the option. Transfer-Encoding is deleted
// unless the body is Chunked and forwarded in that coding.
func (h *Head) StripHop() {
	if h.present.has(Connection) && (h.repeated.has(Connection) || !IsPlainOption(h.Value(Connection))) {
		h.DropNominated()
	}
	deleted := hopFields & h.present
	if h.framing.Kind == Chunked {
		deleted &^= 1 << TransferEncoding
	}
	if deleted == 0 {
		return
	}
	for i := range h.fields {
		if f := &h.fields[i]; deleted.has(f.known) && f.line.Start&arena == 0 {
			f.deleted = true
		}
	}
	h.recount(deleted)
}

// recount rebuilds the index of the fields in s.
func (h *Head) recount(s set) {
	h.present &^= s
	h.repeated &^= s
	for i := range h.fields {
		f := &h.fields[i]
		if f.deleted || !s.has(f.known) {
			continue
		}
		if h.present.has(f.known) {
			h.repeated |= 1 << f.known
			continue
		}
		h.present |= 1 << f.known
		h.first[f.known] = uint16(i)
	}
}

// IsPlainOption reports whether the value of Connection is one of the two common ones, which name no fields.
func IsPlainOption(value []byte) bool {
	return EqualFold(value, "keep-alive") || EqualFold(value, "close")
}

// DropNominated is the part of StripHop that deletes the fields that Connection names.
func (h *Head) DropNominated() {
	n := 0
	for value := range h.Values("Connection") {
		for option := range List(value) {
			if n++; n > MaxNominated {
				return
			}
			if isNominable(option) {
				h.deleteReceivedByName(option)
			}
		}
	}
}

// isNominable reports whether Connection may remove the field with that name. Known fields are excluded: they are
// end-to-end or deleted anyway.
func isNominable(option []byte) bool { return Lookup(option) == Other && !isOtherClaim(option) }

// deleteReceivedByName deletes the received fields with that name.
func (h *Head) deleteReceivedByName(name []byte) {
	for i := range h.fields {
		f := &h.fields[i]
		if f.known == Other && f.line.Start&arena == 0 && EqualFold(h.nameOf(f), name) {
			f.nominated = f.nominated || !f.deleted
			f.deleted = true
		}
	}
}

// Nominated yields the name and value of every field that StripHop has deleted because Connection names it.
func (h *Head) Nominated() iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for i := range h.fields {
			f := &h.fields[i]
			if f.nominated && !yield(h.nameOf(f), h.bytes(f.value)) {
				return
			}
		}
	}
}

// List yields the elements of a comma-separated value (RFC 9110 section 5.6.1) without surrounding space, empty ones
// included. It does not handle quoted strings.
func List(value []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for start, i := 0, 0; i <= len(value); i++ {
			if i < len(value) && value[i] != ',' {
				continue
			}
			if !yield(Trim(value[start:i])) {
				return
			}
			start = i + 1
		}
	}
}

// Trim removes spaces and tabs from both ends of b.
func Trim(b []byte) []byte {
	for len(b) > 0 && isSpace(b[0]) {
		b = b[1:]
	}
	for len(b) > 0 && isSpace(b[len(b)-1]) {
		b = b[:len(b)-1]
	}
	return b
}
