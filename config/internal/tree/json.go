package tree

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"unicode/utf8"
)

// jsonReader converts a valid JSON document. The YAML parser cannot be used for JSON: it rejects tabs and some escapes,
// and accepts much that is not JSON. The tokens of encoding/json would take five times as long.
type jsonReader struct {
	*parser
	at   int // offset of the next byte
	keys sharedKeys
}

func (p *parser) json() *Node {
	r := &jsonReader{parser: p, keys: make(sharedKeys)}
	if !json.Valid(p.data) {
		r.explain()
		return nil
	}
	return r.value(0)
}

// skip moves to the next token and returns its position.
func (r *jsonReader) skip() Position {
	for r.at < len(r.data) && (r.data[r.at] <= ' ' || r.data[r.at] == ',' || r.data[r.at] == ':') {
		r.at++
	}
	return r.locate(r.at)
}

// value reads one value. It returns nil after a problem; nothing can be read after that.
func (r *jsonReader) value(depth int) *Node {
	n := &Node{Pos: r.skip()}
	if depth > MaxDepth {
		r.report(n.Pos, tooDeep)
		return nil
	}
	switch r.data[r.at] {
	case '[':
		n.Kind = List
		return r.container(n, depth)
	case '{':
		n.Kind = Mapping
		return r.container(n, depth)
	case '"':
		n.Kind, n.Value = Text, string(r.text())
		return n
	}
	start := r.at
	for r.at < len(r.data) && r.data[r.at] > ' ' && strings.IndexByte(",]}", r.data[r.at]) < 0 {
		r.at++
	}
	switch word := string(r.data[start:r.at]); {
	case word == "null":
		if r.spellsNull {
			n.Value = word
		}
	case word == "true", word == "false":
		n.Kind, n.Value = Boolean, word
	case strings.ContainsAny(word, ".eE"):
		n.Kind, n.Value = Float, word
	default:
		n.Kind, n.Value = Integer, word
	}
	return n
}

// text reads a string. The result may be a part of the document.
func (r *jsonReader) text() []byte {
	start, escaped := r.at, false
	for r.at++; r.data[r.at] != '"'; r.at++ {
		if r.data[r.at] == '\\' {
			escaped = true
			r.at++
		}
	}
	r.at++
	if !escaped {
		return r.data[start+1 : r.at-1]
	}
	var text string
	_ = json.Unmarshal(r.data[start:r.at], &text) // the document is valid
	return []byte(text)
}

func (r *jsonReader) container(n *Node, depth int) *Node {
	for r.at++; ; {
		e := Entry{Pos: r.skip()}
		if c := r.data[r.at]; c == ']' || c == '}' {
			r.at++
			return n
		}
		if n.Kind == Mapping {
			e.Key = r.keys.intern(r.text())
		}
		if e.Value = r.value(depth + 1); e.Value == nil {
			return nil
		}
		if n.Kind == Mapping {
			n.add(e)
		} else {
			n.Items = append(n.Items, e.Value)
		}
	}
}

// explain reports why the document is invalid.
func (r *jsonReader) explain() {
	dec := json.NewDecoder(bytes.NewReader(r.data))
	dec.UseNumber()
	for depth := 0; ; {
		here := r.skip()
		token, err := dec.Token()
		r.at = int(dec.InputOffset())
		switch {
		case err != nil:
			r.failed(err)
			return
		case token == json.Delim(']'), token == json.Delim('}'):
			depth--
		case depth > MaxDepth:
			r.report(here, tooDeep)
			return
		case token == json.Delim('['), token == json.Delim('{'):
			depth++
		}
		if depth == 0 {
			r.report(r.skip(), "something follows the document")
			return
		}
	}
}

func (r *jsonReader) failed(err error) {
	at, message := len(r.data), err.Error()
	var syntax *json.SyntaxError
	switch {
	case errors.As(err, &syntax):
		read := r.data[:min(int(syntax.Offset), len(r.data))] // it ends with the invalid character
		_, size := utf8.DecodeLastRune(read)
		at = len(read) - size
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		message = "the document ends too early"
	}
	if cause := explainForeignSyntax(r.data, at); cause != "" {
		r.report(r.locate(at), "%s", cause)
		return
	}
	r.report(r.locate(at), "not JSON: %s", message)
}

// explainForeignSyntax explains a character that is valid in other formats but not in JSON. It returns "" for any other
// character.
func explainForeignSyntax(data []byte, at int) string {
	if at >= len(data) {
		return ""
	}
	switch data[at] {
	case '`':
		return "a Markdown code fence: remove this line and the one at the end"
	case '/', '#':
		return "JSON has no comments: remove it, or give the file the ending .yaml"
	case ',':
		if next := bytes.TrimLeft(data[at+1:], " \t\r\n"); len(next) > 0 && (next[0] == '}' || next[0] == ']') {
			return "JSON has no comma after the last value: remove this comma"
		}
	}
	return ""
}
