package main

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write the golden files anew")

// golden compares a text with a file under testdata.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s: -want +got\n%s", path, diff)
	}
}

func TestNumbers(t *testing.T) {
	tests := []struct {
		name      string
		got, want string
	}{
		{name: "small rate", got: thousands(0.37), want: "0.37"},
		{name: "rounded rate", got: thousands(999999.6), want: "1,000,000"},
		{name: "four digits", got: thousands(1000), want: "1,000"},
		{name: "figure below ten", got: figure(8.714), want: "8.71"},
		{name: "figure below a hundred", got: figure(43.06), want: "43.1"},
		{name: "large figure", got: figure(467.4), want: "467"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.got != tt.want {
				t.Errorf("%s, want %s", tt.got, tt.want)
			}
		})
	}
}
