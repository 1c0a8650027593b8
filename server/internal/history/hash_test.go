package history

import (
	"fmt"
	"log/slog"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
)

func listenWith(t *testing.T, keys string) *config.Config {
	t.Helper()
	text := "listen: { a: { servers: [10.0.0.1], " + keys + " } }"
	cfg, err := config.LoadTexts([]config.Text{{File: "weir.yaml", Data: []byte(text)}})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestWrittenDefaultChangesTheHash(t *testing.T) {
	for without, with := range map[string]string{
		`address: ":1", healthCheck: { type: tcp }`: `address: ":1", healthCheck: { type: tcp, timeout: 1s }`,
		`address: ":1"`:              `address: ":1", holdFor: 0s`,
		`address: ":1/udp", udp: {}`: `address: ":1/udp", udp: { timeout: 60s }`,
	} {
		a, b := listenWith(t, without), listenWith(t, with)
		if a.Sum() != b.Sum() {
			t.Errorf("%s: the key does not have its default", with)
		}
		if Hash(a) == Hash(b) {
			t.Errorf("%s: the hash is the same without the key", with)
		}
	}
}

func TestUpgradeAddsNoRecordForTheSameFiles(t *testing.T) {
	cfg := listenWith(t, `address: ":1", holdFor: 0s`)
	h := Open("", slog.New(slog.DiscardHandler))
	for _, hash := range []string{fmt.Sprintf("%x", cfg.Sum()), Hash(cfg)} {
		record := admin.ConfigRecord{Hash: hash, Origin: "start"}
		h.Record(Entry{Record: record, Snapshot: Snapshot{Texts: cfg.Texts()}, Files: cfg}, nil)
	}
	if list := h.List(); len(list) != 1 || list[0].Hash != Hash(cfg) {
		t.Errorf("got %+v, want one record with the hash %s", list, Hash(cfg))
	}
}
