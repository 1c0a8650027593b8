package filegraph

import (
	"bytes"
	"slices"
	"strings"
)

// outline divides a YAML text in block style into parts of whole lines. The first part has the leading comments. Each
// router, service and middleware is a part, with the comments that follow it. The text before, between and after the
// sections with these objects is the frame, which has one part for each gap.
//
// An outline relies on indentation alone, so it has to be checked against the parser's result.
type outline struct {
	parts    []part // followed by an element for the end of the text
	sections []section
}

// part says where a part starts, both in the text and in the summary of the objects.
type part struct{ offset, line, definition, reference int32 }

// section is a map of objects, such as http.routers.
type section struct {
	heading
	first, end int // its objects are parts[first:end]
}

type heading struct {
	protocol, kind string
	indent         int // of the names of the objects
}

func (o *outline) textOf(text []byte, i int) []byte {
	return text[o.parts[i].offset:o.parts[i+1].offset]
}

func (o *outline) hasSection(protocol, kind string) bool {
	return slices.ContainsFunc(o.sections, func(s section) bool { return s.protocol == protocol && s.kind == kind })
}

// splitter builds an outline line by line.
type splitter struct {
	outline
	here       part
	current    heading // indent is 0 outside a section
	kindIndent int     // of the keys directly below the protocol
	ambiguous  bool    // a protocol or kind has capital letters, so the loader may merge its objects into others
}

// split returns the outline of a text. expected estimates the number of parts.
func split(text []byte, expected int) outline {
	s := splitter{here: part{line: 1}}
	s.parts = append(make([]part, 0, expected), s.here)
	content := trimBOM(text)
	s.here.offset = int32(len(text) - len(content))
	for line := range bytes.Lines(content) {
		indent := 0
		for indent < len(line)-1 && line[indent] == ' ' {
			indent++
		}
		if c := line[indent]; c != '\n' && c != '\r' && c != ' ' && c != '#' {
			s.addLine(indent, line[indent:])
		}
		s.here.offset += int32(len(line))
		s.here.line++
	}
	s.addLine(0, nil)
	if s.parts = append(s.parts, s.here); s.ambiguous {
		s.sections = nil
	}
	return s.outline
}

func (s *splitter) addLine(indent int, content []byte) {
	switch h := &s.current; {
	case h.indent > 0 && indent > h.indent:
	case h.indent > 0 && indent == h.indent:
		s.parts = append(s.parts, s.here)
	case h.indent > 0:
		s.sections[len(s.sections)-1].end = len(s.parts)
		h.kind, h.indent = "", 0
		fallthrough
	case len(s.parts) == 1:
		s.parts = append(s.parts, s.here)
		s.addLine(indent, content)
	case indent == 0:
		*h, s.kindIndent = heading{protocol: s.bareKey(content)}, 0
	case s.kindIndent == 0 || indent <= s.kindIndent:
		h.kind, s.kindIndent = s.bareKey(content), indent
	case isProtocol(h.protocol) && isKind(h.kind):
		h.indent = indent
		s.sections = append(s.sections, section{heading: *h, first: len(s.parts)})
		s.parts = append(s.parts, s.here)
	}
}

func trimBOM(text []byte) []byte { return bytes.TrimPrefix(text, []byte("\ufeff")) }

// bareKey returns the key of a line that has no value, or "".
func (s *splitter) bareKey(line []byte) string {
	line, _, _ = bytes.Cut(line, []byte(" #"))
	written, value, found := bytes.Cut(line, []byte(":"))
	key := string(bytes.Trim(written, `"' `))
	if lower := strings.ToLower(key); lower != key && (isProtocol(lower) || isKind(lower)) {
		s.ambiguous = true
	}
	if !found || len(bytes.TrimSpace(value)) > 0 {
		return ""
	}
	return key
}

// hasPlainLines reports whether a text has no template actions, and only line breaks that split recognizes.
func hasPlainLines(text []byte) bool {
	contains := func(s string) bool { return bytes.Contains(text, []byte(s)) }
	return !slices.ContainsFunc([]string{"{{", "\u0085", "\u2028", "\u2029"}, contains) &&
		bytes.Count(text, []byte("\r")) == bytes.Count(text, []byte("\r\n"))
}
