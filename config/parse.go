package config

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/weirlb/weir/internal/file/textfile"
)

// formats maps file name extensions to formats. Without an extension, as for a pipe,
// the format is YAML.
var formats = map[string]string{
	".yaml": "yaml", ".yml": "yaml", "": "yaml",
	".toml": "toml",
	".json": "json",
}

// formatOf returns the format of a file by its name, or "" if it is not supported.
func formatOf(name string) string {
	return formats[strings.ToLower(filepath.Ext(name))]
}

// Parse parses one document. The extension of name determines the format: YAML, TOML
// or JSON. Flags and environment variables are ignored. The error is a [Problems].
func Parse(name string, data []byte) (*Config, error) {
	root, problems := parseDocument(name, data)
	if len(problems) == 0 && isNothing(root) {
		problems = Problems{{File: name, Line: 1, Col: 1, Message: "the document is empty"}}
	}
	if len(problems) > 0 {
		return nil, problems.orNil()
	}
	cfg, err := assembly{root: root, installs: root.get("providers") != nil, override: func(*Config, *decoder) {}}.assemble()
	if err == nil {
		cfg.texts = []Text{{name, data}}
	}
	return cfg, err
}

// parseDocument parses a document into a tree, which is empty if the document has only
// comments. The tree is usable only if there are no problems.
func parseDocument(name string, data []byte) (*node, Problems) {
	data, problem := decodeText(name, data)
	if problem != "" {
		return nil, Problems{{File: name, Line: 1, Col: 1, Message: problem}}
	}
	b := newBuilder(name, data)
	var root *node
	if isTemplate(data) {
		root = b.rendered()
		if len(b.problems) > 0 { // Traefik renders no file that it starts with
			literal := newBuilder(name, data)
			if tree := literal.parse(); len(literal.problems) == 0 && tree != nil && tree.startsTraefik() {
				return tree, nil
			}
		}
	} else {
		root = b.parse()
	}
	if isNothing(root) {
		return &node{kind: mapping, pos: position{name, 1, 1}}, b.problems
	}
	if len(b.problems) == 0 && root.kind != mapping {
		b.report(root.pos, "expected a map of sections, found %s", root.describe())
	}
	return root, b.problems
}

// startsTraefik reports whether a file names providers, and has no braces in what reaches clients and servers.
func (n *node) startsTraefik() bool {
	named := false
	for _, e := range n.entries {
		named = named || strings.EqualFold(e.key, "providers")
		if joinable[strings.ToLower(e.key)] && e.value.hasBraces() {
			return false
		}
	}
	return named
}

func (n *node) hasBraces() bool {
	in := func(entries []entry) bool {
		return slices.ContainsFunc(entries, func(e entry) bool { return strings.Contains(e.key, actionStart) || e.value.hasBraces() })
	}
	return strings.Contains(n.value, actionStart) || slices.ContainsFunc(n.items, (*node).hasBraces) || in(n.entries) || in(n.duplicates)
}

// parse parses the text of the builder. It returns nil if there is nothing in it.
func (b *builder) parse() *node {
	if at := invalidUTF8(b.data); at >= 0 {
		b.report(b.locate(at), "not UTF-8 text: save the file as UTF-8")
		return nil
	}
	switch formatOf(b.file) {
	case "toml":
		return b.toml()
	case "json":
		return b.json()
	}
	return b.yaml()
}

// isNothing reports whether a document has no content, for example only comments.
func isNothing(root *node) bool {
	return root == nil || root.kind == null || root.kind == mapping && len(root.entries) == 0
}

// decodeText converts a document to UTF-8 with LF line endings, or returns why the document cannot be parsed.
func decodeText(name string, raw []byte) (data []byte, problem string) {
	switch data = textfile.Decode(raw); {
	case formatOf(name) == "":
		return nil, "unsupported file name: use .yaml, .yml, .toml or .json"
	case max(len(raw), len(data)) > maxDocument: // raw may be truncated, and decoding may shorten it
		return nil, "longer than 16 MiB"
	case len(bytes.TrimSpace(data)) == 0:
		return nil, "the document is empty"
	}
	return data, ""
}

// invalidUTF8 returns the offset of the first byte that is not valid UTF-8, or -1.
func invalidUTF8(data []byte) int {
	if utf8.Valid(data) {
		return -1
	}
	for at := 0; at < len(data); {
		r, size := utf8.DecodeRune(data[at:])
		if r == utf8.RuneError && size == 1 {
			return at
		}
		at += size
	}
	return -1
}
