package upgrade

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/parttest"
)

func TestReleasedUpgradeOffer(t *testing.T) { parttest.EachRelease(t, testReleasedUpgradeOffer) }

func testReleasedUpgradeOffer(t *testing.T, r parttest.Release) {
	text, err := os.ReadFile("upgrade-offer.json")
	if err != nil {
		t.Fatal(err)
	}
	var m handover.Message
	if err := json.Unmarshal(text, &m); err != nil || m.Kind != messageOffer {
		t.Fatalf("got message %q and error %v, want %q", m.Kind, err, messageOffer)
	}
	var got Predecessor
	if err := got.decodeOffer(&m); err != nil {
		t.Fatal(err)
	}
	parttest.CheckReleased(t, "sockets", []offeredSocket{
		{Kind: "tcp", Entrypoint: "web"}, {Kind: "tcp", Entrypoint: "web", Loop: 1}, {Kind: "admin", Address: "10.0.0.11:9901"},
	}, got.sockets)
	pid := map[string]int{
		"2cc9f569": 29033, "50af88c4": 24286, "57d7eaf5": 100, "cc979cd0": 132, "ab1f96c7": 293,
	}[r.Name]
	if !got.clustered || got.pid != pid {
		t.Errorf("got clustered = %t and pid %d, want true and %d", got.clustered, got.pid, pid)
	}
}
