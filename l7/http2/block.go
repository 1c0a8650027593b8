package http2

import (
	"strings"

	"golang.org/x/net/http2/hpack"

	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

const (
	minContinuations  = 8       // CONTINUATION frames that any head may have
	continuationBytes = 4 << 10 // a head may have one CONTINUATION frame for this much of its size limit
	extraEntries      = 28      // allowed in addition to the fields of a head: pseudo-headers, and fields that are dropped
	floodFactor       = 2       // a head with this multiple of the allowed fields ends the connection
	decodeStep        = 1 << 10 // bytes decoded between two flood checks: each byte may refer to a long field
	ownFields         = 2       // fields added for HTTP/1: Host and Transfer-Encoding
	lineFraming       = len(": \r\n")
	fieldOverhead     = 32 // bytes per field in SETTINGS_MAX_HEADER_LIST_SIZE (RFC 9113 section 6.5.2)
	maxKeptBuffer     = 16 << 10
)

// listSize returns the SETTINGS_MAX_HEADER_LIST_SIZE that admits every head within the limits.
func listSize(l http1.Limits) uint32 { return uint32(l.Head + l.Fields*fieldOverhead) }

// maxBlock returns how many compressed bytes of a head are decoded. It is well above the limit of the decoded head, so
// that a head that is too large usually fails only its own request.
func maxBlock(limit int) int { return limit + max(limit, 16<<10) }

// line is a field line in HTTP/1 form: name, colon, space, value, CRLF.
type line struct{ start, name, end uint32 }

// pseudo is a set of pseudo-headers.
type pseudo uint8

const (
	method pseudo = 1 << iota
	scheme
	authority
	path
	status   // of a response
	protocol // of an extended CONNECT (RFC 8441 section 4)
)

// block is the head that is being decoded, or the last one. Its bytes have the form of an HTTP/1 head, so that later
// stages handle both versions alike.
type block struct {
	limits      http1.Limits
	underscores http1.Underscores
	decoder     *hpack.Decoder
	trailer     bool // trailer section, not a head
	response    bool // from a server

	raw         []byte
	lines       []line
	cookie      []byte // Cookie fields, joined
	present     pseudo
	regularSeen bool // a field other than a pseudo-header was read
	method      string
	status      string
	scheme      string
	host        string
	path        string
	proto       string
	length      int64 // value of Content-Length; -1 = none
	entries     int
	crumbs      int // entries that were parts of a split Cookie (RFC 9113 section 8.2.3)
	size        int // size of all decoded fields in bytes
	flood       bool
	err         error
}

func (b *block) begin(trailer bool) {
	raw, lines, cookie := b.raw[:0], b.lines[:0], b.cookie[:0]
	if cap(raw) > maxKeptBuffer {
		raw = nil
	}
	if cap(cookie) > maxKeptBuffer {
		cookie = nil
	}
	*b = block{limits: b.limits, underscores: b.underscores, decoder: b.decoder, trailer: trailer, raw: raw, lines: lines, cookie: cookie, length: -1}
	b.decoder.SetEmitEnabled(true)
}

// field receives a decoded field. After an error the rest of the block is still decoded, because later heads refer to
// its HPACK entries, but no longer validated.
func (b *block) field(f hpack.HeaderField) {
	if b.entries++; b.entries > floodFactor*(b.limits.Fields+extraEntries) {
		b.flood = true
		b.decoder.SetEmitEnabled(false)
		return
	}
	if b.err == nil {
		b.err = b.add(f.Name, f.Value)
	}
}

func (b *block) add(name, value string) error {
	b.size += len(name) + len(value) + lineFraming
	fields, bytes := b.limits.Fields, b.limits.Head
	if b.trailer {
		bytes, fields = b.limits.Trailers(b.response)
	}
	if b.trailer && b.response { // the section must also pass in its HTTP/1 form
		fields, bytes = fields-extraEntries, bytes-len("\r\n")
	}
	switch {
	case b.entries-b.crumbs > fields+extraEntries:
		return http1.ErrTooManyFields
	case b.size > bytes:
		return http1.ErrHeadTooLong
	case len(name) > 0 && name[0] == ':':
		return b.pseudo(name, value)
	}
	return b.regular(name, value)
}

// pseudo stores a pseudo-header (RFC 9113 sections 8.3.1 and 8.3.2). Package head validates its value.
func (b *block) pseudo(name, value string) error {
	var p pseudo
	var dst *string
	switch name {
	case ":method":
		p, dst = method, &b.method
	case ":scheme":
		p, dst = scheme, &b.scheme
	case ":authority":
		p, dst = authority, &b.host
	case ":path":
		p, dst = path, &b.path
	case ":status":
		p, dst = status, &b.status
	case ":protocol":
		p, dst = protocol, &b.proto
	}
	if p == 0 || b.response != (p == status) || b.present&p != 0 || b.trailer || b.regularSeen {
		return ErrPseudo
	}
	b.present |= p
	*dst = value
	return nil
}

// regular validates and stores a field that is not a pseudo-header, under the rules of HTTP/1, because the backend may
// receive it as HTTP/1.
func (b *block) regular(name, value string) error {
	b.regularSeen = true
	symbol, err := checkName(name)
	if err != nil {
		return err
	}
	if !isValue(value) {
		return http1.ErrFieldValue
	}
	if len(name)+len(value)+lineFraming > b.limits.Line {
		return http1.ErrFieldTooLong
	}
	known := head.Lookup(name)
	if b.trailer {
		if err := http1.CheckTrailerName([]byte(name)); err != nil && !b.response {
			return err
		}
		if http1.DropsTrailer([]byte(name)) {
			return nil
		}
	} else if drop, err := b.special(known, name, value); drop || err != nil {
		return err
	}
	if symbol && !b.trailer && !b.response {
		if drop, err := b.underscores.Judge([]byte(name)); drop || err != nil {
			return err
		}
	}
	return b.push(name, value)
}

// special handles the fields that have a meaning in HTTP/2. drop means that the field is not stored, or not yet.
func (b *block) special(known head.Known, name, value string) (drop bool, err error) {
	switch known {
	case head.Connection, head.ProxyConnection, head.KeepAlive, head.TransferEncoding, head.Upgrade:
		return true, ErrConnectionField // RFC 9113 section 8.2.2
	case head.TE:
		if !strings.EqualFold(value, "trailers") && !b.response {
			return true, ErrTE
		}
	case head.ContentLength:
		if b.length >= 0 {
			return true, http1.ErrLengthRepeated
		}
		n, ok := head.ParseLength([]byte(value))
		if !ok {
			return true, http1.ErrLength
		}
		b.length = n
	case head.Cookie:
		if b.response {
			break // without meaning in a response: do not join several
		}
		if len(b.cookie) > 0 {
			b.crumbs++
			b.cookie = append(b.cookie, "; "...)
		}
		b.cookie = append(b.cookie, value...)
		return true, nil
	}
	// The HTTP/1 client towards the backend generates its own key (RFC 8441 section 5.1).
	return b.present&protocol != 0 && name == "sec-websocket-key", nil
}

func (b *block) push(name, value string) error {
	if !b.trailer && len(b.lines) >= b.limits.Fields-ownFields {
		return http1.ErrTooManyFields
	}
	start := uint32(len(b.raw))
	b.raw = append(append(append(b.raw, name...), ": "...), value...)
	b.raw = append(b.raw, "\r\n"...)
	b.lines = append(b.lines, line{start, start + uint32(len(name)), uint32(len(b.raw))})
	return nil
}

// done completes the block: the parts of Cookie become one field.
func (b *block) done() {
	if b.err != nil || len(b.cookie) == 0 {
		return
	}
	if len("cookie")+len(b.cookie)+lineFraming > b.limits.Line {
		b.err = http1.ErrFieldTooLong
		return
	}
	b.err = b.push("cookie", string(b.cookie))
}

// checkName accepts tokens without capital letters (RFC 9113 section 8.2.1).
func checkName(name string) (symbol bool, err error) {
	if name == "" {
		return false, http1.ErrFieldName
	}
	for i := range len(name) {
		switch c := name[i]; {
		case 'A' <= c && c <= 'Z':
			return false, ErrUppercase
		case !head.IsTokenByte(c):
			return false, http1.ErrFieldName
		case head.IsSymbol(c):
			symbol = true
		}
	}
	return symbol, nil
}

// isValue reports whether a value is valid in HTTP/1 without changes.
func isValue(v string) bool {
	if v == "" {
		return true
	}
	first, last := v[0], v[len(v)-1]
	return first != ' ' && first != '\t' && last != ' ' && last != '\t' && head.IsValue(toBytes(v))
}

// request fills h, which is empty, with the decoded request. end means that no content follows. After an error h holds what could be
// read, for the access log.
func (b *block) request(h *head.Head, end bool) error {
	sentMethod := b.method
	if b.connects() {
		sentMethod = "GET"
		b.addUpgrade()
	}
	h.Attach(b.raw)
	target := b.path
	if target != "" && target[0] != '/' && target != "*" {
		target = "" // absolute-form is not valid here
	}
	err := h.StartRequest(sentMethod, b.scheme, b.host, target, head.HTTP2)
	for _, l := range b.lines {
		h.Append(head.Span{Start: l.start, End: l.end}, l.name, head.Span{Start: l.name + 2, End: l.end - 2})
	}
	h.KeepAlive = true
	switch {
	case b.err != nil:
		return b.err
	case b.present&protocol == 0 && b.method == "CONNECT":
		return head.ErrConnect // checked first: it has no scheme and path
	case b.present&protocol != 0 && (b.method != "CONNECT" || b.length >= 0):
		return ErrProtocol
	case b.present&(method|scheme|path) != method|scheme|path:
		return ErrPseudo
	case b.present&authority != 0 && b.host == "":
		return head.ErrHost
	case b.scheme != "http" && b.scheme != "https":
		return ErrScheme
	case b.connects() && !head.EqualFold(b.proto, webSocket):
		return ErrProtocolUnknown
	case len(b.method)+len(b.path)+len("  HTTP/1.1\r\n") > b.limits.Line:
		return http1.ErrLineTooLong
	case err != nil:
		return err
	}
	if err := h.CheckHost(); err != nil {
		return err
	}
	if err := http1.CheckAnnounced(h); err != nil {
		return err
	}
	f, err := b.frame(h, end)
	if err != nil {
		return err
	}
	return http1.ReadExpect(h, f)
}

// webSocket is the only protocol accepted in an extended CONNECT (RFC 8441 section 5).
const webSocket = "websocket"

// connects reports whether the request is an extended CONNECT.
func (b *block) connects() bool { return b.present&protocol != 0 && b.method == "CONNECT" }

// addUpgrade adds the fields of an HTTP/1.1 upgrade, so that later stages handle an extended CONNECT like one.
func (b *block) addUpgrade() {
	for _, f := range [...][2]string{{"connection", "Upgrade"}, {"upgrade", webSocket}} {
		if b.err == nil {
			b.err = b.push(f[0], f[1])
		}
	}
}

// frame decides how the request's content is framed for an HTTP/1 backend.
func (b *block) frame(h *head.Head, end bool) (head.Framing, error) {
	switch {
	case b.connects():
		h.Switch([]byte(webSocket))
		return head.Framing{}, nil // the content belongs to the other protocol
	case end && b.length > 0:
		return head.Framing{}, ErrLengthMismatch
	case b.length >= 0:
		f := head.Framing{Kind: head.Length, Length: b.length}
		h.Framed(f)
		return f, nil
	case !end:
		f := head.Framing{Kind: head.Chunked}
		h.SetFraming(f)
		return f, nil
	}
	switch b.method {
	case "POST", "PUT", "PATCH": // servers may require a length for methods that usually have content (RFC 9110 section 8.6)
		h.SetFraming(head.Framing{Kind: head.Length})
	}
	return h.Framing(), nil
}
