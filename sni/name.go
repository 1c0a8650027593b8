package sni

import (
	"bytes"
	"net/netip"
)

// Limits of RFC 1035 section 2.3.4, without the dot of the root.
const (
	maxName  = 253
	maxLabel = 63
)

// canonical validates a server name sent by a client and returns it in lower case and without trailing dot or spaces, or nil
// for an IP address. It allocates only for names with capital letters.
func canonical(name []byte) ([]byte, error) {
	name = bytes.TrimSuffix(bytes.TrimRight(name, " "), []byte("."))
	if isAddress(name) {
		return nil, nil
	}
	if !isHostName(name) {
		return nil, errName
	}
	if hasCapital(name) {
		return bytes.ToLower(name), nil
	}
	return name, nil
}

// isHostName reports whether name is a host name without trailing dot. Underscores are accepted because they are common
// in practice.
func isHostName[S ~string | ~[]byte](name S) bool {
	if len(name) == 0 || len(name) > maxName {
		return false
	}
	start := 0
	for i := 0; i <= len(name); i++ {
		if i == len(name) || name[i] == '.' {
			if n := i - start; n == 0 || n > maxLabel {
				return false
			}
			start = i + 1
		} else if !isLabelByte(name[i]) {
			return false
		}
	}
	return true
}

func isLabelByte(c byte) bool {
	return ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') || ('0' <= c && c <= '9') || c == '-' || c == '_'
}

// isAddress reports whether name is an IP address. Only names that end in a digit or have a colon are parsed.
func isAddress(name []byte) bool {
	if len(name) == 0 || len(name) > 64 {
		return false
	}
	if last := name[len(name)-1]; (last < '0' || last > '9') && bytes.IndexByte(name, ':') < 0 {
		return false
	}
	_, err := netip.ParseAddr(string(name))
	return err == nil
}

func hasCapital[S ~string | ~[]byte](s S) bool {
	for i := range len(s) {
		if 'A' <= s[i] && s[i] <= 'Z' {
			return true
		}
	}
	return false
}

// WithSentName returns a copy of h for which WithRawName has the given name.
func (h Hello) WithSentName(name string) Hello {
	h.sentName = []byte(name)
	return h
}

// WithRawName returns a Hello whose ServerName is what the client sent, in lower case. It may end with a dot, or be an
// IP address. Only such names cause an allocation.
func (h *Hello) WithRawName() *Hello {
	if len(h.sentName) <= len(h.ServerName) {
		return h
	}
	raw := *h
	raw.ServerName = bytes.ToLower(h.sentName)
	return &raw
}
