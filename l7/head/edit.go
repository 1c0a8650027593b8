package head

import "strconv"

// protected are the fields that callers cannot edit: weir generates those that frame the message or concern the
// connection.
var protected = setOf(ContentLength, TransferEncoding, Connection, KeepAlive, ProxyConnection, Upgrade, TE, HTTP2Settings)

// Set sets a field. It replaces the first field with that name in place and deletes the others; if there is none, it
// adds one at the end. For Host it calls SetHost.
//
// The errors are ErrName, ErrValue, ErrProtected and ErrFull, and ErrHost.
func (h *Head) Set(name, value string) error { return setField(h, name, value) }

// SetBytes is Set for a byte slice, which it copies.
func (h *Head) SetBytes(name string, value []byte) error { return setField(h, name, value) }

// SetKnown is SetBytes for a known field, without the search for its name. For Host it returns ErrProtected.
func (h *Head) SetKnown(k Known, value []byte) error {
	switch {
	case k == Other || k == Host || protected.has(k):
		return ErrProtected
	case !h.hasRoom(len(names[k]) + len(value)):
		return ErrFull
	case !isEditValue(value):
		return ErrValue
	}
	put(h, k, names[k], value)
	return nil
}

// Add adds a field at the end, even if others have the same name. The errors are those of Set; for a second Host it is
// ErrProtected.
func (h *Head) Add(name, value string) error { return addField(h, name, value) }

// AddBytes is Add for a byte slice, which it copies.
func (h *Head) AddBytes(name string, value []byte) error { return addField(h, name, value) }

// Delete deletes all fields with that name. The error is ErrProtected, also for Host, which every forwarded request
// needs.
func (h *Head) Delete(name string) error {
	k := Lookup(name)
	if protected.has(k) || k == Host {
		return ErrProtected
	}
	h.drop(h.find(k, name), k, name)
	return nil
}

// Rewrite replaces the value of each field with that name by the result of change, which must be a valid value. An
// empty result deletes the field. The errors are ErrName, ErrProtected and ErrFull.
func (h *Head) Rewrite(name string, change func(value []byte) []byte) error {
	k := Lookup(name)
	if k == Host {
		return ErrProtected
	}
	for i := h.find(k, name); i >= 0; i = h.next(i+1, name) {
		old := h.bytes(h.fields[i].value)
		value := change(old)
		switch err := h.mayEdit(k, name, len(value)); {
		case string(value) == string(old):
		case err != nil:
			return err
		case len(value) == 0:
			h.fields[i].deleted = true
		default:
			h.fields[i] = newField(h, k, name, value)
		}
	}
	if k != Other {
		h.recount(1 << k)
	}
	return nil
}

// drop deletes the fields with that name from index i on. i is the first or the second of them, or -1.
func (h *Head) drop(i int, k Known, name string) {
	if k != Other {
		h.present &^= 1 << k
		h.repeated &^= 1 << k
	}
	for ; i >= 0; i = h.next(i+1, name) {
		h.fields[i].deleted = true
	}
}

func setField[T ~string | ~[]byte](h *Head, name string, value T) error {
	k := Lookup(name)
	if k == Host {
		return setHost(h, value)
	}
	if err := h.mayEdit(k, name, len(value)); err != nil {
		return err
	}
	if !isEditValue(value) {
		return ErrValue
	}
	put(h, k, name, value)
	return nil
}

func addField[T ~string | ~[]byte](h *Head, name string, value T) error {
	k := Lookup(name)
	switch {
	case k == Host && h.present.has(Host):
		return ErrProtected
	case k == Host:
		return setHost(h, value)
	}
	if err := h.mayEdit(k, name, len(value)); err != nil {
		return err
	}
	if !isEditValue(value) {
		return ErrValue
	}
	h.push(newField(h, k, name, value))
	return nil
}

func (h *Head) mayEdit(k Known, name string, size int) error {
	switch {
	case protected.has(k):
		return ErrProtected
	case k == Other && !IsToken(name):
		return ErrName
	case !h.hasRoom(len(name) + size):
		return ErrFull
	}
	return nil
}

// hasRoom reports whether a field of size bytes can be added.
func (h *Head) hasRoom(size int) bool {
	return len(h.fields) < maxFields && len(h.edits)+size <= maxEdits
}

// isEditValue reports whether v is a valid field value without surrounding space.
func isEditValue[T ~string | ~[]byte](v T) bool {
	if len(v) > 0 && (isSpace(v[0]) || isSpace(v[len(v)-1])) {
		return false
	}
	return isValue(v)
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' }

// put replaces the first field with that name and deletes the others, or adds a field.
func put[T ~string | ~[]byte](h *Head, k Known, name string, value T) {
	i := h.find(k, name)
	if i < 0 {
		h.push(newField(h, k, name, value))
		return
	}
	h.fields[i] = newField(h, k, name, value)
	switch {
	case k == Other:
		h.drop(h.next(i+1, name), k, name)
	case h.repeated.has(k):
		h.drop(h.next(i+1, name), k, name)
		h.present |= 1 << k
	}
}

// newField appends a field line to the edits.
func newField[T ~string | ~[]byte](h *Head, k Known, name string, value T) field {
	start := uint32(len(h.edits)) | arena
	e := append(append(h.edits, name...), ": "...)
	e = append(append(e, value...), "\r\n"...)
	h.edits = e
	end := uint32(len(e)) | arena
	return field{
		line: Span{start, end}, name: start + uint32(len(name)),
		value: Span{end - 2 - uint32(len(value)), end - 2}, known: k,
	}
}

// Framing returns how the body of the message ends.
func (h *Head) Framing() Framing { return h.framing }

// SetFraming changes how the body ends and updates Content-Length and Transfer-Encoding. Call it when the body or its
// transfer coding changes. UntilClose also clears KeepAlive.
func (h *Head) SetFraming(f Framing) {
	h.framing = f
	switch f.Kind {
	case Length:
		h.DeleteReceived(TransferEncoding)
		var digits [20]byte
		put(h, ContentLength, names[ContentLength], strconv.AppendInt(digits[:0], f.Length, 10))
	case Chunked:
		h.DeleteReceived(ContentLength)
		put(h, TransferEncoding, names[TransferEncoding], "chunked")
	default:
		h.DeleteReceived(ContentLength)
		h.DeleteReceived(TransferEncoding)
		h.KeepAlive = h.KeepAlive && f.Kind != UntilClose
	}
}
