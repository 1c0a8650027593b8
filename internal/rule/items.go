package rule

import "bytes"

// AnyItem calls match for the comma-separated items of a header line, until it returns true. Commas within double quotes
// separate nothing. An empty line has one empty item.
func AnyItem(line []byte, match func(item []byte) bool) bool {
	for {
		end := itemEnd(line)
		if match(bytes.Trim(line[:end], " \t")) {
			return true
		}
		if end == len(line) {
			return false
		}
		line = line[end+1:]
	}
}

func itemEnd(line []byte) int {
	quoted := false
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\' && quoted:
			i++
		case c == ',' && !quoted:
			return i
		}
	}
	return len(line)
}
