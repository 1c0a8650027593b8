package head

import "net/netip"

// maxHost is the maximum length of a DNS name in text form, with its final dot.
const maxHost = 254

// Host returns the host of the request with its port, if any: from the target if that has one, else from the Host
// field. It is empty for HTTP/1.0 requests without a host.
func (h *Head) Host() []byte { return h.bytes(h.host) }

// Hostname returns Host without the port. IPv6 addresses keep their brackets.
func (h *Head) Hostname() []byte {
	name, _ := cutPort(h.Host())
	return name
}

// CheckHost determines the host of a request. It is called when all fields are known. HTTP/1.1 requires exactly one
// Host field, even if the target has a host (RFC 9112 section 3.2); weir also requires both to be the same. The errors
// are ErrHostMissing, ErrHostRepeated, ErrHost and ErrHostMismatch.
func (h *Head) CheckHost() error {
	switch {
	case h.hostless:
		return ErrHost
	case h.repeated.has(Host):
		return ErrHostRepeated
	case h.present.has(Host):
	case h.version == HTTP11 || (h.version == HTTP2 && !h.hostFromTarget):
		return ErrHostMissing
	default:
		return nil
	}
	value := h.Value(Host)
	switch {
	case !isHost(value):
		return ErrHost
	case !h.hostFromTarget:
		h.host = h.fields[h.first[Host]].value
	case !sameHost(value, h.Host(), h.Scheme()):
		return ErrHostMismatch
	}
	return nil
}

// PreferTargetHost is CheckHost for the case that both differ: the host of the target counts and replaces Host (RFC 9112 section 3.2.2). If the target
// is a URL without a host, Host counts.
func (h *Head) PreferTargetHost() error {
	h.hostless = false
	err := h.CheckHost()
	if err == ErrHostMismatch && setHost(h, h.Host()) == nil {
		return nil
	}
	return err
}

// SetHost changes the host that is forwarded. The errors are ErrHost and ErrFull.
func (h *Head) SetHost(host string) error { return setHost(h, host) }

func setHost[T ~string | ~[]byte](h *Head, host T) error {
	switch {
	case !isHost(host):
		return ErrHost
	case len(h.fields) >= maxFields || len(h.edits)+len(host) > maxEdits:
		return ErrFull
	}
	if host[len(host)-1] == ':' {
		host = host[:len(host)-1]
	}
	put(h, Host, names[Host], host)
	h.host, h.hostFromTarget = h.fields[h.first[Host]].value, false
	return nil
}

// isHost reports whether b is a host with or without a port. A host is an IPv4 address, an IPv6 address in brackets, or
// a name of letters, digits, hyphens, dots, underscores and tildes, without empty labels except for a final dot. RFC
// 3986 also allows percent-encoding and more punctuation in names, which no server needs.
func isHost[T ~string | ~[]byte](b T) bool {
	if len(b) == 0 {
		return false
	}
	if b[0] == '[' {
		return isBracketed(b)
	}
	i := 0
	for dot := true; i < len(b) && b[i] != ':'; i++ {
		if classes[b[i]]&classHost == 0 || (b[i] == '.' && dot) {
			return false
		}
		dot = b[i] == '.'
	}
	return i > 0 && i <= maxHost && isPort(b[i:])
}

func isBracketed[T ~string | ~[]byte](b T) bool {
	end := 0
	for end < len(b) && b[end] != ']' {
		end++
	}
	if end == len(b) || end > len("[ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255") {
		return false
	}
	addr, err := netip.ParseAddr(string(b[1:end]))
	return err == nil && addr.Is6() && addr.Zone() == "" && isPort(b[end+1:])
}

// isPort reports whether b is empty, or a colon and a port, which may be empty (RFC 3986 section 3.2.3).
func isPort[T ~string | ~[]byte](b T) bool {
	if len(b) == 0 {
		return true
	}
	if b[0] != ':' || len(b) > len(":65535") {
		return false
	}
	n := 0
	for i := 1; i < len(b); i++ {
		if b[i] < '0' || b[i] > '9' {
			return false
		}
		n = n*10 + int(b[i]-'0')
	}
	return n <= 65535
}

// cutPort splits a host that isHost has accepted. The port is -1 if there is none.
func cutPort(b []byte) (name []byte, port int) {
	for i := len(b) - 1; i >= 0 && b[i] != ']'; i-- {
		if b[i] != ':' {
			continue
		}
		if i == len(b)-1 {
			return b[:i], -1
		}
		for _, c := range b[i+1:] {
			port = port*10 + int(c-'0')
		}
		return b[:i], port
	}
	return b, -1
}

// sameHost reports whether two hosts are equal, ignoring case; the scheme's default port may be left out.
func sameHost(a, b, scheme []byte) bool {
	aName, aPort := cutPort(a)
	bName, bPort := cutPort(b)
	defaultPort := 80
	if EqualFold(scheme, "https") {
		defaultPort = 443
	}
	if aPort < 0 {
		aPort = defaultPort
	}
	if bPort < 0 {
		bPort = defaultPort
	}
	return aPort == bPort && EqualFold(aName, bName)
}
