package variable

import (
	"errors"
	"regexp"
	"slices"
)

// Source supplies the values of a request.
type Source interface {
	// Append appends the value of a variable. name is its argument, such as the name of a header.
	Append(dst []byte, id ID, name string) []byte
}

const (
	maxExpanded = 256 << 10 // bytes of all results between two calls of Release
	maxStored   = 64 << 10  // bytes of all custom variables and groups of a request
	maxPieces   = 1024      // of one result, and of all custom variables
	maxReused   = 4 << 10   // larger buffers are not kept
)

// Errors of an expansion.
var (
	ErrTooLong = errors.New("the values of variables are too long")
	ErrURL     = errors.New("the value of a variable would change the structure of a URL")
)

// Scope holds the variables of one request, and buffers that later requests reuse.
type Scope struct {
	Source Source
	Host   []byte              // the client's Host header, if it has been replaced
	Auth   map[string][]string // the headers of the last authorization response
	Err    error               // set by a failed expansion, whose result must not be used

	groups [9]piece
	custom []binding
	stored []byte  // the text of groups and custom
	pieces []piece // of the current expansion
	out    []byte
}

// binding is one piece of a custom variable.
type binding struct {
	name string
	piece
}

// Reset prepares the scope for another request.
func (s *Scope) Reset() {
	s.Release()
	clear(s.custom)
	*s = Scope{Host: reuse(s.Host), custom: s.custom[:0], stored: reuse(s.stored), pieces: s.pieces, out: s.out}
}

// Clone returns a scope with the same variables, whose changes do not affect s.
func (s *Scope) Clone() *Scope {
	return &Scope{Source: s.Source, Host: s.Host, Auth: s.Auth, groups: s.groups, custom: slices.Clone(s.custom)}
}

// Release invalidates all results of expansions.
func (s *Scope) Release() {
	clear(s.pieces)
	s.out = reuse(s.out)
}

func reuse(b []byte) []byte {
	if cap(b) > maxReused {
		return nil
	}
	return b[:0]
}

// resolve returns the values of a template's parts. The list is valid until the next call.
func (s *Scope) resolve(t Template) []piece {
	clear(s.pieces)
	s.pieces = s.pieces[:0]
	size := 0
	for i := range t.parts {
		p, first := &t.parts[i], len(s.pieces)
		s.addPieces(p)
		for n := first; n < len(s.pieces); n++ {
			start := len(s.out)
			if p.escape {
				s.out = appendEscaped(s.out, s.pieces[n].text, "")
				s.pieces[n] = piece{s.out[start:], encoded}
			}
			size += len(s.pieces[n].text)
		}
		if len(s.out)+size > maxExpanded || len(s.pieces) > maxPieces {
			s.Err = ErrTooLong
			return nil
		}
	}
	return s.pieces
}

func (s *Scope) addPieces(p *part) {
	switch p.id {
	case none:
		s.pieces = append(s.pieces, p.piece)
	case group:
		s.pieces = append(s.pieces, s.groups[p.name[0]-'1'])
	case custom:
		for i := range s.custom {
			if s.custom[i].name == p.name {
				s.pieces = append(s.pieces, s.custom[i].piece)
			}
		}
	default:
		start := len(s.out)
		s.out = s.Source.Append(s.out, p.id, p.name)
		s.pieces = append(s.pieces, piece{s.out[start:], p.kind})
	}
}

// Set sets a custom variable. Its parts are escaped when it is used, as if the template were written there.
func (s *Scope) Set(name string, t Template) { s.bind(name, s.resolve(t)...) }

func (s *Scope) bind(name string, pieces ...piece) {
	s.custom = slices.DeleteFunc(s.custom, func(b binding) bool { return b.name == name })
	if len(s.custom)+len(pieces) > maxPieces {
		s.Err = ErrTooLong
		return
	}
	for _, p := range pieces {
		s.custom = append(s.custom, binding{name, s.store(p)})
	}
}

func (s *Scope) store(p piece) piece {
	start := len(s.stored)
	if start+len(p.text) > maxStored {
		s.Err = ErrTooLong
		return piece{}
	}
	s.stored = append(s.stored, p.text...)
	return piece{s.stored[start:], p.kind}
}

// Match reports whether the expanded template matches. If so, the pattern's groups replace the current groups, unless
// it has none. A named group also sets a custom variable.
func (s *Scope) Match(t Template, pattern *regexp.Regexp) bool {
	subject := piece{text: s.Expand(t, Raw)}
	for _, p := range s.pieces {
		if len(s.pieces) == 1 || p.kind.isPath() {
			subject.kind = p.kind
		}
	}
	return s.match(subject, pattern)
}

// MatchTrusted is like Match for text from a server, whose groups need no escaping.
func (s *Scope) MatchTrusted(text []byte, pattern *regexp.Regexp) bool {
	return s.match(piece{text, literal}, pattern)
}

func (s *Scope) match(subject piece, pattern *regexp.Regexp) bool {
	if pattern.NumSubexp() == 0 {
		return pattern.Match(subject.text)
	}
	m := pattern.FindSubmatchIndex(subject.text)
	if m == nil {
		return false
	}
	clear(s.groups[:])
	for i, name := range pattern.SubexpNames()[1:] {
		p := piece{subject.text[max(m[2*i+2], 0):max(m[2*i+3], 0)], subject.kind}
		if i < len(s.groups) {
			s.groups[i] = s.store(p)
		}
		if name != "" {
			s.bind(name, p)
		}
	}
	return true
}
