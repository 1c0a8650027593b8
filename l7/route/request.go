package route

import (
	"bytes"
	"net/netip"
)

// Request holds the properties of a request that rules evaluate. It belongs to one goroutine, which may modify and
// reuse it, so that matching does not allocate. The table only reads the slices, and only during a call.
type Request struct {
	Host     []byte     // as received: with or without port, in any letter case; empty if there is none
	Path     []byte     // normalized by NormalizePath
	RawQuery []byte     // as received, without the question mark
	Method   []byte     // as received
	Headers  Headers    // nil if there are none
	Client   netip.Addr // peer address, or the client's address as reported by a trusted proxy
	TLS      bool       // the request came over TLS
	RawPath  bool       // Path is as received, and regular expressions see it without decoding

	host   []byte // Host in the form of rule.HostPattern
	folded []byte // buffer of host
	text   []byte // Path in the form for regular expressions; nil until it is needed
	spelt  []byte // buffer of text
	query  []parameter
	parsed bool   // query holds the parameters of RawQuery
	plain  []byte // buffer of decoded names and values
}

// Headers gives access to a request's header fields.
type Headers interface {
	// Any reports whether match returns true for one of the values of the header fields with that name, in any letter
	// case. Each field line is one value, without surrounding space. Neither Any nor match retains its argument.
	Any(name string, match func(value []byte) bool) bool
}

// parameter is a decoded query parameter.
type parameter struct{ name, value []byte }

// maxKeptParameters limits the memory that a reused Request keeps. Queries with more parameters are parsed, too, but
// their memory is released.
const maxKeptParameters = 256

// prepare discards the values derived from the previous request.
func (r *Request) prepare() {
	r.host = r.canonicalHost()
	r.text, r.parsed = nil, false
	if cap(r.query) > maxKeptParameters {
		r.query = nil
	}
}

// canonicalHost returns the host in lower case, without port and trailing dot. IPv6 addresses are in their shortest
// form without brackets.
func (r *Request) canonicalHost() []byte {
	host := r.Host
	if i := bytes.IndexByte(host, ':'); i >= 0 || (len(host) > 0 && host[0] == '[') {
		if i >= 0 && host[0] != '[' && bytes.IndexByte(host[i+1:], ':') < 0 {
			host = host[:i]
		} else if a, ok := address(host); ok {
			r.folded = a.AppendTo(r.folded[:0])
			return r.folded
		}
	}
	host = bytes.TrimSuffix(host, []byte("."))
	for _, c := range host {
		if 'A' <= c && c <= 'Z' {
			r.folded = appendLower(r.folded[:0], host)
			return r.folded
		}
	}
	return host
}

// address parses an IPv6 address, either in brackets with an optional port, or without both.
func address(host []byte) (a netip.Addr, ok bool) {
	if host[0] == '[' {
		end := bytes.IndexByte(host, ']')
		if end < 0 || (end+1 < len(host) && host[end+1] != ':') {
			return a, false
		}
		host = host[1:end]
	}
	a, err := netip.ParseAddr(string(host))
	return a, err == nil && a.Is6()
}

func appendLower(dst, s []byte) []byte {
	for _, c := range s {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		dst = append(dst, c)
	}
	return dst
}

// pathText returns the path in the form for regular expressions, see the function pathText.
func (r *Request) pathText() []byte {
	if r.RawPath || bytes.IndexByte(r.Path, '%') < 0 {
		return r.Path
	}
	if r.text == nil {
		r.spelt = pathText(r.spelt[:0], r.Path)
		r.text = r.spelt
	}
	return r.text
}

// parameters returns the query parameters. The first call parses them.
func (r *Request) parameters() []parameter {
	if !r.parsed {
		r.parsed = true
		r.parseQuery()
	}
	return r.query
}

// parseQuery parses a query like the WHATWG URL standard: pairs are separated by ampersands, plus is a space, and
// invalid encodings are kept as text. Some servers also separate at semicolons, so a pair with semicolons is added both
// whole and in parts: no parameter that a server might see is hidden from rules.
func (r *Request) parseQuery() {
	r.query = r.query[:0]
	if cap(r.plain) < 2*len(r.RawQuery) {
		r.plain = make([]byte, 0, 2*len(r.RawQuery)) // decoding never adds bytes, and each byte is decoded at most twice
	}
	r.plain = r.plain[:0]
	for rest := r.RawQuery; len(rest) > 0; {
		var pair []byte
		pair, rest, _ = bytes.Cut(rest, []byte("&"))
		r.addPair(pair)
		if bytes.IndexByte(pair, ';') < 0 {
			continue
		}
		for part := range bytes.SplitSeq(pair, []byte(";")) {
			r.addPair(part)
		}
	}
}

func (r *Request) addPair(pair []byte) {
	if len(pair) > 0 {
		name, value, _ := bytes.Cut(pair, []byte("="))
		r.query = append(r.query, parameter{r.decode(name), r.decode(value)})
	}
}

// decode decodes a name or value of the query. It returns s itself if there is nothing to decode.
func (r *Request) decode(s []byte) (plain []byte) {
	if bytes.IndexByte(s, '%') < 0 && bytes.IndexByte(s, '+') < 0 {
		return s
	}
	start := len(r.plain)
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch {
		case c == '+':
			c = ' '
		case c == '%' && i+2 < len(s) && charClass[s[i+1]]&anyHex != 0 && charClass[s[i+2]]&anyHex != 0:
			c = unhex(s[i+1])<<4 | unhex(s[i+2])
			i += 2
		}
		r.plain = append(r.plain, c)
	}
	return r.plain[start:]
}
