package tree

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// yaml parses a YAML document into a tree. Aliases, merge keys and duplicate keys are handled here,
// where positions are known.
func (b *builder) yaml() *Node {
	dec := yaml.NewDecoder(bytes.NewReader(b.data))
	var first, second yaml.Node
	if err := dec.Decode(&first); err != nil {
		if !errors.Is(err, io.EOF) {
			b.yamlError(err)
		}
		return nil
	}
	switch err := dec.Decode(&second); {
	case err == nil:
		at := &second
		if len(second.Content) > 0 {
			at = second.Content[0]
		}
		b.report(Position{b.file, max(at.Line, 1), max(at.Column, 1)}, "a second YAML document starts here; only one per file is supported")
		return nil
	case !errors.Is(err, io.EOF):
		b.yamlError(err)
		return nil
	}
	if len(first.Content) == 0 {
		return nil
	}
	return b.yamlNode(first.Content[0], 0, false)
}

// yamlErrorLine extracts the line from a message of the parser, which provides it nowhere else.
var yamlErrorLine = regexp.MustCompile(`^(?:yaml: )?(?:line (\d+): )?(?s:(.*))$`)

func (b *builder) yamlError(err error) {
	line, message := 0, err.Error()
	if m := yamlErrorLine.FindStringSubmatch(message); m != nil {
		message = m[2]
		line, _ = strconv.Atoi(m[1]) // 0 if there is none
	}
	line, col, text := explainYAML(b.data, line, message)
	b.report(Position{b.file, line, col}, "%s", text)
}

// yamlNode converts a node. aliased is true for nodes reached through an alias, whose number is
// limited: a small file can create exponentially many.
func (b *builder) yamlNode(y *yaml.Node, depth int, aliased bool) *Node {
	n := &Node{Pos: Position{b.file, max(y.Line, 1), max(y.Column, 1)}}
	if aliased {
		b.aliased++
	}
	if depth > MaxDepth || b.aliased > maxAliased {
		if len(b.problems) == 0 {
			b.report(n.Pos, "nested too deeply, or aliases that repeat too much")
		}
		return n
	}
	switch y.Kind {
	case yaml.AliasNode:
		return b.yamlNode(y.Alias, depth+1, true)
	case yaml.SequenceNode:
		n.Kind = List
		for _, item := range y.Content {
			n.Items = append(n.Items, b.yamlNode(item, depth+1, aliased))
		}
	case yaml.MappingNode:
		n.Kind = Mapping
		b.yamlEntries(n, y, depth, aliased)
	case yaml.ScalarNode:
		b.yamlScalar(n, y)
	}
	return n
}

// yamlEntries fills a mapping: first with its own keys, then with missing ones from merge keys.
func (b *builder) yamlEntries(n *Node, y *yaml.Node, depth int, aliased bool) {
	var merges []*yaml.Node
	for i := 0; i+1 < len(y.Content); i += 2 {
		key, value := y.Content[i], y.Content[i+1]
		pos := Position{b.file, max(key.Line, 1), max(key.Column, 1)}
		switch {
		case key.Kind == yaml.ScalarNode && key.ShortTag() == "!!merge":
			merges = append(merges, value)
		case key.Kind != yaml.ScalarNode || key.ShortTag() == "!!null":
			b.report(pos, "expected a key")
		default:
			n.add(Entry{Key: key.Value, Pos: pos, Value: b.yamlNode(value, depth+1, aliased)})
		}
	}
	for _, m := range merges {
		b.yamlMerge(n, m, depth)
	}
}

func (b *builder) yamlMerge(n *Node, y *yaml.Node, depth int) {
	sources := []*Node{b.yamlNode(y, depth+1, true)}
	if sources[0].Kind == List {
		sources = sources[0].Items
	}
	for _, source := range sources {
		if source.Kind != Mapping {
			b.report(source.Pos, "<< takes a map or a list of maps, found %s", source.Describe())
			continue
		}
		for _, e := range source.entries {
			if n.Get(e.Key) == nil {
				n.Put(e)
			}
		}
	}
}

func (b *builder) yamlScalar(n *Node, y *yaml.Node) {
	n.Value = y.Value
	switch tag := y.ShortTag(); tag {
	case "!!str":
		n.Kind = Text
	case "!!int":
		n.Kind = Integer
	case "!!float":
		n.Kind = Float
		if strings.Trim(y.Value, "0123456789") == "" {
			n.Kind = Integer // too large for the parser; the decoder reports it as out of range
		}
	case "!!bool":
		n.Kind = Boolean
	case "!!timestamp":
		n.Kind = Timestamp
	case "!!null":
		n.Kind = Null
	case "!!merge":
		n.Kind = Text
	default:
		b.report(n.Pos, "the tag %s is not supported", Abbreviate(tag))
	}
}

// zeroBasedErrors are the messages of yaml.v3 in which lines count from 0 instead of 1.
var zeroBasedErrors = []string{
	"did not find expected <stream-start>", "did not find expected <document start>", "did not find expected node content",
	"did not find expected key", "did not find expected '-' indicator", "did not find expected ',' or ']'", "did not find expected ',' or '}'",
}

// explainYAML returns the position and a plain description of a syntax error, derived from the line that
// the parser reports.
func explainYAML(data []byte, line int, message string) (at int, col int, text string) {
	if line > 0 && slices.Contains(zeroBasedErrors, message) {
		line++
	}
	lines := bytes.SplitAfterN(bytes.TrimRight(data, " \t\r\n"), []byte("\n"), line+1)
	line = min(max(line, 1), len(lines)) // errors at the end are reported after the last line
	written := strings.TrimRight(string(lines[line-1]), "\r\n")
	indented := len(written) - len(strings.TrimLeft(written, " \t"))
	tab := strings.IndexByte(written[:indented], '\t')
	_, value, _ := strings.Cut(written, ": ")
	value = strings.TrimSpace(value)
	switch {
	case tab >= 0:
		return line, tab + 1, "the line is indented with a tab: YAML requires spaces"
	case strings.HasPrefix(written, "```"):
		return line, 1, "a Markdown code fence: remove this line and the one at the end"
	case strings.HasPrefix(value, "`"):
		return line, strings.IndexByte(written, '`') + 1, "a value cannot begin with a backtick: put it in double quotes, as in \"Host(`shop.example.com`)\""
	case message == "did not find expected key":
		return line, indented + 1, fmt.Sprintf("not YAML: inconsistent indentation: the keys of a map must start in the same column, here column %d", indented+1)
	case message == "mapping values are not allowed in this context":
		return line, indented + 1, "not YAML: a second colon on the line, or the line is indented further than the one above: put the value in quotes, or align the keys"
	}
	return line, 1, "not YAML: " + strings.ReplaceAll(message, "\n", " ")
}
