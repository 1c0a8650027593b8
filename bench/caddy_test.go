package main

import (
	"io"
	"strings"
	"testing"
)

// Caddy is built if the variable is set. Otherwise it is measured only if it is named.
func TestCaddyIsAskedFor(t *testing.T) {
	for value, want := range map[string]string{"": "haproxy nginx", "0": "haproxy nginx", "1": "haproxy nginx caddy"} {
		t.Setenv(caddyVariable, value)
		o, err := parse(nil, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, b := range o.rivals {
			names = append(names, b.name)
			if built := b.module != ""; built != (b.name == "caddy") {
				t.Errorf("%s=%s: %s is built: %t", caddyVariable, value, b.name, built)
			}
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s=%s: %s, want %s", caddyVariable, value, got, want)
		}
	}
}
