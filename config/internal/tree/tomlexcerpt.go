package tree

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"strings"

	"github.com/pelletier/go-toml/v2/unstable"
)

// tomlExpression is a header, or a key with its value.
type tomlExpression struct {
	start int    // offset of its first line
	path  string // hashes of its keys from the root; a long header must not be copied for each key
}

// tomlExpressions returns the expressions of a document up to the first syntax error, and at most limit.
func tomlExpressions(data []byte, limit int) (all []tomlExpression) {
	var syntax unstable.Parser
	syntax.Reset(data)
	for table := ""; len(all) < limit && syntax.NextExpression(); {
		expr, start := syntax.Expression(), 0
		var path []byte
		if expr.Kind == unstable.KeyValue {
			path = []byte(table)
		}
		for it := expr.Key(); it.Next(); {
			start = int(it.Node().Raw.Offset)
			path = binary.BigEndian.AppendUint64(path, maphash.Bytes(keySeed, it.Node().Data))
		}
		all = append(all, tomlExpression{bytes.LastIndexByte(data[:start], '\n') + 1, string(path)})
		if expr.Kind != unstable.KeyValue {
			table = string(path)
		}
	}
	return all
}

var keySeed = maphash.MakeSeed()

// tomlExcerpt returns a document with only one expression, given by its index, and the earlier expressions that it is
// likely to conflict with. An index after the last expression selects the syntax error. Line numbers do not change, and
// the excerpt of a valid document is valid.
func tomlExcerpt(data []byte, index int) (excerpt []byte) {
	const maxInner = 100 // expressions inside the selected table
	all := tomlExpressions(data, index+2)
	if len(all) == 0 {
		return data
	}
	index = min(index, len(all)-1)
	all[0].start = 0
	all = append(all, tomlExpression{start: len(data)})
	selected, inner := all[index].path, 0
	for i, e := range all[:index+1] {
		text := data[e.start:all[i+1].start]
		switch {
		case strings.HasPrefix(selected, e.path):
		case strings.HasPrefix(e.path, selected) && inner < maxInner:
			inner++
		default:
			text = bytes.Repeat([]byte{'\n'}, bytes.Count(text, []byte{'\n'}))
		}
		excerpt = append(excerpt, text...)
	}
	return excerpt
}
