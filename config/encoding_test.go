package config

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestDocumentsAsEditorsSaveThem(t *testing.T) {
	const text = "entryPoints: { \"müller\": { address: \":80\" } } # 🙂\n"
	saved := map[string][]byte{"UTF-8": []byte(text), "UTF-8 with a mark": []byte("\xef\xbb\xbf" + text)}
	for name, order := range map[string]binary.AppendByteOrder{"UTF-16LE": binary.LittleEndian, "UTF-16BE": binary.BigEndian} {
		data := order.AppendUint16(nil, 0xfeff)
		for _, unit := range utf16.Encode([]rune(text)) {
			data = order.AppendUint16(data, unit)
		}
		saved[name] = data
	}
	saved["old Macs"] = []byte("# a comment\r" + strings.ReplaceAll(text, "\n", "\r"))
	for name, data := range saved {
		cfg, err := Parse("x.yaml", data)
		if err != nil || cfg.EntryPoints["müller"] == nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestOtherSyntax names what people copy together with a file, or know from another format.
func TestOtherSyntax(t *testing.T) {
	for text, want := range map[string]string{
		"```json\n{}\n```\n":                                   "x.json:1:1: a Markdown code fence",
		"{\n  // the first\n  \"entryPoints\": {}}":            "x.json:2:3: JSON has no comments",
		"{\"entryPoints\": {\"web\": {},\n}}":                  "x.json:2:1: JSON has no comma behind the last value",
		"```toml\n[entryPoints.web]\naddress = \":80\"\n```\n": "x.toml:1:1: a Markdown code fence",
		"[entryPoints.web]\naddress =\u00a0\":80\"\n":          "x.toml:2:10: a no-break space",
		"[entryPoints.web]\r# the first\raddress = :80\r":      "x.toml:3:11: not TOML",
	} {
		file, _, _ := strings.Cut(want, ":")
		if _, err := Parse(file, []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gives %v, want %s", text, err, want)
		}
	}
}

// The loader reads one byte beyond the limit. Decoding must not make such a truncated file acceptable.
func TestSizeLimitAppliesBeforeDecoding(t *testing.T) {
	text := "log: {}\r\n" + strings.Repeat("# a comment\r\n", maxDocument/13)
	if _, err := Parse("x.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), "longer than 16 MiB") {
		t.Errorf("%d bytes give %v", len(text), err)
	}
}
