package main

import (
	"os/exec"
	"testing"
	"time"
)

func TestPackageVersion(t *testing.T) {
	at := time.Date(2026, 12, 23, 16, 5, 6, 0, time.UTC)
	// In the order of their release.
	tests := []struct{ version, want string }{
		{"5ef5f89", "0~20261223160506.5ef5f89"},
		{"0.5.0", "0.5.0"},
		{"v1.2.3-rc.1", "1.2.3~rc.1"},
		{"v1.2.3-rc.1-5-gabc1234", "1.2.3~rc.1+5.gabc1234"},
		{"v1.2.3", "1.2.3"},
		{"1.2.3-dirty", "1.2.3+dirty"},
		{"v1.2.4-beta-2", "1.2.4~beta.2"},
		{"v1.2.4", "1.2.4"},
		{"v1.2.4-5-gabc1234-dirty", "1.2.4+5.gabc1234+dirty"},
		{"v1.2.4-12-gabc1234", "1.2.4+12.gabc1234"},
	}
	before := ""
	for _, tt := range tests {
		got := packageVersion(tt.version, at)
		if got != tt.want {
			t.Errorf("%s: %s, want %s", tt.version, got, tt.want)
		}
		if before != "" {
			if err := exec.Command("dpkg", "--compare-versions", before, "lt", got).Run(); err != nil {
				t.Errorf("dpkg does not put %s before %s: %v", before, got, err)
			}
		}
		before = got
	}
}
