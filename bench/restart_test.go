package main

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestRestart restarts the server behind weir alone: no request may fail, and some must have waited.
func TestRestart(t *testing.T) {
	o, err := parseRestart([]string{"-weir", weirtest.Binary(t), "-haproxy", "", "-down", "300ms"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := benchRestart(t.Context(), o, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	if rows := regexp.MustCompile(`(?m)^\| weir \| .* \| [1-9]\d+ \| 0 \| [\d.]+m?s \|$`).FindAllString(out.String(), -1); len(rows) != 2 {
		t.Errorf("the table is\n%s", out.String())
	}
	if _, err := parseRestart([]string{"-down", "1h"}, io.Discard); err == nil {
		t.Error("an hour without a server is accepted")
	}
}
