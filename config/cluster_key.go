package config

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/weirlb/weir/internal/file/textfile"
)

// ParseClusterKeys parses a cluster.keyFile: one base64 key per line, the first of
// which encrypts. Empty lines and lines that start with # are ignored. The error is a
// [Problems] with file name and lines; it never contains keys.
func ParseClusterKeys(file string, text []byte) ([][]byte, error) {
	var problems Problems
	fail := func(line, col int, message, hint string) {
		problems = append(problems, Problem{File: file, Line: line, Col: col, Message: message, Hint: hint})
	}
	var keys [][]byte
	var lines []int // line number of each key
	number := 0
	for raw := range bytes.Lines(textfile.Decode(text)) {
		number++
		line := bytes.TrimSpace(raw)
		if len(line) == 0 || line[0] == '#' {
			continue
		}
		col := 1 + utf8.RuneCount(raw[:bytes.Index(raw, line)])
		key, err := decodeKey(string(line))
		same := slices.IndexFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
		var corrupt base64.CorruptInputError
		switch {
		case errors.As(err, &corrupt):
			fail(number, col+int(corrupt), "not base64", keyHint)
		case len(key) < MinClusterKey:
			fail(number, col, fmt.Sprintf("a key of %s, at least %d are needed", plural(len(key), "byte"), MinClusterKey), keyHint)
		case same >= 0:
			fail(number, col, fmt.Sprintf("the same key as in line %d", lines[same]), "remove one of them")
		case len(keys) == MaxClusterKeys:
			fail(number, col, fmt.Sprintf("more than %d keys", MaxClusterKeys), "remove those that are no longer used for encryption")
		default:
			keys, lines = append(keys, key), append(lines, number)
		}
	}
	if len(keys) == 0 && len(problems) == 0 {
		fail(max(number, 1), 1, "holds no key", keyHint)
	}
	if err := asError(problems); err != nil {
		return nil, err
	}
	return keys, nil
}

// decodeKey decodes standard base64, with or without the padding.
func decodeKey(s string) ([]byte, error) {
	return base64.RawStdEncoding.Strict().DecodeString(strings.TrimRight(s, "="))
}
