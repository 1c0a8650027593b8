package http1

import (
	"bytes"

	"github.com/weirlb/weir/l7/head"
)

// Many servers deviate from RFC 9112 in ways that leave no doubt about what they mean. weir takes such responses, as it
// alone has to agree with the server: the client gets a head that is written anew. The connection is not used again.

// deviates reports whether a response with that error may be one of them: whether lines end with LF alone, are folded,
// or have spaces in the field's name.
func deviates(err error, b []byte) bool {
	return (err == ErrBareLF || err == ErrFold || err == ErrFieldName) && bytes.HasPrefix(b, []byte("HTTP/1."))
}

// deviating parses the head of such a response when it is complete.
func (p *Parser) deviating(b []byte, h *head.Head, method []byte) (n int, err error) {
	n, err = p.headEnd(b)
	if err != nil {
		return 0, err
	}
	p.Reset()
	strict := Parser{Limits: p.Limits}
	if _, err := strict.wellFormed(normalized(b[:n]), h, method); err != nil {
		return 0, err
	}
	h.KeepAlive = false
	return n, nil
}

// headEnd returns the end of the empty line after the fields.
func (p *Parser) headEnd(b []byte) (int, error) {
	for {
		start := p.line
		i := bytes.IndexByte(b[p.seen:], '\n')
		end := p.seen + i + 1
		if i < 0 {
			end = len(b) + 1
		}
		if end > min(orDefault(p.Limits.Head, defaultHead), maxHead) {
			return 0, ErrHeadTooLong
		}
		if i < 0 {
			p.seen = len(b)
			return 0, ErrShort
		}
		p.line, p.seen = end, end
		if line := b[start:end]; len(line) == 1 || string(line) == "\r\n" {
			return end, nil
		}
	}
}

// normalized returns the head with a CRLF after each line, folded lines joined by a space, and no space before a
// colon. Fields with other spaces in their name are left out, as nobody could read them. What else is wrong stays.
func normalized(b []byte) []byte {
	line, b := cutLine(b)
	out := append(append(make([]byte, 0, len(line)+len(b)+64), line...), "\r\n"...)
	kept := false // the last field was not left out
	for first := true; len(b) > 0; first = false {
		line, b = cutLine(b)
		text := bytes.TrimLeft(line, " \t")
		if len(text) < len(line) && !first {
			if kept && len(text) > 0 {
				out = append(append(append(out[:len(out)-2], ' '), text...), "\r\n"...)
			}
			continue
		}
		name, value, isField := bytes.Cut(line, []byte(":"))
		if isField && len(text) == len(line) {
			name = bytes.TrimRight(name, " \t")
			if kept = !bytes.ContainsAny(name, " \t"); !kept {
				continue
			}
			out = append(append(out, name...), ':')
			line = value
		}
		out = append(append(out, line...), "\r\n"...)
	}
	return out
}

// cutLine returns the first line without its end and spaces before that, and the other lines.
func cutLine(b []byte) (line, rest []byte) {
	line, rest, _ = bytes.Cut(b, []byte("\n"))
	return bytes.TrimRight(bytes.TrimSuffix(line, []byte("\r")), " \t"), rest
}

// responseFraming is declaredFraming for responses. Several equal declarations count as one, and chunked counts more
// than a length (RFC 9112 section 6.3). odd is set if the server needed that.
func responseFraming(h *head.Head) (f head.Framing, odd bool, err error) {
	f, err = declaredFraming(h)
	switch {
	case (err == ErrLengthCoding || err == ErrCoding) && onlyChunked(h):
		h.DeleteReceived(head.ContentLength)
		return head.Framing{Kind: head.Chunked}, true, CheckAnnounced(h)
	case err == ErrLengthRepeated:
		first := h.Value(head.ContentLength)
		for value := range h.Values("Content-Length") {
			if !bytes.Equal(value, first) {
				return f, false, err
			}
		}
		n, ok := head.ParseLength(first)
		if !ok {
			return f, false, ErrLength
		}
		return head.Framing{Kind: head.Length, Length: n}, true, nil
	}
	return f, false, err
}

// onlyChunked reports whether Transfer-Encoding names chunked, once or more, and nothing else.
func onlyChunked(h *head.Head) bool {
	n := 0
	for value := range h.Values("Transfer-Encoding") {
		for coding := range head.List(value) {
			n++
			if !head.EqualFold(coding, "chunked") {
				return false
			}
		}
	}
	return n > 0
}
