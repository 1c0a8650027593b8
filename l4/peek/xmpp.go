package peek

import (
	"bytes"
	"strings"
)

const (
	xmppStream  = "<?xml version='1.0'?><stream:stream xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams' version='1.0'"
	xmppTLS     = " xmlns='urn:ietf:params:xml:ns:xmpp-tls'"
	xmppOffer   = "<stream:features><starttls" + xmppTLS + "><required/></starttls></stream:features>"
	xmppRefusal = "<stream:error><policy-violation xmlns='urn:ietf:params:xml:ns:xmpp-streams'/></stream:error></stream:stream>"
)

// answerXMPP answers a client's stream (RFC 6120) until it begins TLS: its header, and the request.
func answerXMPP(b []byte) (response string, n int, begins bool, err error) {
	tag, n, err := xmppTag(b)
	if err != nil {
		return "", 0, false, err
	}
	switch name, _, _ := strings.Cut(strings.TrimSuffix(tag, "/"), " "); name {
	case "?xml": // comes before the header
		return "", n, false, nil
	case "stream:stream":
		return xmppStream + " id='weir'>" + xmppOffer, n, false, nil
	case "starttls":
		end := "</starttls>"
		if !strings.HasSuffix(tag, "/") {
			if len(b) < n+len(end) {
				return "", 0, false, ErrShort
			}
			if string(b[n:n+len(end)]) != end {
				return "", 0, false, ErrNotStartTLS
			}
			n += len(end)
		}
		return "<proceed" + xmppTLS + "/>", n, true, nil
	case "/stream:stream":
		return "</stream:stream>", n, false, ErrQuit
	}
	return xmppRefusal, n, false, ErrPlain
}

// xmppTag returns the tag at the start of b without its brackets. n includes them.
func xmppTag(b []byte) (tag string, n int, err error) {
	start := len(b) - len(bytes.TrimLeft(b, " \t\r\n"))
	end := bytes.IndexByte(b, '>')
	switch {
	case start < len(b) && b[start] != '<', end > maxCommand, end < 0 && len(b) > maxCommand:
		return "", 0, ErrNotStartTLS
	case end < 0:
		return "", 0, ErrShort
	}
	return strings.Join(strings.Fields(string(b[start+1:end])), " "), end + 1, nil
}

// StreamDomain returns the domain that an XMPP client's stream is for, nil if b does not begin with its header. It is made of the characters
// that server names in TLS may have.
func StreamDomain(b []byte) []byte {
	tag, _, err := xmppTag(b)
	_, to, found := strings.Cut(tag, " to=")
	if err != nil || !found || to == "" || !strings.HasPrefix(tag, "stream:stream ") {
		return nil
	}
	domain, _, closed := strings.Cut(to[1:], to[:1])
	domain = strings.ToLower(domain)
	if !closed || len(domain) > 253 || strings.ContainsFunc(domain, func(r rune) bool { return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789-_.", r) }) {
		return nil
	}
	return []byte(domain)
}

// replyXMPP waits for an element of the server, and refuses replies that are over without it.
func replyXMPP(element, end string) func([]byte) error {
	return func(b []byte) error {
		switch {
		case !bytes.HasSuffix(b, []byte(">")):
			return ErrShort
		case bytes.Contains(b, []byte("<stream:error")), bytes.Contains(b, []byte("<failure")), bytes.Contains(b, []byte("<stream:features/>")):
			return ErrNotStartTLS
		case !bytes.Contains(b, []byte(end)):
			return ErrShort
		case !bytes.Contains(b, []byte(element)):
			return ErrNotStartTLS
		}
		return nil
	}
}
