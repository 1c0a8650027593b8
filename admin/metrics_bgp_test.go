package admin

import (
	"strings"
	"testing"
)

func TestBFDIsShown(t *testing.T) {
	state := busy()
	state.BGP = []BGPSession{
		{Peer: "10.0.0.1:179", Up: true, Addresses: 1, BFD: &BFDSession{Failures: 2, Error: "the peer is silent"}},
		{Peer: "10.0.0.2:179", Error: "connection refused", BFD: &BFDSession{Up: true, Multihop: true}},
		{Peer: "10.0.0.3:179", Up: true},
	}
	var status strings.Builder
	if err := Render(&status, "table", state.status(), state.Now); err != nil {
		t.Fatal(err)
	}
	got := strings.Join(strings.Fields(status.String()+scrape(t, &fixed{state: state})), " ")
	for _, want := range []string{
		"BGP 10.0.0.1:179 up, announced addresses: 1 BFD 10.0.0.1:179 down: the peer is silent",
		"BGP 10.0.0.2:179 down: connection refused BFD 10.0.0.2:179 up, multihop",
		`weir_bgp_bfd_up{peer="10.0.0.1:179"} 0 weir_bgp_bfd_up{peer="10.0.0.2:179"} 1 #`,
		`weir_bgp_bfd_failures_total{peer="10.0.0.1:179"} 2`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}
