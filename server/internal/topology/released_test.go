package topology

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

func TestReleasedUpgradeOffer(t *testing.T) {
	parttest.EnterReleasedState(t)
	var m handover.Message
	var offer control.Parcel
	if err := errors.Join(json.Unmarshal(parttest.Read(t, "upgrade-offer.json"), &m), m.Decode(&offer.Values)); err != nil {
		t.Fatal(err)
	}
	topo, closeAll := openTopology(t)
	defer closeAll()
	if topo.Import(&offer); offer.Err() != nil {
		t.Fatal(offer.Err())
	}

	key := func(text string) []byte {
		b, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	stamp := func(wall int64) cluster.Timestamp { return cluster.Timestamp{Wall: wall, Node: "lb-1"} }
	addr := netip.MustParseAddrPort
	down, up := addr("10.0.0.12:81"), addr("10.0.0.12:32770")
	parttest.CheckReleased(t, "state", inheritedState{
		Backends: []backendState{
			{
				Key: upstream.Key{Service: "files@http", Addr: down}, Health: upstream.Down, Since: parttest.ReleasedTime(14, 195894062),
				At: parttest.ReleasedTime(28, 525222249), Duration: 393447, Error: "connect: connection refused", Streak: 8,
			},
			{
				Key: upstream.Key{Service: "files@http", Addr: up}, Health: upstream.Up, Since: parttest.ReleasedTime(14, 200913026),
				At: parttest.ReleasedTime(27, 350857710), Duration: 3480665, Streak: 8,
			},
		},
		Sources: []sourceState{
			{Pool: plan.HTTP.Key("files"), Source: "file servers.json", Endpoints: []upstream.Endpoint{{Addr: down, Weight: 1}, {Addr: up, Weight: 1}}},
		},
		Overrides: []cluster.OperatorOrder{
			{Target: cluster.Target{Service: "files@http"}, Aspect: cluster.Drain, By: "alice", Stamp: stamp(1798271604788), Over: 1798271604705},
			{
				Target: cluster.Target{Service: "shop@http", Backend: addr("10.0.1.1:8080")},
				Aspect: cluster.Drain, On: true, Within: 300, By: "alice", Stamp: stamp(1798271604512),
			},
			{
				Target: cluster.Target{Service: "files@http", Backend: up},
				Aspect: cluster.Weight, On: true, Share: 2500, By: "alice", Stamp: stamp(1798271604650), Over: 1798271604574,
			},
			{
				Target: cluster.Target{Service: "shop@http", Backend: addr("10.0.1.2:8080")},
				Aspect: cluster.Weight, On: true, Value: 3, By: "alice", Stamp: stamp(1798271604574), Over: 1798271604512,
			},
		},
		Holds: []holdState{{
			Hold:  cluster.Hold{Service: "shop@http", For: 30 * time.Second, By: "alice", Stamp: stamp(1798271609039)},
			Until: parttest.ReleasedTime(59, 39007074),
		}},
		CookieKey: key("uddhLQpJWNEK8IUZGDif16huin/SoK2sLwZ5UPOm54s="),
		Tickets:   []TicketKey{{Secret: key("I6HZ8G/oWzgzengZm13tqBwQhOfL6dD0CIk8Lad8QxE="), Created: parttest.ReleasedTime(14, 157911256)}},
		ResetKey:  key("rnZrRUNMKVZOYUdAyXX5O8pgt8lkG99vBnR/z+eQXWk="),
	}, topo.inherited.state)
}
