package accesslog

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestHeaders(t *testing.T) {
	sent := [][2]string{
		{"user-agent", "curl/8"}, {"Accept", "a"}, {"ACCEPT", "b"}, {"authorization", "Bearer x"}, {"Cookie", "session=1"}, {"X-Odd", "\"\n\xff"},
		{"X-Long", strings.Repeat("x", 5000)},
	}
	long := strings.Repeat("x", maxHeaderValue)
	for _, tt := range []struct {
		name string
		h    Headers
		want map[string]string
	}{
		{"none", Headers{}, map[string]string{}},
		{"one, in another letter case", Headers{Names: map[string]HeaderMode{"USER-agent": KeepHeader}}, map[string]string{"request_User-Agent": "curl/8"}},
		{"all", Headers{Default: KeepHeader}, map[string]string{
			"request_User-Agent": "curl/8", "request_Accept": "a", "request_Authorization": "REDACTED", "request_Cookie": "REDACTED",
			"request_X-Odd": "\"\n\ufffd", "request_X-Long": long,
		}},
		{"all but some", Headers{Default: KeepHeader, Names: map[string]HeaderMode{"accept": DropHeader, "cookie": KeepHeader, "x-odd": RedactHeader, "x-long": DropHeader}}, map[string]string{
			"request_User-Agent": "curl/8", "request_Authorization": "REDACTED", "request_Cookie": "session=1", "request_X-Odd": "REDACTED",
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := &memory{accept: -1}
			w := newWriter(nil, sinks(t, m))
			configure(t, w, Options{Format: JSON, Path: "x", Headers: tt.h})
			b := w.NewBuffer()
			if want := len(tt.want) > 0; b.WantsHeaders() != want {
				t.Errorf("headers are wanted: %v", !want)
			}
			var headers []byte
			for _, h := range sent {
				headers = b.AppendHeader(headers, RequestHeader, []byte(h[0]), []byte(h[1]))
			}
			b.Append(&Record{Protocol: HTTP, Headers: headers})
			b.Append(&Record{Protocol: HTTP})
			b.Flush()
			closeNow(t, w)
			first, second, _ := strings.Cut(strings.TrimSuffix(m.String(), "\n"), "\n")
			got := map[string]string{}
			for name, value := range parsed(t, first) {
				if strings.HasPrefix(name, "request_") {
					got[name] = value.(string)
				}
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
			if strings.Contains(second, "request_") || parsed(t, second) == nil {
				t.Errorf("the next record is %s", second)
			}
		})
	}
}

func TestHeadersInCommon(t *testing.T) {
	for _, tt := range []struct {
		h    Headers
		want string
	}{
		{Headers{}, ` "-" "-" `},
		{Headers{Names: map[string]HeaderMode{"user-agent": KeepHeader}}, ` "-" "Mozilla (\"x\\" `},
		{Headers{Default: KeepHeader, Names: map[string]HeaderMode{"User-Agent": RedactHeader}}, ` "http://a/b c" "REDACTED" `},
	} {
		m := &memory{accept: -1}
		w := newWriter(nil, sinks(t, m))
		configure(t, w, Options{Format: Common, Path: "x", Headers: tt.h})
		b := w.NewBuffer()
		var headers []byte
		for _, h := range [][2]string{{"accept", "a"}, {"referer", "http://a/b c"}, {"user-agent", `Mozilla ("x\`}} {
			headers = b.AppendHeader(headers, RequestHeader, []byte(h[0]), []byte(h[1]))
		}
		b.Append(&Record{Protocol: HTTP, Headers: headers})
		if b.WantsHeaders() != (len(headers) > 0) {
			t.Errorf("%+v: headers are wanted: %v", tt.h, b.WantsHeaders())
		}
		b.Flush()
		closeNow(t, w)
		if got := m.String(); !strings.Contains(got, tt.want) {
			t.Errorf("%+v: %s, want %s", tt.h, got, tt.want)
		}
	}
}

func parsed(t *testing.T, line string) map[string]any {
	t.Helper()
	var v map[string]any
	if err := json.Unmarshal([]byte(line), &v); err != nil {
		t.Fatalf("%v in %s", err, line)
	}
	return v
}

func TestHeadersDoNotAllocate(t *testing.T) {
	rules := newHeaderRules(Headers{Default: KeepHeader})
	dst := make([]byte, 0, maxHeaderBytes)
	name, value := []byte("user-agent"), []byte("curl/8")
	if n := testing.AllocsPerRun(1000, func() { dst = rules.append(dst[:0], OriginHeader, name, value) }); n > 0 {
		t.Errorf("%v allocations per header", n)
	}
}
