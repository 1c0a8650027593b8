package tree

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Problem is one error or warning about a configuration.
type Problem struct {
	File    string `json:"file"`           // file name, or the flag or environment variable that has the value
	Line    int    `json:"line"`           // from 1; 0 if File is not a file
	Col     int    `json:"col"`            // from 1, in characters; 0 if File is not a file
	Path    string `json:"path"`           // the key, such as tcp.routers.x.rule; empty for the document as a whole
	Message string `json:"message"`        // what is wrong
	Hint    string `json:"hint,omitempty"` // how to fix it; may be empty
}

// Error returns the problem on one line: file:line:col: path: message (hint). It omits the empty parts.
func (p Problem) Error() string {
	var b strings.Builder
	b.WriteString(p.File)
	if p.Line > 0 {
		fmt.Fprintf(&b, ":%d:%d", p.Line, p.Col)
	}
	if b.Len() > 0 {
		b.WriteString(": ")
	}
	if p.Path != "" {
		b.WriteString(p.Path)
		b.WriteString(": ")
	}
	b.WriteString(p.Message)
	if p.Hint != "" {
		fmt.Fprintf(&b, " (%s)", p.Hint)
	}
	return b.String()
}

// Problems lists everything that is wrong with a configuration, sorted by file and
// position. As an error it is never empty.
type Problems []Problem

// Error returns one line for each problem.
func (ps Problems) Error() string {
	lines := make([]string, len(ps))
	for i, p := range ps {
		lines[i] = p.Error()
	}
	return strings.Join(lines, "\n")
}

// Position is a place in a file.
type Position struct {
	File      string
	Line, Col int
}

// Problem returns a problem at this position.
func (p Position) Problem(path, message, hint string) Problem {
	return Problem{File: p.File, Line: p.Line, Col: p.Col, Path: path, Message: message, Hint: hint}
}

// Path is the location of a value in the configuration. Text is for messages, and has the names that the user chose.
// Shape is for lookups, and has * for each name and [] for each index.
type Path struct{ Text, Shape string }

// Key returns the path of a fixed key below p.
func (p Path) Key(k string) Path {
	return Path{JoinPath(p.Text, k), JoinPath(p.Shape, k)}
}

// Name returns the path of an object below p whose name the user chose.
func (p Path) Name(n string) Path {
	return Path{JoinPath(p.Text, n), JoinPath(p.Shape, "*")}
}

// Item returns the path of an element of the list at p.
func (p Path) Item(i int) Path {
	return Path{p.Text + "[" + strconv.Itoa(i) + "]", p.Shape + "[]"}
}

// JoinPath appends the key b to the path a, which may be empty.
func JoinPath(a, b string) string {
	if a == "" {
		return b
	}
	return a + "." + b
}

// Hidden replaces secrets in a dump. The loader rejects it, so that it is never used
// as a password.
const Hidden = "(hidden)"

// PEMBegin starts every PEM block. Keys for certificates and private keys accept either a file name or PEM text.
const PEMBegin = "-----BEGIN"

// IsPEM reports whether a value is PEM text and not a file name.
func IsPEM(value string) bool { return strings.Contains(value, PEMBegin) }

// Abbreviate prepares a value for an error message. It limits the length, and hides credentials in URLs as well as PEM
// text, which may be a private key.
func Abbreviate(s string) string {
	const maxLen = 80
	if IsPEM(s) {
		return "PEM text"
	}
	if urlLike.MatchString(s) {
		s = HideURL(s)
	}
	if len(s) <= maxLen {
		return s
	}
	return s[:maxLen] + "..."
}

var (
	urlScheme = regexp.MustCompile(`^[^:/?#@]*:/+`)
	// urlLike matches values that have a scheme, a password or a query.
	urlLike = regexp.MustCompile(`(?s)^\s*[A-Za-z][\w+.-]*:/|:.*@|\?[\w.%-]+=`)
)

// HideURL hides the user information, query and fragment of a URL or path. The URL may be invalid, for example because
// its password contains a slash or a question mark, so HideURL hides more if the URL is ambiguous.
func HideURL(text string) string {
	scheme := urlScheme.FindString(text)
	rest, query := text[len(scheme):], ""
	if i := strings.IndexAny(rest, "?#"); i >= 0 && i < len(rest)-1 {
		if strings.Contains(rest[i:], "@") && couldBeUser(scheme, rest[:i]) {
			return scheme + Hidden
		}
		rest, query = rest[:i], rest[i:i+1]+Hidden
	}
	if i := strings.LastIndexByte(rest, '@'); i >= 0 && couldBeUser(scheme, rest[:i]) {
		rest = Hidden + rest[i:]
	}
	return scheme + rest + query
}

// couldBeUser reports whether the text after a scheme could be user information, as opposed to a host and a path.
func couldBeUser(scheme, text string) bool {
	return strings.ContainsAny(text, ":@") || (!strings.Contains(text, "/") && !strings.HasSuffix(scheme, "///"))
}
