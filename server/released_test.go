package server

import (
	"encoding/base64"
	"encoding/json"
	"log/slog"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/inventory"
	"github.com/weirlb/weir/server/internal/upgrade/handover"
	"github.com/weirlb/weir/upstream"
)

// enterReleasedState changes to a copy of the files that release 2cc9f569 wrote. It is a copy because weir renames files that
// it cannot read, and the working directory because the history refers to weir.yaml by a relative path.
func enterReleasedState(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../internal/released/testdata/2cc9f569")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
}

func releasedConfig(t *testing.T) *config.Config {
	t.Helper()
	cfg, err := config.Load("weir.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// releasedTime returns a time in the minute in which the files were written.
func releasedTime(second, nanosecond int) time.Time {
	return time.Date(2026, 12, 26, 7, 53, second, nanosecond, time.UTC)
}

func checkReleased[T any](t *testing.T, what string, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateComparable(netip.Addr{}, netip.AddrPort{})); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestReleasedHistory(t *testing.T) {
	enterReleasedState(t)
	files := releasedConfig(t)
	h := openHistory("config-history.json.gz", slog.New(slog.NewTextHandler(t.Output(), nil)))

	// The configurations differ from weir.yaml only in the servers of one service.
	const third = `, { url: "http://10.0.1.3:8080" }`
	withServers := func(file, servers string) snapshot {
		text := strings.Replace(string(files.Texts()[0].Data), third, servers, 1)
		return snapshot{Texts: []config.Text{{File: file, Data: []byte(text)}}}
	}
	const firstHash = "026fa8b6bd584d55cf8939fb64f94b270ec18f9920c82401a78b919ca81919ec"
	rollback := admin.ConfigRecord{
		Number: 4, At: releasedTime(23, 445910925), Hash: firstHash, Origin: "rollback to 1", By: "alice", Changed: 1, Removed: 2,
	}
	checkReleased(t, "history", historyState{
		Format: 1,
		Records: []configRecord{
			{
				ConfigRecord: admin.ConfigRecord{Number: 1, At: releasedTime(14, 167473264), Hash: firstHash, Origin: "start"},
				Snapshot:     withServers("weir.yaml", ""),
			},
			{
				ConfigRecord: admin.ConfigRecord{
					Number: 2, At: releasedTime(20, 348379719), Hash: "84250644c87e00f6cdb2bfac777899e171f6b836e35494a46025a3a807058e4b",
					Origin: "file change", Added: 1, Changed: 1,
				},
				Snapshot: withServers("weir.yaml", third),
			},
			{
				ConfigRecord: admin.ConfigRecord{
					Number: 3, At: releasedTime(22, 322975370), Hash: "804d1fe7644648b785d0b83255cc747edba486d82cd86de8353a0f585731cc55",
					Origin: "apply", By: "alice", Added: 1, Changed: 1, TakenBack: true,
				},
				Snapshot: withServers("next.yaml", third+`, { url: "http://10.0.1.4:8080" }`),
			},
			{ConfigRecord: rollback, Snapshot: withServers("weir.yaml", "")},
		},
		Ignored: &ignoredFiles{Sum: "11b21a8fea1ad9455057d484f992b1d88a324fb8b830f821550a482642933d4f", Since: rollback},
	}, h.state)

	// The rollback must survive the upgrade: weir.yaml has three servers, the active configuration two.
	ignored, active := h.inPlaceOf(files)
	if ignored == nil {
		t.Fatal("weir.yaml replaces the rollback, although the file has not changed")
	}
	cfg, err := active.config(files)
	if err != nil {
		t.Fatal(err)
	}
	if got := len(cfg.HTTP.Services["shop"].LoadBalancer.Servers); got != 2 {
		t.Errorf("the active configuration has %d servers, want 2", got)
	}
}

// A snapshot is used only if the checksum of its provider's settings is unchanged. A new field in the settings changes the
// checksum, unless the field has the tag `json:",omitzero"`.
func TestReleasedProviders(t *testing.T) {
	enterReleasedState(t)
	s := New(Options{Log: NewLog(t.Output()), historyFile: "config-history.json.gz"})
	s.restoreProviders(s.providerPlans(releasedConfig(t)))

	const (
		url        = "http://127.0.0.1:9000/weir.json"
		containers = "container blog-1 at lb-1, container blog-1 at lb-2, container blog-2 at lb-1, 1 more"
	)
	type object = map[string]any
	for _, tt := range []struct {
		provider string
		answered time.Time
		items    []provider.Item
	}{
		{"http", releasedTime(29, 859885162), []provider.Item{
			{Path: "http.routers.api@http", From: url, Value: object{"priority": "7", "rule": "Host(`api.example.com`)", "service": "api@http"}},
			{Path: "http.services.api@http", From: url, Value: object{"loadBalancer": object{
				"servers": []any{object{"url": "http://10.0.1.1:8080", "weight": "2"}},
			}}},
		}},
		{"docker", releasedTime(29, 859889060), []provider.Item{
			{Path: "http.routers.blog@docker", From: containers, Value: object{"rule": "Host(`blog.example.com`)", "service": "blog@docker"}},
			{Path: "http.services.blog@docker", From: containers, Value: object{"loadBalancer": object{
				"scheme": "http", "servers": []any{object{"url": "http://10.0.0.11:32768"}, object{"url": "http://10.0.0.12:32768"}},
			}}},
		}},
	} {
		a := s.providers.found.Load().of(tt.provider)
		if a == nil {
			t.Errorf("the snapshot of provider %s was not restored", tt.provider)
			continue
		}
		checkReleased(t, "time of "+tt.provider, tt.answered, a.answered)
		checkReleased(t, "objects of "+tt.provider, tt.items, a.content.items)
	}
}

func TestReleasedContainers(t *testing.T) {
	enterReleasedState(t)
	c := newSharedContainers()
	c.log = slog.New(slog.NewTextHandler(t.Output(), nil))
	c.docker = releasedConfig(t).Providers.Docker
	c.reach = inventory.Reach{Addr: netip.MustParseAddr("10.0.0.11")}
	c.nodes = inventory.NewNodes(c.reach.Addr)
	c.restore("containers.json.gz", releasedTime(30, 0), true)

	labels := map[string]string{
		"traefik.http.routers.blog.rule":                      "Host(`blog.example.com`)",
		"traefik.http.services.blog.loadbalancer.server.port": "80",
	}
	ports := func(host string, public bool) []provider.Port {
		return []provider.Port{{Number: 53, UDP: true}, {Number: 80, Host: netip.MustParseAddrPort(host), Public: public}}
	}
	bridge := func(addr string) []provider.Network {
		return []provider.Network{{Name: "bridge", Addr: netip.MustParseAddr(addr)}}
	}
	first, second := time.Unix(1790000002, 0), time.Unix(1790000003, 0)
	checkReleased(t, "own containers", []provider.Object{
		{
			Name: "container blog-1", Base: "blog-1", Labels: labels, Ready: true, Created: first,
			Networks: bridge("172.17.0.2"), Ports: ports("0.0.0.0:32768", false),
		},
		{
			Name: "container blog-2", Base: "blog-2", Labels: labels, Waiting: "its health check fails", Created: second,
			Networks: bridge("172.17.0.3"), Ports: ports("0.0.0.0:32769", false),
		},
	}, c.listed)
	checkReleased(t, "containers of other nodes", map[string][]provider.Object{"lb-2": {
		{Name: "container blog-2 at lb-2", Base: "blog-2", Labels: labels, Remote: true, Created: second, Ports: ports("10.0.0.12:32769", true)},
		{Name: "container blog-1 at lb-2", Base: "blog-1", Labels: labels, Ready: true, Remote: true, Created: first, Ports: ports("10.0.0.12:32768", true)},
	}}, c.nodes.ByNode())
}

func TestReleasedUpgradeOffer(t *testing.T) {
	enterReleasedState(t)
	text, err := os.ReadFile("upgrade-offer.json")
	if err != nil {
		t.Fatal(err)
	}
	var m handover.Message
	if err := json.Unmarshal(text, &m); err != nil || m.Kind != messageOffer {
		t.Fatalf("got message %q and error %v, want %q", m.Kind, err, messageOffer)
	}
	var got offer
	if err := m.Decode(&got); err != nil {
		t.Fatal(err)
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
	checkReleased(t, "offer", offer{
		Sockets: []offeredSocket{
			{Kind: "tcp", Entrypoint: "web"}, {Kind: "tcp", Entrypoint: "web", Loop: 1}, {Kind: "admin", Address: "10.0.0.11:9901"},
		},
		Clustered: true,
		PID:       29033,
		State: inheritedState{
			Backends: []backendState{
				{
					Key: upstream.Key{Service: "files@http", Addr: down}, Health: upstream.Down, Since: releasedTime(14, 195894062),
					At: releasedTime(28, 525222249), Duration: 393447, Error: "connect: connection refused", Streak: 8,
				},
				{
					Key: upstream.Key{Service: "files@http", Addr: up}, Health: upstream.Up, Since: releasedTime(14, 200913026),
					At: releasedTime(27, 350857710), Duration: 3480665, Streak: 8,
				},
			},
			Sources: []sourceState{
				{Pool: "files@http", Source: "file servers.json", Endpoints: []upstream.Endpoint{{Addr: down, Weight: 1}, {Addr: up, Weight: 1}}},
			},
			Orders: []cluster.OperatorOrder{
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
			Holds: []heldState{{
				Hold:  cluster.Hold{Service: "shop@http", For: 30 * time.Second, By: "alice", Stamp: stamp(1798271609039)},
				Until: releasedTime(59, 39007074),
			}},
			CookieKey: key("uddhLQpJWNEK8IUZGDif16huin/SoK2sLwZ5UPOm54s="),
			Tickets:   []ticketKey{{Secret: key("I6HZ8G/oWzgzengZm13tqBwQhOfL6dD0CIk8Lad8QxE="), Created: releasedTime(14, 157911256)}},
			ResetKey:  key("rnZrRUNMKVZOYUdAyXX5O8pgt8lkG99vBnR/z+eQXWk="),
		},
	}, got)
}
