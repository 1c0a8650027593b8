package http1

import (
	"bytes"

	"github.com/weirlb/weir/l7/head"
)

// Limits limit the size of a head. 0 selects the default. No head may reach 16 MiB or 4096 fields.
type Limits struct {
	Line   int // bytes of one line, CRLF included; default 8 KiB
	Head   int // bytes of the whole head; default 32 KiB
	Fields int // number of field lines; default 100
}

const (
	defaultLine   = 8 << 10
	defaultHead   = 32 << 10
	defaultFields = 100

	maxHead   = 16<<20 - 1
	maxFields = 4095
)

// Underscores says how request fields with an underscore in their name are handled. Many servers pass fields to
// applications with - replaced by _, so that X_Forwarded_For could override X-Forwarded-For.
type Underscores uint8

const (
	DropLookalikes    Underscores = iota // drop names that equal a field weir knows, or one for which head.IsClaim is true, after replacing symbols by -
	KeepUnderscores                      // forward all of them
	DropUnderscores                      // drop all of them
	RejectUnderscores                    // reject the request
	DropAliases                          // drop all names with a symbol: see head.IsSymbol
	RejectAliases                        // reject requests with such a name
)

// Parser parses the heads on one connection, one after the other. The zero value is ready to use with the default
// limits. A Parser belongs to one goroutine.
type Parser struct {
	Limits      Limits
	Underscores Underscores // for requests
	TargetHost  bool        // use head.Head.PreferTargetHost
	Backslashes bool        // accept backslashes in the path of a request

	started bool
	line    int // start of the first incomplete line
	seen    int // no LF between line and this offset
	fields  int
	rewrite bool // a framing field has unusual spacing and must be written anew
	deviant bool // a response that deviating reads
}

// Reset discards an incomplete head.
func (p *Parser) Reset() {
	*p = Parser{Limits: p.Limits, Underscores: p.Underscores, TargetHost: p.TargetHost, Backslashes: p.Backslashes}
}

// Request parses the head of a request at the start of b, which must hold all bytes received of it. It returns
//   - the length of the head once it is complete and valid; the body follows it,
//   - ErrShort if more bytes are needed: call again with the same bytes and more, possibly at another address,
//   - any other error as soon as a complete line is invalid, see head.Refusal. The connection must be closed, because
//     the start of the next request is unknown. The part of h that was read may be logged.
//
// h is reset first and refers to b afterwards.
func (p *Parser) Request(b []byte, h *head.Head) (n int, err error) {
	n, err = p.read(b, h, false)
	if err != nil {
		return 0, err
	}
	rewrite := p.rewrite
	p.Reset()
	if err := finishRequest(h, rewrite, p.TargetHost); err != nil {
		return 0, err
	}
	return n, nil
}

// Response parses the head of a response, like Request. method is that of the request, because responses to HEAD and
// CONNECT have no body.
//
// An interim response (1xx except 101) has the framing None, and another response follows. The caller limits their
// number.
//
// Responses that deviate from RFC 9112 in form alone are accepted. h then refers to a copy.
func (p *Parser) Response(b []byte, h *head.Head, method []byte) (n int, err error) {
	if !p.deviant {
		n, err = p.wellFormed(b, h, method)
		if err == nil || !deviates(err, b) {
			return n, err
		}
		p.Reset()
		p.deviant = true
	}
	return p.deviating(b, h, method)
}

// wellFormed is Response for one that has the right form.
func (p *Parser) wellFormed(b []byte, h *head.Head, method []byte) (n int, err error) {
	n, err = p.read(b, h, true)
	if err != nil {
		return 0, err
	}
	rewrite := p.rewrite
	p.Reset()
	if err := finishResponse(h, method, rewrite); err != nil {
		return 0, err
	}
	return n, nil
}

// read processes the lines of b that have become complete.
func (p *Parser) read(b []byte, h *head.Head, response bool) (n int, err error) {
	if !p.started {
		p.started = true
		h.Reset()
		h.Backslashes = p.Backslashes
	}
	h.Attach(b)
	for {
		start := p.line
		end, err := p.nextLine(b)
		if err != nil {
			return 0, err
		}
		switch {
		case start == 0 && response:
			err = statusLine(b[:end], h)
		case start == 0:
			err = requestLine(b[:end], h)
		case end-start == len("\r\n"):
			h.Attach(b[:end:end])
			return end, nil
		default:
			err = p.field(b, start, end, h, response)
		}
		if err != nil {
			return 0, err
		}
	}
}

// nextLine returns the end of the next line, after its LF, and advances to it. Whether a line is too long does not
// depend on how the input is split.
func (p *Parser) nextLine(b []byte) (end int, err error) {
	start := p.line
	limit := min(start+orDefault(p.Limits.Line, defaultLine), orDefault(p.Limits.Head, defaultHead), maxHead)
	i := bytes.IndexByte(b[p.seen:], '\n')
	end = p.seen + i + 1
	if i < 0 {
		end = len(b) + 1
	}
	switch {
	case end <= limit:
	case limit < start+orDefault(p.Limits.Line, defaultLine):
		return 0, ErrHeadTooLong
	case start == 0:
		return 0, ErrLineTooLong
	default:
		return 0, ErrFieldTooLong
	}
	if i < 0 {
		p.seen = len(b)
		return 0, ErrShort
	}
	if end-start < len("\r\n") || b[end-2] != '\r' {
		return 0, ErrBareLF
	}
	p.line, p.seen = end, end
	return end, nil
}

// WithDefaults returns the limits with zeros replaced by the defaults.
func (l Limits) WithDefaults() Limits {
	return Limits{
		Line:   orDefault(l.Line, defaultLine),
		Head:   min(orDefault(l.Head, defaultHead), maxHead),
		Fields: min(orDefault(l.Fields, defaultFields), maxFields),
	}
}

func orDefault(n, defaultValue int) int {
	if n <= 0 {
		return defaultValue
	}
	return n
}

// field parses the field line from start to end.
func (p *Parser) field(b []byte, start, end int, h *head.Head, response bool) error {
	if p.fields++; p.fields > min(orDefault(p.Limits.Fields, defaultFields), maxFields) {
		return ErrTooManyFields
	}
	line := b[start : end-2]
	n, symbol := head.NameLen(line)
	switch {
	case line[0] == ' ' || line[0] == '\t':
		return ErrFold
	case n == 0 || n == len(line) || line[n] != ':':
		return ErrFieldName
	}
	from, to := n+1, len(line)
	for from < to && (line[from] == ' ' || line[from] == '\t') {
		from++
	}
	for to > from && (line[to-1] == ' ' || line[to-1] == '\t') {
		to--
	}
	if !head.IsValue(line[from:to]) {
		return ErrFieldValue
	}
	if symbol && !response {
		if drop, err := p.Underscores.Judge(line[:n]); drop || err != nil {
			return err
		}
	}
	span := func(i, j int) head.Span { return head.Span{Start: uint32(start + i), End: uint32(start + j)} }
	switch h.Append(span(0, end-start), uint32(start+n), span(from, to)) {
	case head.ContentLength, head.TransferEncoding:
		canonical := from == n+2 && line[n+1] == ' ' && to == len(line)
		p.rewrite = p.rewrite || !canonical
	}
	return nil
}

// Judge says what to do with a request field whose name contains a symbol: see head.IsSymbol.
func (u Underscores) Judge(name []byte) (drop bool, err error) {
	switch underscore := bytes.IndexByte(name, '_') >= 0; {
	case u == KeepUnderscores:
		return false, nil
	case u == DropAliases, u == DropUnderscores && underscore:
		return true, nil
	case u == RejectAliases, u == RejectUnderscores && underscore:
		return false, ErrUnderscore
	}
	var buf [maxName]byte
	d := withDashes(&buf, name)
	return (len(name) <= maxName && head.Lookup(d) != head.Other) || head.IsClaim(d), nil
}

// maxName is longer than all field names that weir compares.
const maxName = 32
