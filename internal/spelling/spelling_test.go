package spelling

import (
	"strings"
	"testing"
)

func TestIsMisspelling(t *testing.T) {
	for _, tt := range []struct {
		written, name string
		want          bool
	}{
		{"TLS", "tls", true},
		{"tsl", "tls", true},
		{"tcp", "tls", false},
		{"midleware", "middlewares", true},
		{"middle", "middlewares", false},
		{strings.Repeat("a", 65), strings.Repeat("a", 64), false},
	} {
		if got := IsMisspelling(tt.written, tt.name); got != tt.want {
			t.Errorf("IsMisspelling(%q, %q) = %t", tt.written, tt.name, got)
		}
	}
}
