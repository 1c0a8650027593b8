package plan

import (
	"testing"
	"time"
)

func TestDialogHasLongerSniffTimeout(t *testing.T) {
	for keys, want := range map[string]time.Duration{
		"":               10 * time.Second,
		"protocol: smtp": time.Minute,
		"protocol: smtp, transport: { sniffTimeout: 10s }":                        10 * time.Second,
		"protocol: imap, transport: { respondingTimeouts: { readTimeout: 20s } }": 20 * time.Second,
		"protocol: imap, transport: { respondingTimeouts: { readTimeout: 0s } }":  time.Minute,
	} {
		p := planOf(t, `entryPoints: { mail: { address: ":25", `+keys+` } }`)
		if got := p.Entrypoints["mail"].Options.SniffTimeout; got != want {
			t.Errorf("%q: got %v, want %v", keys, got, want)
		}
	}
}
