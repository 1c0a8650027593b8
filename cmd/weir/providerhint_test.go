package main

import (
	"strings"
	"testing"
)

func TestProviderHints(t *testing.T) {
	file := writeFile(t, "weir.yaml", "entryPoints: { web: { address: ':80' } }\nproviders: { docker: {} }\n")
	for arg, want := range map[string]bool{
		file:                 true,
		"--providers.docker": true,
		"--providers.docker.exposedbydefault=true":  false,
		"--providers.docker.exposedByDefault=false": false,
	} {
		code, _, stderr := weir("check", arg)
		if code != 0 || strings.Contains(stderr, "write exposedByDefault: true") != want {
			t.Errorf("with %s: got exit code %d and %q, want 0 and hint = %t", arg, code, stderr, want)
		}
	}
}
