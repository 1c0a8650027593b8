package plan

import (
	"testing"

	"github.com/weirlb/weir/server/internal/parttest"
)

// The hashes are from the health reports that nodes of release 0.6.0 have sent to each other.
func TestReleasedCheckSpecs(t *testing.T) {
	cfg := parttest.HashedConfig(t, "checks.yaml")
	contents, err := ReadFiles(cfg)
	if err != nil {
		t.Fatal(err)
	}
	p, err := compile(cfg, contents)
	if err != nil {
		t.Fatal(err)
	}
	for service, want := range map[ServiceKey]uint64{
		TCP.Key("command"):  0xa0b70be95933d69d,
		UDP.Key("dns"):      0xd8264e09857f45ce,
		HTTP.Key("full"):    0x79be4281e8ac4827,
		HTTP.Key("grpc"):    0x10326ebed08a8950,
		TCP.Key("login"):    0xa5b2aed56482a2e1,
		TCP.Key("minimal"):  0xe53ebf39a5d4694e,
		HTTP.Key("minimal"): 0xe3dd5e9bf939f6fa,
		TCP.Key("mysql"):    0x673e5763bd8033a8,
		TCP.Key("postgres"): 0x373a43c801bfc108,
		TCP.Key("redis"):    0xbd2c40fe479b4983,
		TCP.Key("tcp"):      0x8b67a3e95c28e75c,
		UDP.Key("udp"):      0x6f1b0d94a2921db7,
	} {
		pool := p.Pool(service)
		check := pool.CheckFor(pool.Recognize(pool.Endpoints))
		if got := check.SpecFor(pool.Endpoints[0]); got != want {
			t.Errorf("%v: got %#x, want %#x: nodes of different releases would stop sharing this check's results; "+
				"keep the defaults, the JSON names and the order of the fields, and tag new ones omitzero\n%s",
				service, got, want, check.spec)
		}
	}
}
