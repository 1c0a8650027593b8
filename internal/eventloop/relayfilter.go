package eventloop

import "time"

// Filter is a Screener that changes the bytes from the second connection to the first.
type Filter interface {
	Screener
	// Filter returns the bytes to forward in place of p[:used]; it may overwrite these. The rest of p begins the next
	// call, or is forwarded as it is if the connection ends. After done, Filter is not called again.
	Filter(p []byte) (out []byte, used int, done bool)
}

// StartFiltered is StartScreened with a handler that changes the bytes from b.
func (r *Relay) StartFiltered(a, b *Conn, idle time.Duration, h Filter) {
	*r = Relay{a: a, b: b, idle: idle, handler: h, screening: true, filtered: true, running: true}
	r.start()
}

// SetFilter replaces the handler of a relay between Restore and Resume.
func (r *Relay) SetFilter(h Filter) { r.handler, r.filtered = h, true }

// moveFiltered is move for bytes that the handler may change.
func (r *Relay) moveFiltered(h *half) (int, error) {
	p, err := h.src.Receive(readBufferSize)
	if len(p) == 0 {
		return 0, err
	}
	out, used, done := r.handler.(Filter).Filter(p)
	r.filtered = !done
	if isEOF(err) {
		out, used = append(out, p[used:]...), len(p)
	}
	if len(out) > 0 {
		_ = h.dst.Write(out) // errors are kept by the connection, where pump finds them
	}
	h.src.Unread(p[used:])
	if err == ErrPeekFull {
		err = nil
	}
	return len(out), err
}
