package instance

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

type started struct {
	*Store
	Files
}

func start(t *testing.T, o Options) started {
	if o.Cluster != "" {
		o.Settings = &plan.Cluster{StateFile: "cluster-" + o.Cluster + "-" + o.Host + ".json"}
	}
	s := New(func() control.Phase { return control.Phase{Role: control.Replaced} }, nil)
	t.Cleanup(s.Close)
	return started{s, s.Open(o, slog.New(slog.NewTextHandler(t.Output(), nil)))}
}

func expect(t *testing.T, path, want string) {
	t.Helper()
	if got, _ := os.ReadFile(path); string(got) != want {
		t.Errorf("%s has %q, want %q", path, got, want)
	}
}

func (o Options) on(port string) Options {
	o.Origin, o.Listen = []string{"proxy " + port}, []string{port}
	return o
}

// everywhere runs a test in a default and a named directory, with and without a cluster.
func everywhere(t *testing.T, name string, test func(*testing.T, Options)) {
	for kind, named := range map[string]bool{"default": false, "named": true} {
		for _, cluster := range []string{"", "prod"} {
			t.Run(name+"/"+kind+cluster, func(t *testing.T) {
				id := Identity{Servers: []string{"db1", "db2"}, Admin: ":9901", Host: "lb1", Cluster: cluster}
				test(t, Options{Identity: id, Root: t.TempDir(), Named: named}.on(":1"))
			})
		}
	}
}

func TestRecordsSurviveEdits(t *testing.T) {
	for name, edit := range map[string]func(*Options){
		"nothing":       func(*Options) {},
		"port":          func(o *Options) { *o = o.on(":2") },
		"servers":       func(o *Options) { o.Servers = []string{"10.0.0.1"} },
		"admin":         func(o *Options) { o.Admin = ":9902" },
		"proxy to run":  func(o *Options) { o.Origin = []string{"/etc/weir.yaml"} },
		"host name":     func(o *Options) { o.Host = "lb9" },
		"no cluster":    func(o *Options) { o.Cluster = "" },
		"other cluster": func(o *Options) { o.Cluster = "test" },
	} {
		everywhere(t, name, func(t *testing.T, o Options) {
			first := start(t, o)
			parttest.Write(t, first.Primaries, "old")
			if err := os.Chtimes(first.Primaries, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
				t.Fatal(err)
			}
			first.Close()
			edited := o
			edit(&edited)
			second := start(t, edited)
			expect(t, second.Primaries, "old")
			parttest.Write(t, second.Primaries, "new")
			second.Close()
			expect(t, start(t, o).Primaries, "new")
		})
	}
}

func TestInstancesShareNothing(t *testing.T) {
	everywhere(t, "same servers", func(t *testing.T, o Options) {
		a := start(t, o)
		parttest.Write(t, a.Primaries, "a")
		b := start(t, o.on(":2"))
		expect(t, b.Primaries, "")
		parttest.Write(t, b.Primaries, "b")
		a.Close()
		b.Close()
		expect(t, start(t, o.on(":2")).Primaries, "b")
		expect(t, start(t, o).Primaries, "a")
	})
	everywhere(t, "one is stopped", func(t *testing.T, o Options) {
		a := start(t, o)
		parttest.Write(t, a.Primaries, "a")
		a.Close()
		unrelated := o.on(":3")
		unrelated.Servers = []string{"db3"}
		expect(t, start(t, unrelated).Primaries, "")
		similar := start(t, o.on(":2"))
		a = start(t, o)
		parttest.Write(t, similar.Primaries, "b")
		expect(t, a.Primaries, "a")
	})
}

func TestUpgradeKeepsTheDirectory(t *testing.T) {
	everywhere(t, "edited", func(t *testing.T, o Options) {
		old := start(t, o)
		o.Listen, o.Upgrade = []string{":2"}, true
		successor := start(t, o)
		parttest.Write(t, successor.Primaries, "new")
		expect(t, old.Primaries, "new")
		old.Reconcile(time.Now())
		successor.Close()
		o.Listen, o.Upgrade = []string{":3"}, false
		expect(t, start(t, o).Primaries, "new")
	})
}

func TestReleasedLocations(t *testing.T) {
	for _, host := range []string{"lb1", "renamed"} {
		everywhere(t, host, func(t *testing.T, o Options) {
			for _, name := range []string{"primaries.json", "cluster-prod-lb1.json", "cluster-prod-lb1.primaries.json"} {
				parttest.Write(t, filepath.Join(o.Root, name), name)
			}
			o.Host = host
			switch s := start(t, o); {
			case o.Cluster != "":
				expect(t, s.Cluster.StateFile, "cluster-prod-lb1.json")
				expect(t, s.Primaries, "cluster-prod-lb1.primaries.json")
			case o.Named:
				expect(t, s.Primaries, "primaries.json")
			default: // the file belongs to the system service
				expect(t, s.Primaries, "")
			}
		})
	}
}

func TestUnusedDirectoryIsRemoved(t *testing.T) {
	s := start(t, Options{Root: t.TempDir()}.on(":1"))
	s.Close()
	if _, err := os.Stat(s.Dir); err == nil {
		t.Errorf("%s still exists", s.Dir)
	}
}

func TestDamagedOwnerIsLogged(t *testing.T) {
	for content, damaged := range map[string]bool{"": true, "{": true, `{"format":99}`: true, `{"format":1}`: false} {
		root := t.TempDir()
		if err := os.WriteFile(filepath.Join(root, ownerFile), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		s := New(nil, nil)
		s.Open(Options{Root: root}, slog.New(slog.NewTextHandler(&log, nil)))
		s.Close()
		if strings.Contains(log.String(), ownerFile) != damaged {
			t.Errorf("%q: got the log %q, want a warning: %t", content, &log, damaged)
		}
	}
}
