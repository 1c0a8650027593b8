package http1

import (
	"bytes"

	"github.com/weirlb/weir/l7/head"
)

// versionSize is len("HTTP/1.1").
const versionSize = 8

// requestLine parses the request line at the start of a head, CRLF included. Method, target and version are separated
// by single spaces (RFC 9112 section 3).
func requestLine(line []byte, h *head.Head) error {
	text := line[:len(line)-2]
	method := bytes.IndexByte(text, ' ')
	target := len(text) - versionSize - 1
	if method <= 0 || target <= method || text[target] != ' ' {
		return ErrRequestLine
	}
	v, err := version(text[target+1:])
	if err != nil {
		return err
	}
	return h.ReadRequest(forwardedLine(line, text[target+1:]), span(0, method), span(method+1, target), v)
}

func span(start, end int) head.Span { return head.Span{Start: uint32(start), End: uint32(end)} }

// forwardedLine returns the span of a start line that can be forwarded unchanged. The span is empty for a minor version
// above 1, so that the line is written again with HTTP/1.1.
func forwardedLine(line, version []byte) head.Span {
	if version[versionSize-1] > '1' {
		return head.Span{}
	}
	return span(0, len(line))
}

// version parses an HTTP version. A higher minor version counts as HTTP/1.1 (RFC 9110 section 2.5). The error is
// ErrVersion for another major version.
func version(b []byte) (head.Version, error) {
	switch string(b) {
	case "HTTP/1.1":
		return head.HTTP11, nil
	case "HTTP/1.0":
		return head.HTTP10, nil
	}
	if string(b[:5]) == "HTTP/" && isDigit(b[5]) && b[6] == '.' && isDigit(b[7]) {
		if b[5] == '1' {
			return head.HTTP11, nil
		}
		return 0, ErrVersion
	}
	return 0, ErrRequestLine
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// finishRequest makes the decisions that need the whole head: host, framing, connection options, Upgrade and Expect.
// rewrite means that a framing field must be written anew, targetHost that the host in the target counts.
func finishRequest(h *head.Head, rewrite, targetHost bool) error {
	checkHost := h.CheckHost
	if targetHost {
		checkHost = h.PreferTargetHost
	}
	if err := checkHost(); err != nil {
		return err
	}
	f, err := declaredFraming(h)
	if err != nil {
		return err
	}
	frame(h, f, rewrite)
	options, err := parseConnection(h)
	if err != nil {
		return err
	}
	if h.Has(head.Upgrade) && options.upgrade && h.Version() == head.HTTP11 && maySwitch(h) {
		h.Switch(h.Value(head.Upgrade))
	}
	return ReadExpect(h, f)
}

// maySwitch reports whether Upgrade is forwarded, so that the server may switch protocols. HTTP/2 and TLS are excluded:
// they would carry further requests past weir's rules. Several Upgrade fields are not supported. If it returns false,
// the request is served as HTTP/1.1, which RFC 9110 section 7.8 allows.
func maySwitch(h *head.Head) bool {
	if h.Repeated(head.Upgrade) {
		return false
	}
	for protocol := range head.List(h.Value(head.Upgrade)) {
		name, version, versioned := bytes.Cut(protocol, []byte("/"))
		if !head.IsToken(name) || (versioned && !head.IsToken(version)) {
			return false
		}
		if head.EqualFold(name, "h2c") || head.EqualFold(name, "h2") || head.EqualFold(name, "HTTP") || head.EqualFold(name, "TLS") {
			return false
		}
	}
	return true
}

// ReadExpect evaluates Expect (RFC 9110 section 10.1.1) of a request with that framing. An expectation without effect,
// because there is no body or the client uses HTTP/1.0, is not forwarded: a server that sends 100 nevertheless would
// confuse the client.
func ReadExpect(h *head.Head, f head.Framing) error {
	switch {
	case !h.Has(head.Expect):
	case h.Repeated(head.Expect) || !head.EqualFold(h.Value(head.Expect), "100-continue"):
		return ErrExpect
	case h.Version() == head.HTTP10 || !f.HasBody():
		h.DeleteReceived(head.Expect)
	default:
		h.ExpectContinue = true
	}
	return nil
}
