package http3

import (
	"bytes"
	"io"
	"strings"
	"testing"
)

func TestBase(t *testing.T) {
	for prefix, want := range map[string]string{
		"\x00\x00": "GET", "\x00\x05": "GET", "\x00\x7f\x81\x01": "GET", "\x01\x00": "", "\x00\x81": "", "\x00\x7f": "",
	} {
		r, got := &frameReader{buffered: []byte(prefix + "\xd1"), left: uint64(len(prefix) + 1)}, ""
		err := readFields(r, 100, func(_, value string) bool { got = value; return true })
		if got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", prefix, got, err, want)
		}
	}
}

func TestInstructions(t *testing.T) {
	for _, tt := range []struct {
		kind   uint64
		stream string
		want   error
	}{
		{streamEncoder, "\x20\x20", io.EOF},
		{streamEncoder, "\x21", errEncoderStream},
		{streamEncoder, "\xc0\x01a", errEncoderStream},
		{streamDecoder, "\x44\x7f\x81\x01\x48", io.EOF},
		{streamDecoder, "\x7f\x01\x01", errDecoderStream},
		{streamDecoder, "\x80", errDecoderStream},
	} {
		if got := readInstructions(strings.NewReader(tt.stream), tt.kind); got != tt.want {
			t.Errorf("%q: got %v, want %v", tt.stream, got, tt.want)
		}
	}
}

func FuzzQPACK(f *testing.F) {
	f.Add([]byte("\x00\x7f\x81\x01\xd1"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if err := readInstructions(bytes.NewReader(data), streamDecoder); err != io.EOF && err != errDecoderStream {
			t.Errorf("got %v, want the end or a decoder error", err)
		}
		if got := withoutBase(bytes.Clone(data)); len(data) >= 2 && !bytes.HasSuffix(data, got[2:]) {
			t.Errorf("got %q, want the fields of %q", got, data)
		}
	})
}
