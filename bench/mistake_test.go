package main

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestMistake measures weir alone: few requests fail, and connections end one after the other.
func TestMistake(t *testing.T) {
	t.Parallel()
	o, err := parseMistake([]string{"-weir", weirtest.Binary(t), "-haproxy", "", "-over", "4s", "-clients", "100"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := benchMistake(t.Context(), o, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	_, row, _ := strings.Cut(out.String(), "| weir |")
	var requests, errors, most int
	if _, err := fmt.Sscanf(row, "%d | %d | %d", &requests, &errors, &most); err != nil || errors == 0 || errors > requests/4 || most > 60 {
		t.Errorf("the table is\n%s", out.String())
	}
	if _, err := parseMistake([]string{"-over", "1h"}, io.Discard); err == nil {
		t.Error("an hour of errors is accepted")
	}
}
