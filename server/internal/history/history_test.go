package history

import (
	"encoding/json"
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

func TestEncodeEqualsMarshal(t *testing.T) {
	const odd = `"data":null`
	s := &historyState{Format: historyFormat, Ignored: &IgnoredFiles{Sum: odd}}
	for _, size := range []int{0, 1, 10_000} {
		s.Records = append(s.Records, Record{admin.ConfigRecord{By: odd}, Snapshot{
			Texts:     []config.Text{{File: odd, Data: []byte(strings.Repeat("\xff", size))}, {File: "b", Data: []byte(odd)}},
			Addresses: map[string]string{"data": odd},
		}})
	}
	var got strings.Builder
	if err := s.encode(&got); err != nil {
		t.Fatal(err)
	}
	if want, err := json.Marshal(s); err != nil || got.String() != string(want) {
		t.Errorf("got  %.900s\nwant %.900s, %v", &got, want, err)
	}
}
