package control

import (
	"fmt"
	"testing"

	"github.com/weirlb/weir/admin"
)

func TestEventsKeepTheLatest(t *testing.T) {
	var l Events
	if got := l.List(); len(got) != 0 {
		t.Fatalf("%d events at the start", len(got))
	}
	for i := range 2*maxEvents + 7 {
		l.Info(admin.Event{Text: fmt.Sprint(i + 1)})
	}
	got := l.List()
	if len(got) != maxEvents {
		t.Fatalf("%d events, want %d", len(got), maxEvents)
	}
	for i, e := range got {
		if want := uint64(2*maxEvents + 7 - i); e.ID != want || e.Text != fmt.Sprint(want) {
			t.Fatalf("event %d has id %d and text %s, want %d", i, e.ID, e.Text, want)
		}
	}
}
