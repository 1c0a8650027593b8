package plan

import (
	"testing"

	"github.com/weirlb/weir/config"
)

func TestWrittenHoldReplacesTheWaitForSilentServers(t *testing.T) {
	for keys, want := range map[string]bool{"strategy: wrr": true, "holdFor: 0s": false, "holdFor: 1s": false} {
		text := `listen: { a: { address: ":1", servers: [10.0.0.1], ` + keys + ` } }`
		cfg, err := config.Parse("weir.yaml", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		dump, err := cfg.Dump()
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{text, string(dump)} {
			if got := planOf(t, text).Pool(TCP.Key("a")).Options.Connect.AwaitSilent; got != want {
				t.Errorf("got %t, want %t for %s", got, want, text)
			}
		}
	}
}
