package providers

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/inventory"
	"github.com/weirlb/weir/server/internal/parttest"
)

func TestReleasedContainers(t *testing.T) { parttest.EachRelease(t, testReleasedContainers) }

func testReleasedContainers(t *testing.T, r parttest.Release) {
	c := newSharedContainers()
	c.log = slog.New(slog.NewTextHandler(t.Output(), nil))
	c.docker = parttest.ReleasedConfig(t).Providers.Docker
	c.reach = inventory.Reach{Addr: netip.MustParseAddr("10.0.0.11")}
	c.nodes = inventory.NewNodes(c.reach.Addr)
	c.restore("containers.json.gz", r.Time(50, 0), true)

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
	parttest.CheckReleased(t, "own containers", []provider.Object{
		{
			Name: "container blog-1", Base: "blog-1", Labels: labels, Ready: true, Created: first,
			Networks: bridge("172.17.0.2"), Ports: ports("0.0.0.0:32768", false),
		},
		{
			Name: "container blog-2", Base: "blog-2", Labels: labels, Waiting: "its health check fails", Created: second,
			Networks: bridge("172.17.0.3"), Ports: ports("0.0.0.0:32769", false),
		},
	}, c.listed)
	parttest.CheckReleased(t, "containers of other nodes", map[string][]provider.Object{"lb-2": {
		{Name: "container blog-2 at lb-2", Base: "blog-2", Labels: labels, Remote: true, Created: second, Ports: ports("10.0.0.12:32769", true)},
		{Name: "container blog-1 at lb-2", Base: "blog-1", Labels: labels, Ready: true, Remote: true, Created: first, Ports: ports("10.0.0.12:32768", true)},
	}}, c.nodes.ByNode())
}

// A snapshot is used only if the checksum of its provider's settings is unchanged. A new field in the settings changes the
// checksum, unless the field has the tag `json:",omitzero"`.
func TestReleasedProviders(t *testing.T) { parttest.EachRelease(t, testReleasedProviders) }

func testReleasedProviders(t *testing.T, r parttest.Release) {
	m := newManager(nil, ".", t.Output())
	m.restore(m.plans(parttest.ReleasedConfig(t)))

	const (
		url        = "http://127.0.0.1:9000/weir.json"
		containers = "container blog-1 at lb-1, container blog-1 at lb-2, container blog-2 at lb-1, 1 more"
	)
	answered := map[string]struct{ http, docker time.Time }{
		"2cc9f569": {r.Time(29, 859885162), r.Time(29, 859889060)},
		"50af88c4": {r.Time(45, 641789251), r.Time(45, 641790684)},
		"57d7eaf5": {r.Time(47, 410863404), r.Time(47, 410864712)},
		"cc979cd0": {r.Time(36, 907770942), r.Time(36, 907772487)},
	}[r.Name]
	type object = map[string]any
	for _, tt := range []struct {
		provider string
		answered time.Time
		items    []provider.Item
	}{
		{"http", answered.http, []provider.Item{
			{Path: "http.routers.api@http", From: url, Value: object{"priority": "7", "rule": "Host(`api.example.com`)", "service": "api@http"}},
			{Path: "http.services.api@http", From: url, Value: object{"loadBalancer": object{
				"servers": []any{object{"url": "http://10.0.1.1:8080", "weight": "2"}},
			}}},
		}},
		{"docker", answered.docker, []provider.Item{
			{Path: "http.routers.blog@docker", From: containers, Value: object{"rule": "Host(`blog.example.com`)", "service": "blog@docker"}},
			{Path: "http.services.blog@docker", From: containers, Value: object{"loadBalancer": object{
				"scheme": "http", "servers": []any{object{"url": "http://10.0.0.11:32768"}, object{"url": "http://10.0.0.12:32768"}},
			}}},
		}},
	} {
		a := m.latest.Load().of(tt.provider)
		if a == nil {
			t.Errorf("the snapshot of provider %s was not restored", tt.provider)
			continue
		}
		parttest.CheckReleased(t, "time of "+tt.provider, tt.answered, a.succeeded)
		parttest.CheckReleased(t, "objects of "+tt.provider, tt.items, a.content.items)
	}
}
