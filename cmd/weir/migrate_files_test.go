package main

import (
	"strings"
	"testing"
)

func TestMigrateExitCode(t *testing.T) {
	for _, tt := range []struct {
		line, report string
		code         int
	}{
		{"retries 1", "", 0},
		{"log-format x", "haproxy.cfg:3: note: log-format", 0},
		{"balance rdp-cookie", "haproxy.cfg:3: lost: balance", 1},
		{"filter spoe", "haproxy.cfg:3: closed: filter", 1},
		{"option httpchk G(T /", "does not load", 1},
	} {
		file := writeFile(t, "haproxy.cfg", "listen {{db}} :5000\nserver a a:1 check\n"+tt.line)
		for _, flags := range [][]string{nil, {"--json"}} {
			code, stdout, stderr := weir(append([]string{"migrate", "haproxy", file}, flags...)...)
			if code != tt.code || !strings.Contains(stderr, tt.report) {
				t.Errorf("%s: got %d and %q, want %d and %q", tt.line, code, stderr, tt.code, tt.report)
			}
			if !strings.Contains(stdout, "db}}") || strings.Contains(stdout, "{{") {
				t.Errorf("%s: got\n%s\nwant the name without a template action", tt.line, stdout)
			}
		}
	}
}
