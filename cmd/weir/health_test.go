package main

import (
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestHealth(t *testing.T) {
	address := serve(t, good)
	if code, stdout, stderr := weir("health", "--admin", address); code != exitOK || stdout != "ready\n" {
		t.Errorf("ready: exit code %d, %s%s", code, stdout, stderr)
	}
	t.Setenv("WEIR_ADMIN_ADDRESS", address)
	if code, stdout, stderr := weir("health"); code != exitOK || stdout != "ready\n" {
		t.Errorf("address from the environment: exit code %d, %s%s", code, stdout, stderr)
	}
	// It has to answer with 1, although other commands have an exit code of their own for this.
	if code, _, stderr := weir("health", "--admin", weirtest.Refused(t)); code != exitFailure || !strings.Contains(stderr, "does not respond") {
		t.Errorf("nothing runs: exit code %d, %s", code, stderr)
	}
	notReady := weirtest.Serve(t, weirtest.Answer("HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 37\r\n\r\n- weir is stopping\n- no configuration"))
	code, _, stderr := weir("health", "--admin", notReady.Addr)
	if want := "weir: not ready: weir is stopping\nweir: not ready: no configuration\n"; code != exitFailure || stderr != want {
		t.Errorf("not ready: exit code %d, %q, want %q", code, stderr, want)
	}
}
