package providers

import (
	"encoding/json"
	"net/netip"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/provider"
)

func TestIsLocalDocker(t *testing.T) {
	for _, tt := range []struct {
		endpoint string
		self     bool // weir runs in one of the containers
		want     bool
	}{
		{"unix:///var/run/docker.sock", false, true}, {"tcp://127.0.0.1:2375", false, true}, {"http://localhost:2375", false, true},
		{"tcp://10.0.0.9:2376", false, false}, {"tcp://socket-proxy:2375", false, false}, {"tcp://socket-proxy:2375", true, true},
	} {
		if got := isLocalDocker(tt.endpoint, []provider.Object{{Name: "a"}, {Name: "b", Self: tt.self}}); got != tt.want {
			t.Errorf("%s, weir is in a container: %t: %t", tt.endpoint, tt.self, got)
		}
	}
}

// TestFirstContainersFile checks that a file of the first format means what it did. A change that breaks it needs a new format.
func TestFirstContainersFile(t *testing.T) {
	text, err := os.ReadFile("testdata/containers-1.json")
	if err != nil {
		t.Fatal(err)
	}
	var got savedContainers
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	shop := provider.Object{
		Name: "container shop-1", Base: "shop", Labels: map[string]string{"traefik.enable": "true"}, Ready: true, Created: time.Unix(1_800_000_000, 0).UTC(),
		Networks: []provider.Network{{Name: "bridge", Addr: netip.MustParseAddr("172.17.0.2")}},
		Ports:    []provider.Port{{Number: 80, Host: netip.MustParseAddrPort("10.0.0.11:32768"), Public: true}},
	}
	paper := shop
	paper.Name, paper.Remote, paper.Networks = "container paper-1 at lb-2", true, nil
	if want := (savedContainers{containersFormat, []provider.Object{shop}, map[string][]provider.Object{"lb-2": {paper}}}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
}
