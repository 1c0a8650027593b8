package main

import (
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func setCompletionTimeout(t *testing.T, d time.Duration) {
	old := completionTimeout
	completionTimeout = d
	t.Cleanup(func() { completionTimeout = old })
}

func TestCompletionAsksTheRunningWeir(t *testing.T) {
	address := serve(t, strings.Replace(good, `[ { address: "127.0.0.1:1" } ]`, `[ { address: "127.0.0.1:1" }, { address: "127.0.0.1:2" } ]`, 1))
	t.Setenv("WEIR_ADMIN_ADDRESS", address)
	setCompletionTimeout(t, time.Minute)
	tests := []struct {
		name string
		args []string
		want []string
	}{
		{"service", []string{"drain", ""}, []string{"app\t2 servers"}},
		{"backend", []string{"drain", "app", ""}, []string{"127.0.0.1:1\tunknown", "127.0.0.1:2\tunknown"}},
		{"nothing after the backend", []string{"drain", "app", "127.0.0.1:1", ""}, nil},
		{"backend of another protocol", []string{"undrain", "--protocol", "udp", "app", ""}, nil},
		{"weight", []string{"weight", "app", ""}, []string{"127.0.0.1:1\tunknown", "127.0.0.1:2\tunknown"}},
		{"nothing after the service of a hold", []string{"hold", "app", ""}, nil},
		{"flag", []string{"servers", "--service", ""}, []string{"app\t2 servers"}},
		{"protocols", []string{"servers", "--protocol", ""}, []string{"tcp", "udp", "http"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, stdout, _ := weir(append([]string{"__complete"}, tt.args...)...)
			// The last line tells the shell not to offer files.
			want := strings.Join(append(tt.want, ":4"), "\n") + "\n"
			if stdout != want {
				t.Errorf("%q, want %q", stdout, want)
			}
		})
	}
}

// TestCompletionWithoutWeir checks that the shell waits neither for a weir that does not run nor for one that hangs.
func TestCompletionWithoutWeir(t *testing.T) {
	setCompletionTimeout(t, 50*time.Millisecond)
	hangs := weirtest.Serve(t, weirtest.Discard)
	for _, addr := range []string{weirtest.Refused(t), hangs.Addr, "nowhere"} {
		code, stdout, _ := weir("__complete", "drain", "--admin", addr, "")
		if code != exitOK || stdout != ":4\n" {
			t.Errorf("%s: exit code %d, %q", addr, code, stdout)
		}
	}
}
