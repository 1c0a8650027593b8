package plan

import (
	"testing"
	"time"

	"github.com/weirlb/weir/server/internal/parttest"
)

func TestWrittenTimeoutAppliesToSessions(t *testing.T) {
	for keys, want := range map[string]time.Duration{"strategy: wrr": 10 * time.Minute, "udp: {timeout: 1m}": 0} {
		text := `listen: { a: { address: ":1/udp", servers: [10.0.0.1], ` + keys + ` } }`
		dump, err := parttest.Parse(t, text).Dump()
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{text, string(dump)} {
			if got := planOf(t, text).Entrypoints["a"].UDP.Options.SessionTimeout; got != want {
				t.Errorf("got %v, want %v for %s", got, want, text)
			}
		}
	}
}
