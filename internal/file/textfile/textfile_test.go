package textfile

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestDecode(t *testing.T) {
	const want = "anna:pässword\nbob:🔑\n"
	encodings := map[string]func(string) []byte{"UTF-8": func(s string) []byte { return []byte(s) }}
	for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
		encodings[order.String()] = func(s string) (data []byte) {
			for _, unit := range utf16.Encode([]rune(s)) {
				data = order.AppendUint16(data, unit)
			}
			return data
		}
	}
	for name, encode := range encodings {
		for _, mark := range []string{"", "\ufeff"} {
			for _, ending := range []string{"\n", "\r\n", "\r"} {
				if got := Decode(encode(mark + strings.ReplaceAll(want, "\n", ending))); string(got) != want {
					t.Errorf("%s, mark %q, line ending %q: got %q", name, mark, ending, got)
				}
			}
		}
	}
}

func TestRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	if _, err := Read(path, 8); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing file: %v", err)
	}
	if err := os.WriteFile(path, []byte("secret\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := Read(path, 8); err != nil || string(got) != "secret\n" {
		t.Errorf("at the limit: %q, %v", got, err)
	}
	if _, err := Read(path, 7); err == nil || err.Error() != "read "+path+": longer than 7 bytes" {
		t.Errorf("over the limit: %v", err)
	}
}

func TestReadTextOrDER(t *testing.T) {
	der := "\x30\x82\x00\x02\r\n"
	for content, want := range map[string]string{der: der, "\ufeff0 a\r\n": "0 a\n", "0\r\n": "0\n", "": ""} {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadTextOrDER(file, MaxSize); err != nil || string(got) != want {
			t.Errorf("%q is read as %q, %v; want %q", content, got, err, want)
		}
	}
}

func TestPassword(t *testing.T) {
	for content, want := range map[string]string{"a": "a", "a\n  \n": "a", " a \n\t": " a ", "a\nb\n": "a\nb", "\n": ""} {
		if got := Password([]byte(content)); got != want {
			t.Errorf("%q: got %q, want %q", content, got, want)
		}
	}
}
