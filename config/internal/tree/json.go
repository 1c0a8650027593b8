package tree

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
)

// jsonReader reads a JSON document token by token. The YAML parser cannot be used for JSON: it rejects tabs and some
// escapes, and accepts much that is not JSON.
type jsonReader struct {
	*parser
	dec *json.Decoder
}

func (p *parser) json() *Node {
	r := &jsonReader{p, json.NewDecoder(bytes.NewReader(p.data))}
	r.dec.UseNumber()
	root := r.next(0)
	if root == nil {
		return nil
	}
	after := r.here()
	if _, err := r.dec.Token(); !errors.Is(err, io.EOF) {
		r.report(after, "something follows the document")
		return nil
	}
	return root
}

// here returns the position of the next token.
func (r *jsonReader) here() Position {
	at := int(r.dec.InputOffset())
	at += len(r.data[at:]) - len(bytes.TrimLeft(r.data[at:], " \t\r\n,:"))
	return r.locate(at)
}

// next reads one value. It returns nil after a problem; nothing can be read after that.
func (r *jsonReader) next(depth int) *Node {
	n := &Node{Pos: r.here()}
	token, err := r.dec.Token()
	switch {
	case err != nil:
		r.failed(err)
		return nil
	case depth > MaxDepth:
		r.report(n.Pos, "nested too deeply")
		return nil
	}
	switch t := token.(type) {
	case json.Delim:
		return r.container(n, t, depth)
	case string:
		n.Kind, n.Value = Text, t
	case json.Number:
		n.Kind, n.Value = Integer, t.String()
		if strings.ContainsAny(n.Value, ".eE") {
			n.Kind = Float
		}
	case bool:
		n.Kind, n.Value = Boolean, "false"
		if t {
			n.Value = "true"
		}
	}
	return n
}

func (r *jsonReader) container(n *Node, open json.Delim, depth int) *Node {
	n.Kind = List
	if open == '{' {
		n.Kind = Mapping
	}
	for r.dec.More() {
		e := Entry{Pos: r.here()}
		if n.Kind == Mapping {
			token, err := r.dec.Token()
			if err != nil {
				r.failed(err)
				return nil
			}
			e.Key, _ = token.(string)
		}
		if e.Value = r.next(depth + 1); e.Value == nil {
			return nil
		}
		if n.Kind == Mapping {
			n.add(e)
		} else {
			n.Items = append(n.Items, e.Value)
		}
	}
	if _, err := r.dec.Token(); err != nil {
		r.failed(err)
		return nil
	}
	return n
}

func (r *jsonReader) failed(err error) {
	at, message := len(r.data), err.Error()
	var syntax *json.SyntaxError
	switch {
	case errors.As(err, &syntax):
		at = int(syntax.Offset)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		message = "the document ends too early"
	}
	for _, at := range [...]int{at - 1, at} { // the offset points at the character or just after it
		if cause := explainForeignSyntax(r.data, at); cause != "" {
			r.report(r.locate(at), "%s", cause)
			return
		}
	}
	r.report(r.locate(at), "not JSON: %s", message)
}

// explainForeignSyntax explains a character that is valid in other formats but not in JSON. It returns "" for any other
// character.
func explainForeignSyntax(data []byte, at int) string {
	if at < 0 || at >= len(data) {
		return ""
	}
	switch data[at] {
	case '`':
		return "a Markdown code fence: remove this line and the one at the end"
	case '/', '#':
		return "JSON has no comments: remove it, or give the file the ending .yaml"
	case '}', ']':
		if before := bytes.TrimRight(data[:at], " \t\r\n"); bytes.HasSuffix(before, []byte{','}) {
			return "JSON has no comma after the last value: remove the one before this bracket"
		}
	}
	return ""
}
