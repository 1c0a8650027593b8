package tree

import "go.yaml.in/yaml/v3"

// Limits on the size of a document in memory. They keep any document near the cost of an ordinary one of MaxSize bytes,
// and allow an anchor with 40 values to be shared by 50,000 services.
const (
	maxValues       = 2_000_000 // written in the document
	maxAliasedNodes = 2_000_000 // values that aliases repeat
	maxAliasedText  = 32 << 20  // bytes in the keys and values that aliases repeat
	maxMergedKeys   = 4_000_000 // keys that merge keys copy, counted at each level of nesting
)

// A small document has a lower limit than maxAliasedNodes, because a directory can have thousands of files.
const (
	freeAliasedNodes    = 100_000
	aliasedNodesPerByte = 10
)

// estimateValues returns about how many values a document has, without parsing it: the number of places where a line,
// an element of a list, or a member of a map begins. The parsers need hundreds of bytes for each value, and a value can
// be written in two.
func estimateValues[T string | []byte](data T) (n int) {
	expected := true
	for i := range len(data) {
		switch c := data[i]; c {
		case ' ', '\t':
		case '\n', '\r', ',':
			expected = true
		case ']', '}', '#':
			expected = false
		default:
			if expected {
				n++
			}
			beforeSpace := i+1 < len(data) && data[i+1] <= ' '
			// YAML also breaks lines at U+0085, U+2028 and U+2029, which end with these bytes.
			expected = c == '[' || c == '{' || (beforeSpace && (c == '-' || c == '?')) || c == 0x85 || c == 0xa8 ||
				c == 0xa9
		}
	}
	return n
}

// yamlSize is the size of a YAML node after its aliases have been expanded.
type yamlSize struct{ nodes, text int }

// add adds another size. It saturates above the limits, because a few lines can describe more nodes than an int holds.
func (s *yamlSize) add(other yamlSize) {
	s.nodes, s.text = min(s.nodes+other.nodes, maxAliasedNodes+1), min(s.text+other.text, maxAliasedText+1)
}

// aliasCheck measures what the aliases of a document expand to, in time proportional to the document as it is written.
type aliasCheck struct {
	*parser
	anchors map[*yaml.Node]yamlSize // the anchors that have been measured completely
	aliased yamlSize
}

// checkAliases reports whether the aliases of a document are within the limits.
func (p *parser) checkAliases(root *yaml.Node) bool {
	c := aliasCheck{parser: p, anchors: make(map[*yaml.Node]yamlSize)}
	_, ok := c.measure(root)
	return ok
}

func (c *aliasCheck) measure(y *yaml.Node) (size yamlSize, ok bool) {
	if y.Kind == yaml.AliasNode {
		return c.alias(y)
	}
	size = yamlSize{1, len(y.Value)}
	for i, child := range y.Content {
		inner, ok := c.measure(child)
		if !ok {
			return size, false
		}
		if y.Kind == yaml.MappingNode && i%2 == 0 {
			inner.nodes-- // a key is not a node of the tree
		}
		size.add(inner)
	}
	if y.Anchor != "" {
		c.anchors[y] = size
	}
	return size, true
}

func (c *aliasCheck) alias(y *yaml.Node) (size yamlSize, ok bool) {
	size, complete := c.anchors[y.Alias]
	c.aliased.add(size)
	switch pos := c.yamlPos(y); {
	case !complete:
		c.report(pos, "the alias *%s is inside its own anchor", Abbreviate(y.Value))
	case c.aliased.nodes > maxAliasedNodes:
		c.report(pos, "aliases repeat more than 2 million values")
	case c.aliased.nodes > freeAliasedNodes+aliasedNodesPerByte*len(c.data):
		c.report(pos, "aliases repeat more than 100,000 values, plus 10 for each byte of the document")
	case c.aliased.text > maxAliasedText:
		c.report(pos, "aliases repeat more than 32 MiB of text")
	default:
		return size, true
	}
	return size, false
}
