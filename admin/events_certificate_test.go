package admin

import (
	"encoding/json"
	"net/http"
	"testing"
)

func TestFilterCertificateEvents(t *testing.T) {
	events := func() []Event {
		return []Event{{ID: 3, Kind: "certificate"}, {ID: 2, Kind: "certificate-failed"}, {ID: 1, Kind: "start"}}
	}
	s := New(Options{Weir: &fixed{}, Live: Live{Events: events}})
	for _, kind := range []string{"certificate", "certificate-failed"} {
		rec := call(t, s, "GET", "/api/v1/events?kind="+kind, "")
		var got []Event
		if err := json.Unmarshal(rec.Body.Bytes(), &got); err != nil || rec.Code != http.StatusOK || len(got) != 1 || got[0].Kind != kind {
			t.Errorf("kind=%s: got status %d and %s, want the one event of that kind", kind, rec.Code, rec.Body)
		}
	}
}
