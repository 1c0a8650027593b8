package l7test

import (
	"bytes"
	"compress/gzip"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"

	"github.com/weirlb/weir/upstream"
)

// GetRequest is a request on a connection of its own.
const GetRequest = "GET /x HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"

// OKResponse is a response with a short body.
const OKResponse = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"

// Has checks that a text contains all parts.
func Has(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(text, p) {
			t.Errorf("%q is missing in:\n%s", p, text)
		}
	}
}

// Pattern returns n bytes.
func Pattern(n int) []byte {
	return bytes.Repeat([]byte("0123456789abcdef"), n/16+1)[:n]
}

// Send writes text.
func Send(t testing.TB, c net.Conn, text string) {
	t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatalf("write: %v", err)
	}
}

// Rest reads to the end of a connection, which must be a reset if reset is set, and else a normal one.
func Rest(t testing.TB, c io.Reader, reset bool) string {
	t.Helper()
	all, err := io.ReadAll(c)
	if reset != (err != nil) || (err != nil && !strings.Contains(err.Error(), "reset")) {
		t.Errorf("read to the end: %v, want a reset: %v; got %q", err, reset, all)
	}
	return string(all)
}

// ReadUntil reads until the text ends with end.
func ReadUntil(t testing.TB, c net.Conn, end string) string {
	t.Helper()
	var got []byte
	var b [1]byte
	for !strings.HasSuffix(string(got), end) {
		if _, err := io.ReadFull(c, b[:]); err != nil {
			t.Fatalf("%v before %q; got %q", err, end, got)
		}
		got = append(got, b[0])
	}
	return string(got)
}

// Chunk returns text as a chunk of a body.
func Chunk(text string) string {
	return strconv.FormatInt(int64(len(text)), 16) + "\r\n" + text + "\r\n"
}

// ChunkedAsSeen returns a chunked body as a client sees it: without the framing over HTTP/2.
func ChunkedAsSeen(parts ...string) string {
	if OverHTTP2 {
		return strings.Join(parts, "")
	}
	text := ""
	for _, p := range parts {
		text += Chunk(p)
	}
	return text + "0\r\n\r\n"
}

// BodyAsSeen returns the body of a response with that head as a client sees it.
func BodyAsSeen(head, body string) string {
	if !OverHTTP2 || !strings.Contains(head, "chunked") {
		return body
	}
	s := new(parsedRequest)
	s.readChunks(body)
	return strings.Join(s.pieces, "")
}

// Decoded undoes a content coding.
func Decoded(t testing.TB, coding string, r io.Reader) io.Reader {
	t.Helper()
	switch coding {
	case "gzip":
		z, err := gzip.NewReader(r)
		if err != nil {
			t.Fatal(err)
		}
		return z
	case "br":
		return brotli.NewReader(r)
	case "zstd":
		z, err := zstd.NewReader(r)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(z.Close)
		return z
	}
	return r
}

// Passive makes the pool count failures in a row without an ejection.
var Passive = upstream.Options{Passive: upstream.PassiveOptions{MaxFailedAttempts: 1000}}
