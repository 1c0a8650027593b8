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

	"github.com/weirlb/weir/internal/file/textfile"
)

// fullYAML parses any YAML document into a tree. Aliases, merge keys and duplicate keys are handled here, where
// positions are known.
func (p *parser) fullYAML() *Node {
	dec := yaml.NewDecoder(bytes.NewReader(p.data))
	var first, second yaml.Node
	if err := dec.Decode(&first); err != nil {
		if !errors.Is(err, io.EOF) {
			p.yamlError(err)
		}
		return nil
	}
	switch err := dec.Decode(&second); {
	case err == nil:
		at := &second
		if len(second.Content) > 0 {
			at = second.Content[0]
		}
		p.report(Position{p.file, max(at.Line, 1), max(at.Column, 1)},
			"a second YAML document starts here; only one per file is supported")
		return nil
	case !errors.Is(err, io.EOF):
		p.yamlError(err)
		return nil
	}
	if len(first.Content) == 0 || !p.checkAliases(first.Content[0]) {
		return nil
	}
	return p.yamlNode(first.Content[0], 0, false)
}

func (p *parser) yamlPos(y *yaml.Node) Position {
	return Position{p.file, max(y.Line, 1), max(y.Column, 1)}
}

// yamlErrorLine extracts the line number from a parser error, which has it only in its message.
var yamlErrorLine = regexp.MustCompile(`^(?:yaml: )?(?:line (\d+): )?(?s:(.*))$`)

func (p *parser) yamlError(err error) {
	if at := textfile.FindNoBreakSpace(p.data); at >= 0 {
		p.report(p.locate(at), "not YAML: %s", textfile.NoBreakSpace)
		return
	}
	line, message := 0, err.Error()
	if m := yamlErrorLine.FindStringSubmatch(message); m != nil {
		message = m[2]
		line, _ = strconv.Atoi(m[1]) // 0 if there is none
	}
	if message == "did not find expected key" && p.misaligned.Line > 0 { // the library may report the start of the map
		p.report(p.misaligned, "not YAML: inconsistent indentation: the keys of a map must start in the same column, "+
			"but the enclosing map starts in column %d", p.aligned.Col)
		return
	}
	line, col, text := explainYAML(p.data, line, message)
	p.report(Position{p.file, line, col}, "%s", text)
}

// yamlNode converts a node. Unless an alias may refer to the node, as shared says for the nodes around it, its content
// is then released, so that both trees are not in memory at the same time.
func (p *parser) yamlNode(y *yaml.Node, depth int, shared bool) *Node {
	if y.Kind == yaml.AliasNode {
		y = y.Alias
	}
	n := &Node{Pos: p.yamlPos(y)}
	if depth > MaxDepth {
		if len(p.problems) == 0 {
			p.report(n.Pos, tooDeep)
		}
		return n
	}
	shared = shared || y.Anchor != ""
	switch y.Kind {
	case yaml.SequenceNode:
		n.Kind, n.Items = List, slices.Grow(n.Items, len(y.Content))
		for _, item := range y.Content {
			n.Items = append(n.Items, p.yamlNode(item, depth+1, shared))
		}
	case yaml.MappingNode:
		n.Kind, n.entries = Mapping, slices.Grow(n.entries, len(y.Content)/2)
		p.yamlEntries(n, y, depth, shared)
	case yaml.ScalarNode:
		p.yamlScalar(n, y)
	}
	if !shared {
		y.Content = nil
	}
	return n
}

// yamlEntries fills a mapping with its own keys first, and then adds the missing keys from merge keys.
func (p *parser) yamlEntries(n *Node, y *yaml.Node, depth int, shared bool) {
	var merges []*yaml.Node
	for i := 0; i+1 < len(y.Content); i += 2 {
		key, value := y.Content[i], y.Content[i+1]
		pos := p.yamlPos(key)
		switch {
		case key.Kind == yaml.ScalarNode && key.ShortTag() == "!!merge":
			merges = append(merges, value)
		case key.Kind != yaml.ScalarNode || key.ShortTag() == "!!null":
			p.report(pos, "expected a key")
		case depth == 0 && value.Anchor != "" && strings.HasPrefix(key.Value, "x-"): // it only defines the anchor
		default:
			n.add(Entry{Key: key.Value, Pos: pos, Value: p.yamlNode(value, depth+1, shared)})
		}
	}
	for _, m := range merges {
		p.yamlMerge(n, m, depth)
	}
}

func (p *parser) yamlMerge(n *Node, y *yaml.Node, depth int) {
	sources := []*Node{p.yamlNode(y, depth+1, true)}
	if sources[0].Kind == List {
		sources = sources[0].Items
	}
	for _, source := range sources {
		if source.Kind != Mapping {
			p.report(source.Pos, "<< takes a map or a list of maps, found %s", source.Describe())
			continue
		}
		if p.merged += len(source.entries); p.merged > maxMergedKeys {
			if len(p.problems) == 0 {
				p.report(n.Pos, "merge keys copy more than 4 million keys")
			}
			return
		}
		for _, e := range source.entries {
			if n.Get(e.Key) == nil {
				n.Put(e)
			}
		}
	}
}

func (p *parser) yamlScalar(n *Node, y *yaml.Node) {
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
		p.report(n.Pos, "the tag %s is not supported", Abbreviate(tag))
	}
}

// zeroBasedErrors are the messages of yaml.v3 in which lines count from 0 instead of 1.
var zeroBasedErrors = []string{
	"did not find expected <stream-start>", "did not find expected <document start>",
	"did not find expected node content",
	"did not find expected key", "did not find expected '-' indicator", "did not find expected ',' or ']'",
	"did not find expected ',' or '}'",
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
		return line, strings.IndexByte(written, '`') + 1,
			"a value cannot begin with a backtick: put it in double quotes, as in \"Host(`shop.example.com`)\""
	case message == "did not find expected key":
		return line, indented + 1,
			fmt.Sprintf("not YAML: inconsistent indentation: the keys of a map must start in the same column, here "+
				"column %d", indented+1)
	case message == "mapping values are not allowed in this context":
		return line, indented + 1, "not YAML: a second colon on the line, or the line is indented further than the " +
			"one above: put the value in quotes, or align the keys"
	}
	return line, 1, "not YAML: " + strings.ReplaceAll(message, "\n", " ")
}
