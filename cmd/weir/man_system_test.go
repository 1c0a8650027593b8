//go:build system

package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestManualPages formats the pages as man(1) does and looks for texts of the commands and of the schema.
func TestManualPages(t *testing.T) {
	tests := []struct {
		page string
		want []string
	}{
		{"weir", []string{"weir drain SERVICE [SERVER]", "weir cluster keys install", "--log.level", "-c, --config", "weir run weir.yaml", "SIGHUP           reload the configuration"}},
		{"weir.yaml", []string{"NAME.address", "HTTP.MIDDLEWARES.NAME.RATELIMIT", "Default: 127.0.0.1:9901.", "One of debug, info, warn, error."}},
	}
	for _, tt := range tests {
		t.Run(tt.page, func(t *testing.T) {
			code, source, stderr := weir("man", tt.page)
			if code != exitOK {
				t.Fatalf("exit code %d: %s", code, stderr)
			}
			cmd := exec.Command(weirtest.Tool(t, "groff"), "-man", "-ww", "-Tascii", "-P-cbou", "-rLL=1000n")
			cmd.Stdin = strings.NewReader(source)
			var warnings strings.Builder
			cmd.Stderr = &warnings
			text, err := cmd.Output()
			if err != nil || warnings.Len() > 0 {
				t.Errorf("groff: %v\n%s", err, &warnings)
			}
			for _, want := range tt.want {
				if !strings.Contains(strings.ToUpper(string(text)), strings.ToUpper(want)) {
					t.Errorf("the page lacks %q", want)
				}
			}
		})
	}
}
