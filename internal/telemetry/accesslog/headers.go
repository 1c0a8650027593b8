package accesslog

import (
	"bytes"
	"net/textproto"
	"slices"
	"unsafe"
)

// HeaderMode selects how a header is logged.
type HeaderMode uint8

// The modes.
const (
	DropHeader   HeaderMode = iota // nothing
	KeepHeader                     // the value
	RedactHeader                   // REDACTED instead of the value
)

// Headers selects the logged headers by case-insensitive name. The Common format has only Referer and User-Agent.
type Headers struct {
	Default HeaderMode
	Names   map[string]HeaderMode
}

// These limits bound what a client can write to the log with headers.
const (
	maxHeaderValue = 1024
	maxHeaderBytes = 16 << 10 // of all headers of a request and its response, encoded
)

// headerRules is a form of Headers that can be searched without allocating.
type headerRules struct {
	defaultMode HeaderMode
	named       []headerRule
}

type headerRule struct {
	name string // as it is written to the log
	mode HeaderMode
}

// credentials lists the headers that are redacted unless they are configured by name.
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

func (h *headerRules) logsAny() bool {
	for _, r := range h.named {
		if r.mode != DropHeader {
			return true
		}
	}
	return h.defaultMode != DropHeader
}

// only returns the rules for the named headers.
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

// HeaderSource is the prefix of a header's key in the log, as in Traefik.
type HeaderSource string

// The sources of headers.
const (
	RequestHeader    HeaderSource = `,"request_`    // from the client
	OriginHeader     HeaderSource = `,"origin_`     // from the backend
	DownstreamHeader HeaderSource = `,"downstream_` // to the client
)

// append appends a header as a JSON member, unless it is dropped or already present. It does not allocate.
func (h *headerRules) append(dst []byte, from HeaderSource, name, value []byte) []byte {
	mode := h.mode(name)
	if mode == DropHeader || len(dst) > maxHeaderBytes {
		return dst
	}
	before := len(dst)
	dst = append(dst, from...)
	dst = append(appendCanonical(dst, name), '"', ':')
	if bytes.Contains(dst[:before], dst[before:]) { // only the first of repeated headers is logged
		return dst[:before]
	}
	if mode == RedactHeader {
		return append(dst, `"REDACTED"`...)
	}
	return appendJSONString(dst, unsafeString(value[:min(len(value), maxHeaderValue)]))
}

// appendRequestHeader appends the quoted value of a request header from the output of AppendHeader, or "-".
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

// appendCanonical appends a header name in canonical case, such as User-Agent.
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

// unsafeString returns b as a string without copying. The result must not outlive the encoding of the record.
func unsafeString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
