package main

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestAddresses moves an address once.
func TestAddresses(t *testing.T) {
	t.Parallel()
	o, err := parseAddresses([]string{
		"-weir", weirtest.Binary(t), "-nodes", "2", "-keeper", "weir", "-fault", "move", "-rounds", "1", "-interval", "10ms",
	}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := benchAddresses(t.Context(), o, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "\n| address moved away | 2 | weir | 0 | 0 | 0 | 0 of ") {
		t.Errorf("the table is\n%s", out.String())
	}
	for _, wrong := range [][]string{{"-rounds", "0"}, {"-nodes", "1"}, {"-fault", "fire"}, {"-keeper", "me"}} {
		if _, err := parseAddresses(wrong, io.Discard); err == nil {
			t.Errorf("%v is accepted", wrong)
		}
	}
}

func TestOutage(t *testing.T) {
	var all []addressRequest
	for i, c := range "..x..xxxx.xx" { // x has failed
		all = append(all, addressRequest{At: time.Unix(0, int64(i)), Failed: c == 'x'})
	}
	if got, want := outageOf(all), (addressOutage{took: 4, failed: 7, requests: 12}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}
