package http3

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// late is a body that comes after a while.
type late struct {
	after time.Duration
	io.Reader
}

func (l *late) Read(p []byte) (int, error) {
	time.Sleep(l.after) // of virtual time
	l.after = 0
	return l.Reader.Read(p)
}

// TestBeginBody: a request whose head does not say whether it has a body has none if it ends soon, and is not held up for long if it does not.
func TestBeginBody(t *testing.T) {
	for _, tt := range []struct {
		method, content string
		expect          bool
		after, takes    time.Duration
		more            bool
	}{
		{method: "GET"},
		{method: "POST"},
		{method: "GET", after: waitForEnd / 2, takes: waitForEnd / 2},
		{method: "POST", content: "one", more: true},
		{method: "DELETE", content: "one", more: true},
		{method: "POST", content: "one", after: time.Hour, takes: waitForMore, more: true},
		{method: "GET", content: "one", after: time.Hour, takes: waitForEnd, more: true},
		{method: "DELETE", content: "one", after: time.Hour, expect: true, more: true},
	} {
		weirtest.Bubble(t, func(t *testing.T) {
			r, _ := http.NewRequest(tt.method, "https://a.example/", &late{tt.after, strings.NewReader(tt.content)})
			r.ContentLength = -1
			if tt.expect {
				r.Header.Set("Expect", "100-continue")
			}
			began := time.Now()
			ahead, more, err := beginBody(r, false)
			if took := time.Since(began); more != tt.more || err != nil || took != tt.takes {
				t.Errorf("%+v: more %v, %v, after %v", tt, more, err, took)
			}
			if !more {
				if length := r.Header.Get("Content-Length"); (length == "0") != (tt.method == "POST") {
					t.Errorf("%+v: its length is %q", tt, length)
				}
				return
			}
			first := <-ahead
			rest, _ := io.ReadAll(r.Body)
			if got := string(first.content) + string(rest); got != tt.content {
				t.Errorf("%+v: the body is %q", tt, got)
			}
		})
	}
}

// TestEndsWithin: early requests wait for the end of the handshake, but not for long.
func TestEndsWithin(t *testing.T) {
	for after, want := range map[time.Duration]time.Duration{time.Second: time.Second, time.Hour: waitForHandshake} {
		weirtest.Bubble(t, func(t *testing.T) {
			done := make(chan struct{})
			time.AfterFunc(after, func() { close(done) })
			began := time.Now()
			if in, took := endsWithin(done, waitForHandshake), time.Since(began); in != (after == want) || took != want {
				t.Errorf("ends after %v: in time %v, after %v", after, in, took)
			}
		})
	}
}
