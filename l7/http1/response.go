package http1

import "github.com/weirlb/weir/l7/head"

// statusLine parses the status line at the start of a head, CRLF included. The space before an empty reason may be
// missing, as some servers omit it.
func statusLine(line []byte, h *head.Head) error {
	text := line[:len(line)-2]
	const code = versionSize + 1
	const reason = code + 3
	if len(text) < reason || text[versionSize] != ' ' || (len(text) > reason && text[reason] != ' ') {
		return ErrStatusLine
	}
	v, err := version(text[:versionSize])
	if err == ErrRequestLine {
		return ErrStatusLine
	}
	if err != nil {
		return err
	}
	status := 0
	for _, c := range text[code:reason] {
		if !isDigit(c) {
			return ErrStatusLine
		}
		status = status*10 + int(c-'0')
	}
	start := min(reason+1, len(text))
	if !head.IsValue(text[start:]) {
		return ErrStatusLine
	}
	return h.ReadStatus(forwardedLine(line, text[:versionSize]), status, span(start, len(text)), v)
}

// finishResponse makes the decisions that need the whole head (RFC 9112 section 6.3).
func finishResponse(h *head.Head, method []byte, rewrite bool) error {
	f, odd, err := responseFraming(h)
	if err != nil {
		return err
	}
	options, err := parseConnection(h)
	if err != nil {
		return err
	}
	h.KeepAlive = h.KeepAlive && !odd
	rewrite = rewrite || odd
	status := h.Status()
	switch {
	case status < 200, status == 204, status < 300 && string(method) == "CONNECT":
		// These must not declare a body. Close the connection after a server that does: it may send one.
		h.KeepAlive = h.KeepAlive && !f.HasBody()
		h.SetFraming(head.Framing{})
	case status == 304, string(method) == "HEAD":
		frameWithoutBody(h, f, rewrite)
	case f.Kind == head.None:
		h.KeepAlive = false
		h.Framed(head.Framing{Kind: head.UntilClose})
	default:
		frame(h, f, rewrite)
	}
	if ((status == 101 && options.upgrade) || status == 426) && h.Has(head.Upgrade) && !h.Repeated(head.Upgrade) {
		h.Switch(h.Value(head.Upgrade))
	}
	return nil
}

// frameWithoutBody handles responses that have the fields of a body, but none follows (HEAD and 304). Content-Length is
// kept; Transfer-Encoding is removed because it has no meaning.
func frameWithoutBody(h *head.Head, f head.Framing, rewrite bool) {
	if f.Kind == head.Length {
		frame(h, f, rewrite)
	}
	h.DeleteReceived(head.TransferEncoding)
	h.Framed(head.Framing{})
}
