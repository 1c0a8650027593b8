package main

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestProviders serves a few containers and the same services from a file.
func TestProviders(t *testing.T) {
	o, err := parseProviders([]string{"-weir", weirtest.Binary(t), "-services", "20", "-rest", "100ms"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := benchProviders(t.Context(), o, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	if rows := regexp.MustCompile(`(?m)^\| (labels|a file) \| [\d.]+m?s \| [1-9]\d* MB \| [\d.]+ % \| ([\d.]+ %|-) \|$`).FindAllString(out.String(), -1); len(rows) != 2 {
		t.Errorf("the table is\n%s", out.String())
	}
	if _, err := parseProviders([]string{"-services", "0"}, io.Discard); err == nil {
		t.Error("no service is accepted")
	}
}
