package instance

import (
	"log/slog"
	"testing"

	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

func TestReleasedInstance(t *testing.T) {
	parttest.EachReleaseSince(t, "cc979cd0", testReleasedInstance)
}

func testReleasedInstance(t *testing.T, _ parttest.Release) {
	want := owner{
		Format: 1,
		Identity: Identity{
			Origin:  []string{"/tmp/sample/lb-1/weir.yaml"},
			Listen:  []string{"10.0.0.11:8080 udp=false"},
			Servers: []string{"10.0.1.1:6379", "10.0.1.2:6379"},
			Admin:   "10.0.0.11:9901", Cluster: "prod", Node: "lb-1", Host: "sample",
		},
		Former:       []string{"97793320c0c53532"},
		Primaries:    "cluster-prod-lb-1.primaries.json",
		ClusterState: "cluster-prod-lb-1.json",
	}
	parttest.CheckReleased(t, ownerFile, want, readDirectory(".").owner)

	// A start with the same configuration must find the files, and compute the same identity and hash.
	cfg := parttest.ReleasedConfig(t)
	contents, err := plan.ReadFiles(cfg)
	if err != nil {
		t.Fatal(err)
	}
	p, err := plan.Compile(new(plan.CustomMiddlewares), cfg, contents)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Identity: Identify(want.Origin, p), Root: ".", Named: true, Settings: p.Start.Cluster}
	o.Host = want.Host
	s := New(nil, nil)
	defer s.Close()
	files := s.Open(o, slog.New(slog.NewTextHandler(t.Output(), nil)))
	parttest.CheckReleased(t, "paths",
		[]string{".", want.Primaries, want.ClusterState}, []string{files.Dir, files.Primaries, files.Cluster.StateFile})
	parttest.CheckReleased(t, ownerFile+" after a start", want, readDirectory(".").owner)
}
