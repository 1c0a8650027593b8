package http3

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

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
			client, stream := net.Pipe()
			time.AfterFunc(tt.after, func() {
				_, _ = io.WriteString(client, frame(frameData, tt.content))
				client.Close()
			})
			h, b := requestHead{method: tt.method, expects: tt.expect, length: -1}, body{frames: frameReader{source: stream}}
			began := time.Now()
			more, err := b.begin(&h, stream.SetReadDeadline)
			if took := time.Since(began); more != tt.more || err != nil || took != tt.takes {
				t.Errorf("%+v: more %v, %v, after %v", tt, more, err, took)
			}
			if !more {
				if raw := string(h.http1(more)); strings.Contains(raw, "Content-Length: 0") != (tt.method == "POST") {
					t.Errorf("%+v: the headers are %q", tt, raw)
				}
				return
			}
			_ = stream.SetReadDeadline(time.Time{})
			if got, err := io.ReadAll(&b); string(got) != tt.content || err != nil {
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
