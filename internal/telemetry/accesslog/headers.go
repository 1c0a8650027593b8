package accesslog

import (
	"bytes"
	"net/textproto"
	"slices"
	"unsafe"
)

// HeaderMode says what the log shows of a header.
type HeaderMode uint8

// The modes.
const (
	DropHeader   HeaderMode = iota // nothing
	KeepHeader                     // the value
	RedactHeader                   // REDACTED instead of the value
)

// Headers says which headers are shown: all in the format JSON, Referer and User-Agent in the format Common. Names are case-insensitive.
type Headers struct {
	Default HeaderMode
	Names   map[string]HeaderMode
}

// These limits bound what a client can write to the log with headers.
const (
	maxHeaderValue = 1024
	maxHeaderBytes = 16 << 10 // of all headers of a request and its response, encoded
)

// headerRules are Headers that are looked up without allocating.
type headerRules struct {
	defaultMode HeaderMode
	named       []headerRule
}

type headerRule struct {
	name string // as it is written to the log
	mode HeaderMode
}

// credentials are headers that are redacted unless they are named.
var credentials = [...]string{"Authorization", "Proxy-Authorization", "Cookie", "Set-Cookie"}

func newHeaderRules(h Headers) headerRules {
	rules := headerRules{defaultMode: h.Default}
	for name, mode := range h.Names {
		rules.named = append(rules.named, headerRule{textproto.CanonicalMIMEHeaderKey(name), mode})
	}
	for _, name := range credentials {
		named := slices.ContainsFunc(rules.named, func(r headerRule) bool { return r.name == name })
		if h.Default == KeepHeader && !named {
			rules.named = append(rules.named, headerRule{name, RedactHeader})
		}
	}
	return rules
}

// logsAny reports whether any header is shown.
func (h *headerRules) logsAny() bool {
	for _, r := range h.named {
		if r.mode != DropHeader {
			return true
		}
	}
	return h.defaultMode != DropHeader
}

// only returns the rules for some headers.
func (h *headerRules) only(names ...string) headerRules {
	var rules headerRules
	for _, name := range names {
		rules.named = append(rules.named, headerRule{name, h.mode([]byte(name))})
	}
	return rules
}

func (h *headerRules) mode(name []byte) HeaderMode {
	mode := h.defaultMode
	for i := range h.named {
		if equalFold(h.named[i].name, name) {
			mode = h.named[i].mode
		}
	}
	return mode
}

// HeaderSource is where a header is: the first part of its key in the log, as in Traefik.
type HeaderSource string

// The sources of headers.
const (
	RequestHeader    HeaderSource = `,"request_`    // from the client
	OriginHeader     HeaderSource = `,"origin_`     // from the backend
	DownstreamHeader HeaderSource = `,"downstream_` // to the client
)

// append appends a header as a member of a JSON object if it is to be shown, and is not there yet. It does not allocate.
func (h *headerRules) append(dst []byte, from HeaderSource, name, value []byte) []byte {
	mode := h.mode(name)
	if mode == DropHeader || len(dst) > maxHeaderBytes {
		return dst
	}
	before := len(dst)
	dst = append(dst, from...)
	dst = append(appendCanonical(dst, name), '"', ':')
	if bytes.Contains(dst[:before], dst[before:]) { // a repeated header: the first counts
		return dst[:before]
	}
	if mode == RedactHeader {
		return append(dst, `"REDACTED"`...)
	}
	return appendJSONString(dst, unsafeString(value[:min(len(value), maxHeaderValue)]))
}

// appendRequestHeader appends the value of a request header in headers, which AppendHeader has made, between quotes. "-" stands for none.
func appendRequestHeader(dst, headers []byte, name string) []byte {
	_, rest, _ := bytes.Cut(headers, []byte(`,"request_`+name+`":"`)) // no value contains this, as quotes are escaped
	end := 0
	for end < len(rest) && rest[end] != '"' {
		if rest[end] == '\\' {
			end++
		}
		end++
	}
	if end == 0 {
		return append(dst, `"-"`...)
	}
	return append(append(append(dst, '"'), rest[:end]...), '"')
}

// equalFold reports whether two header names are equal, ignoring the case of ASCII letters.
func equalFold(a string, b []byte) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range b {
		if lower(a[i]) != lower(b[i]) {
			return false
		}
	}
	return true
}

func lower(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		c |= 0x20
	}
	return c
}

// appendCanonical appends a header name as User-Agent, whatever its letter case is.
func appendCanonical(dst, name []byte) []byte {
	start := true
	for _, c := range name {
		c = lower(c)
		if start && c >= 'a' && c <= 'z' {
			c &^= 0x20
		}
		if !isPlain(c) {
			c = '_'
		}
		dst = append(dst, c)
		start = c == '-'
	}
	return dst
}

// unsafeString returns b as a string without a copy, for use while it is encoded.
func unsafeString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
