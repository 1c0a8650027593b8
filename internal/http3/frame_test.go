package http3

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/quic-go/qpack"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/http2"
)

func frame(kind uint64, payload string) string {
	return string(appendFrame(nil, kind, []byte(payload)))
}

// headers returns a HEADERS frame for fields in the form name=value.
func headers(fields ...string) string {
	var block strings.Builder
	e := qpack.NewEncoder(&block)
	for _, field := range fields {
		name, value, _ := strings.Cut(field, "=")
		_ = e.WriteField(qpack.HeaderField{Name: name, Value: value})
	}
	return frame(frameHeaders, block.String())
}

func requestFor(method, path string, fields ...string) string {
	return headers(append([]string{":method=" + method, ":scheme=https", ":authority=a", ":path=" + path}, fields...)...)
}

// converted is a request in the form of HTTP/1.1.
type converted struct {
	head, content, trailers string
	err                     error
}

func convert(stream io.Reader) converted {
	var h requestHead
	b := body{frames: frameReader{source: stream}, limit: 1000}
	if err := h.read(&b.frames, b.limit); err != nil {
		return converted{err: err}
	}
	var content []byte
	present, err := b.begin(&h, func(time.Time) error { return nil })
	if present {
		content, err = io.ReadAll(&b)
	}
	if err != nil {
		return converted{err: err}
	}
	return converted{string(h.http1(present)), string(content), string(b.trailers), nil}
}

var (
	grease    = frame(0x21, "ignored")
	post      = requestFor("POST", "/")
	post3     = requestFor("POST", "/", "content-length=3")
	webSocket = requestFor("CONNECT", "/", ":protocol=websocket")
)

var validRequests = map[string]converted{
	requestFor("GET", "/", "te=Trailers"): {head: "GET / HTTP/1.1\r\nHost: a\r\nTe: Trailers\r\n\r\n"},
	grease + requestFor("GET", "/x", "cookie=a", "x-a-b=c", "host=a", "cookie=b") + grease: {
		head: "GET /x HTTP/1.1\r\nHost: a\r\nX-A-B: c\r\nCookie: a; b\r\n\r\n",
	},
	post3 + frame(frameData, "a") + grease + frame(frameData, "") + frame(frameData, "bc"): {
		head: "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\n", content: "abc",
	},
	post + frame(frameData, "abc") + headers("sum=1") + grease: {
		head: "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n", content: "abc", trailers: "Sum: 1\r\n",
	},
	webSocket + frame(frameData, "abc"): {
		head: "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n", content: "abc",
	},
}

var invalidRequests = map[error][]string{
	errMalformed: {
		requestFor("GET", "/", "a=b\r\nc: d"), requestFor("GET", "/", "A=b"), requestFor("GET", "/", "a b=c"),
		requestFor("GET", "/", "=c"), requestFor("GET", "/\n"), requestFor("GET /", "/"), requestFor("GET", "http://b/"),
		requestFor("GET", "/", "host=b"), requestFor("GET", "/", ":path=/"), requestFor("GET", "/", ":status=200"),
		requestFor("GET", "/", "transfer-encoding=chunked"), requestFor("GET", "/", "te=gzip"),
		requestFor("GET", "/", ":protocol=websocket"), requestFor("CONNECT", "/", "a=b", ":protocol=websocket"),
		requestFor("GET", "/", "content-length=0", "content-length=1"), requestFor("GET", "/", "content-length=+0"),
		headers(":method=GET", ":scheme=https", ":path=/"), headers(":scheme=https", ":authority=a", ":path=/"),
		post3, post3 + frame(frameData, "ab"), post3 + frame(frameData, "abcd"), post3 + headers("a=b"),
		post + headers(":path=/"), post + headers("a=\r\n\r\n"),
	},
	errUnexpectedFrame: {
		frame(frameData, "a"), post + frame(frameSettings, ""), post + frame(frameContinuation, ""),
		post + headers("a=b") + frame(frameData, "a"), webSocket + headers("a=b"),
	},
	errBadFrame: {post[:1], post[:5], post + frame(frameData, "abc")[:3], post + grease[:3]},
	errTooLarge: {"\x01\xff\xff\xff\xff\xff\xff\xff\xff", requestFor("GET", "/", slices.Repeat([]string{"accept=*/*"}, 30)...)},

	head.ErrTarget:           {requestFor("GET", "/ HTTP/1.1")},
	http2.ErrProtocolUnknown: {requestFor("CONNECT", "/", ":protocol=other")},

	streamError(http3.ErrCodeRequestIncomplete):      {"", grease},
	connError(http3.ErrCodeQPACKDecompressionFailed): {frame(frameHeaders, "\x00\x00\x80")},
}

func allRequests() map[string]converted {
	all := maps.Clone(validRequests)
	for err, streams := range invalidRequests {
		for _, stream := range streams {
			all[stream] = converted{err: err}
		}
	}
	return all
}

func TestRequestFraming(t *testing.T) {
	for stream, want := range allRequests() {
		for _, pieces := range []func(io.Reader) io.Reader{iotest.DataErrReader, iotest.OneByteReader} {
			if got := convert(pieces(strings.NewReader(stream))); got != want {
				t.Errorf("%q: %#v, want %#v", stream, got, want)
			}
		}
	}
}

// FuzzRequestStream checks that the result does not depend on packet boundaries, and that the parser for HTTP/1.1 finds
// the same ends of the headers and of the body.
func FuzzRequestStream(f *testing.F) {
	for _, stream := range slices.Sorted(maps.Keys(allRequests())) {
		f.Add(stream)
	}
	f.Fuzz(func(t *testing.T, stream string) {
		got := convert(strings.NewReader(stream))
		if bytewise := convert(iotest.OneByteReader(strings.NewReader(stream))); got != bytewise {
			t.Fatalf("%#v, but byte by byte %#v", got, bytewise)
		}
		var h head.Head
		n, err := new(http1.Parser).Request([]byte(got.head), &h)
		if err != nil {
			return
		}
		if n != len(got.head) || strings.Contains("\r\n"+got.trailers, "\r\n\r\n") {
			t.Errorf("a section ends early: %#v", got)
		}
		if framing := h.Framing(); framing.Kind != head.Chunked && h.Upgrade() == nil && framing.Length != int64(len(got.content)) {
			t.Errorf("framing %+v for %#v", framing, got)
		}
	})
}

var settings = frame(frameSettings, "\x06\x10\x21\x00")

var controlStreamErrors = map[string]error{
	grease + settings: connError(http3.ErrCodeMissingSettings),
	settings + frame(frameMaxPushID, "\x08") + frame(frameMaxPushID, "\x07"):       connError(http3.ErrCodeIDError),
	settings + frame(frameGoAway, "\x00") + frame(frameGoAway, "\x01"):             connError(http3.ErrCodeIDError),
	settings + grease + frame(frameMaxPushID, "\x08") + frame(frameGoAway, "\x00"): io.EOF,

	frame(frameGoAway, "\x00"):                     connError(http3.ErrCodeMissingSettings),
	frame(frameSettings, "\x02\x00"):               connError(http3.ErrCodeSettingsError),
	frame(frameSettings, "\x06\x00\x06\x00"):       connError(http3.ErrCodeSettingsError),
	frame(frameSettings, "\x06"):                   errBadFrame,
	"\x04\x7f\xff":                                 connError(http3.ErrCodeExcessiveLoad),
	settings + settings:                            errUnexpectedFrame,
	settings + frame(frameData, ""):                errUnexpectedFrame,
	settings + frame(frameGoAway, ""):              errBadFrame,
	settings + frame(frameCancelPush, "\x00"):      connError(http3.ErrCodeIDError),
	settings + frame(frameRequestPriority, "\x01"): connError(http3.ErrCodeIDError),
}

// control returns the priorities in a control stream, and its error.
func control(stream io.Reader) (priorities string, err error) {
	err = readControl(&frameReader{source: stream}, func(id quic.StreamID, value string) {
		urgency, incremental := parsePriority(value)
		priorities += fmt.Sprintln(id, urgency, incremental)
	})
	return priorities, err
}

func TestControlStream(t *testing.T) {
	for stream, want := range controlStreamErrors {
		if _, err := control(strings.NewReader(stream)); err != want {
			t.Errorf("%q: %v, want %v", stream, err, want)
		}
	}
	stream := settings + frame(frameRequestPriority, "\x04u=1, i") + frame(frameRequestPriority, "\x08u=9,i=?0")
	if got, _ := control(strings.NewReader(stream)); got != "4 1 true\n8 3 false\n" {
		t.Errorf("priorities %q", got)
	}
}

func FuzzControlStream(f *testing.F) {
	for _, stream := range slices.Sorted(maps.Keys(controlStreamErrors)) {
		f.Add(stream)
	}
	f.Fuzz(func(t *testing.T, stream string) {
		want, wantErr := control(strings.NewReader(stream))
		if got, err := control(iotest.OneByteReader(strings.NewReader(stream))); got != want || err != wantErr {
			t.Errorf("%q and %v, but byte by byte %q and %v", want, wantErr, got, err)
		}
	})
}
