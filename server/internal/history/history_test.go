package history

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
)

func TestHistoryIsBounded(t *testing.T) {
	h := Open("", slog.New(slog.DiscardHandler))
	for i := range 3 * maxRecords {
		h.add(admin.ConfigRecord{Hash: strings.Repeat("x", i+1)}, Snapshot{}, false)
	}
	if list := h.List(); len(list) != maxRecords || list[0].Number != 3*maxRecords {
		t.Errorf("%d records, the last is %d", len(list), list[0].Number)
	}
	big := Snapshot{Texts: []config.Text{{Data: make([]byte, maxRecordBytes)}}}
	for _, hash := range []string{"one", "two"} {
		h.add(admin.ConfigRecord{Hash: hash}, big, false)
	}
	if list := h.List(); len(list) != 1 || list[0].Hash != "two" {
		t.Errorf("%d big records", len(list))
	}
}
