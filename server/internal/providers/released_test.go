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
		"ab1f96c7": {r.Time(24, 548530603), r.Time(24, 548532166)},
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

// The checksums are from files that release 0.6.0 has stored.
func TestReleasedSettingsSums(t *testing.T) {
	for file, want := range map[string]map[string]string{
		"providers-minimal.yaml": {
			"consul":                 "10211dc493e6e498eb0e2da192d9779df0a8747cf28bc7479533b7cb1f0dd615",
			"consulcatalog":          "ab20c4bb20a42505ab0af2e8cf907a2241f403e10955ee6ce418d8d344be8bb0",
			"docker":                 "2b96d359955b485b0149a495135b89ba56e50763ed4ae0542abe11c5c7d92c44",
			"ecs":                    "310ea0512015f114247a05ce2ef3a6b50b2b5175369d34cbec492c28aca59ebb",
			"etcd":                   "71a501b6a0e31fe01d7ba6f720cd6a8eeb1e87a65f31d04c668b2c5c162baa93",
			"http":                   "40ccc622d6b1de78d58de990ca6cd83ea6d5cdab9e33f56d58f69cf009eac90f",
			"kubernetescrd":          "23f8ec1b92295821e08f9dc8da68ab77b89418c105df4c99be325594dacae772",
			"kubernetesgateway":      "3383a8a9d80e0ce21b640f5d4a65f1cab2a8eef81a92cc7c64d9dcfc56f98edb",
			"kubernetesingress":      "ce48f046c6ffc30caf216cfc22d936591dd23220ea76175e723bbf92284c8e37",
			"kubernetesingressnginx": "2b9af3b4f2cc5b61e309517871c67b40410f2ab4e40b7c77bff773c945d802c5",
			"kubernetesservice":      "4e370d06cfd2d6139577744302928a81a5649a74bf302600f2ad73bf61c1a1c5",
			"nomad":                  "0b5544c94f0f30af93fc39e612203ad36faee995340faa455ce59004a8622e05",
			"redis":                  "09f4babe5e846c036f05e029a4eb19b4668a0f07c8b168ffbfb68e982f8355e6",
			"swarm":                  "6137f61086a8765f65c8274937ed65aeb4e2ffe51a30c117314ddf963a5a0a0f",
			"zookeeper":              "544bb4981c562d70fa251a9b303b923ec24aee1057884f731b99128896540bc6",
		},
		"providers-full.yaml": {
			"consul-prod":            "664369aae679831f0dedaabc733da209664110b591d7f8612fb68097ed07bbc8",
			"consulcatalog-prod":     "13b1f010f1912ee34d6596ef9b8f895ccd4fc78d1871d301f67a157f5427e025",
			"docker":                 "f622525507fc97b9ec3331df979df26eafa1f9e696f35fb1307ce136530f05e5",
			"ecs":                    "8796e0e43abeb7474dbcae2cd262c513d75ce27a8128f82bae0111e0c7892777",
			"etcd":                   "0b33a020f1a2e39dd0903bab06034f1e7e5d60187033c06271c8c304328ffce3",
			"http":                   "6b2a962c715305adfd8a4d5c1251b3dd15df22f8731ff583bdeaf180133144d4",
			"kubernetescrd":          "8aabdd1b7a79d03d0f8ee4c4e39ee78eb271b8fe7583b632615730e1f8e43182",
			"kubernetesgateway":      "5fdd4673f579bb8fd46b73f812b62c27c72464cb023ae5939f66a54e61b8271e",
			"kubernetesingress":      "8181d679ffb78ae378c945cb7ae2878421bfb99990ddb9f2639baf6e48401b19",
			"kubernetesingressnginx": "7c55496416bfd0181f7efcbd6ac80d7cb0c7b220d5f5a739f92db946c10b616f",
			"kubernetesservice":      "753991b377c0a1d0abab0c33314a1cdcbf4087cadbaafcddeb24fcd9e6b93a1e",
			"nomad-prod":             "f9c240b5b745d96eff0b4bcd4c9b57aaa8d85dcc5560c2c85d98769350d69bac",
			"redis":                  "ec8ab0a5cdb8ff9fa3744b87fdb01d1c63c414d37fcf7582b62ec2a64eda6de2",
			"swarm":                  "31bc9841bdd9fe8b3b5f6c4a3a1ccaee903b7b1b114617b1301357d4ac5518ec",
			"zookeeper":              "4b8389b835093a674eded6548b7c244ab5350d163113785374a7d963b8d81f09",
		},
	} {
		cfg := parttest.HashedConfig(t, file)
		got := make(map[string]string)
		for _, p := range newManager(cfg, "", t.Output()).plans(cfg) {
			got[p.name] = p.settingsSum()
		}
		parttest.CheckReleased(t, file+": an upgrade would discard the saved results of these providers, and their "+
			"routers would be missing until they respond; keep the defaults, the JSON names and the order of their "+
			"settings, and tag new ones omitzero", want, got)
	}
}
