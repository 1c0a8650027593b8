// Package textfile reads the files that users write: configurations, password files, tokens, keys and server lists.
package textfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"unicode/utf16"
)

// MaxSize is the size limit for files that have no limit of their own.
const MaxSize = 4 << 20

// Read returns the decoded content of a file of at most limit bytes. The error is an *fs.PathError.
func Read(path string, limit int64) ([]byte, error) {
	data, err := readBytes(path, limit)
	return Decode(data), err
}

func readBytes(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("longer than %d bytes", limit)}
	}
	return data, nil
}

// Decode converts text to UTF-8 with LF line endings and without a byte order mark. It recognizes UTF-16 by its byte
// order mark, or by zero bytes in the first two characters. A lone CR ends a line only in text that has no LF.
func Decode(data []byte) []byte {
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xfe")), len(data) >= 4 && data[0] != 0 && data[1]|data[3] == 0:
		data = fromUTF16(data, binary.LittleEndian)
	case bytes.HasPrefix(data, []byte("\xfe\xff")), len(data) >= 4 && data[1] != 0 && data[0]|data[2] == 0:
		data = fromUTF16(data, binary.BigEndian)
	}
	data = bytes.TrimPrefix(data, []byte("\ufeff"))
	switch {
	case !bytes.Contains(data, []byte("\r")):
		return data
	case bytes.Contains(data, []byte("\n")):
		return bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
	}
	return bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
}

func fromUTF16(data []byte, order binary.ByteOrder) []byte {
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	return []byte(string(utf16.Decode(units)))
}

// ReadTextOrDER is like Read, but leaves a file in DER encoding, such as a revocation list, unchanged.
func ReadTextOrDER(path string, limit int64) ([]byte, error) {
	data, err := readBytes(path, limit)
	if len(data) > 1 && data[0] == 0x30 && data[1]&0xf8 == 0x80 { // a sequence of 128 bytes or more, which is never UTF-8
		return data, err
	}
	return Decode(data), err
}

// Password returns the password in a file's content: without the blank lines after it, but with its own spaces.
func Password(content []byte) string {
	end := len(bytes.TrimRight(content, " \t\r\n"))
	if i := bytes.IndexAny(content[end:], "\r\n"); i >= 0 {
		content = content[:end+i]
	}
	return string(content)
}

// NoBreakSpace explains a result of FindNoBreakSpace.
const NoBreakSpace = "a no-break space (U+00A0): replace it with an ordinary space"

var noBreakSpace = regexp.MustCompile(`(?m)(?:^|[{,])[ -]*(?:["']?[\w.@/-]+["']?:?)?\x{a0}`)

// FindNoBreakSpace returns the offset of the first no-break space that seems to be in YAML's indentation or after a
// key, or -1. Text from web pages has such spaces, which YAML takes for letters.
func FindNoBreakSpace(data []byte) int {
	if m := noBreakSpace.FindIndex(data); m != nil {
		return m[1] - len("\u00a0")
	}
	return -1
}
