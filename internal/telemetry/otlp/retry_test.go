//go:build !notracing

package otlp

import (
	"encoding/base64"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/protoadapt"
	"google.golang.org/protobuf/types/known/durationpb"
)

func TestRetryAfter(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	for value, want := range map[string]time.Duration{
		"":                               0,
		"7":                              7 * time.Second,
		"soon":                           0,
		"-3":                             0,
		"Fri, 18 Dec 2026 12:00:20 GMT":  20 * time.Second,
		"Friday, 18-Dec-26 12:00:20 GMT": 20 * time.Second,
		"Fri, 18 Dec 2026 11:00:00 GMT":  0,
	} {
		if got := retryAfter(value, now); got != want {
			t.Errorf("%q: %v, want %v", value, got, want)
		}
	}
}

func TestRetryInfo(t *testing.T) {
	encode := func(details ...protoadapt.MessageV1) string {
		t.Helper()
		s, err := status.New(codes.ResourceExhausted, "full").WithDetails(details...)
		if err != nil {
			t.Fatal(err)
		}
		text, err := proto.Marshal(s.Proto())
		if err != nil {
			t.Fatal(err)
		}
		return base64.RawStdEncoding.EncodeToString(text)
	}
	delay := func(d time.Duration) protoadapt.MessageV1 {
		return &errdetails.RetryInfo{RetryDelay: durationpb.New(d)}
	}
	for _, tt := range []struct {
		name, details string
		pause         time.Duration
		ok            bool
	}{
		{"none", "", 0, false},
		{"not base64", "???", 0, false},
		{"another detail", encode(&errdetails.DebugInfo{Detail: "x"}), 0, false},
		{"alone", encode(delay(1500 * time.Millisecond)), 1500 * time.Millisecond, true},
		{"with padding", encode(delay(2*time.Second)) + "==", 2 * time.Second, true},
		{"behind another one", encode(&errdetails.DebugInfo{Detail: "x"}, delay(3*time.Second)), 3 * time.Second, true},
		{"before another one", encode(delay(3*time.Second), &errdetails.DebugInfo{Detail: "x"}), 3 * time.Second, true},
		{"negative", encode(delay(-time.Second)), 0, true},
	} {
		if pause, ok := retryInfo(tt.details); pause != tt.pause || ok != tt.ok {
			t.Errorf("%s: %v %v, want %v %v", tt.name, pause, ok, tt.pause, tt.ok)
		}
	}
}

func FuzzRetryInfo(f *testing.F) {
	f.Add("GAMQ")
	f.Fuzz(func(t *testing.T, details string) {
		if pause, _ := retryInfo(details); pause < 0 || pause > 2*time.Hour {
			t.Errorf("%q: %v", details, pause)
		}
	})
}
