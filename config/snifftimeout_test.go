package config

import (
	"bytes"
	"testing"
)

func TestSniffTimeoutOfDialogIsAdaptive(t *testing.T) {
	sums := make(map[[32]byte]bool)
	for keys, written := range map[string]int{"": 0, "transport: { sniffTimeout: 10s }": 1} {
		cfg, err := Parse("weir.yaml", []byte(`entryPoints: { mail: { address: ":25", protocol: smtp, `+keys+` } }`))
		if err != nil {
			t.Fatal(err)
		}
		dump, err := cfg.Dump()
		if err != nil || bytes.Count(dump, []byte("sniffTimeout")) != written || len(cfg.WrittenDefaults()) != written {
			t.Errorf("%q: got the written defaults %q, the error %v and the dump\n%s", keys, cfg.WrittenDefaults(), err, dump)
		}
		sums[cfg.Sum()] = true
	}
	if len(sums) != 1 {
		t.Error("the written default changes the checksum")
	}
}
