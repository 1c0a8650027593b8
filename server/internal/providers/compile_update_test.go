package providers

import (
	"crypto/rsa"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

func sortedObjects(objects map[string]*config.Provided) []*config.Provided {
	return slices.SortedFunc(maps.Values(objects), func(a, b *config.Provided) int { return strings.Compare(a.Path, b.Path) })
}

// TestUpdateEqualsCompile makes random changes, and checks that Update either declines or gives what Compile gives.
func TestUpdateEqualsCompile(t *testing.T) {
	updates, declined, certificates := 0, 0, append(certificateTexts(t, "h1.test", "h2.test", "*.test"), "invalid")
	for seed := range random.Seeds(t, 20) {
		m := objectMaker{Rand: rand.New(rand.NewPCG(seed, 0)), oddity: 1 << 30, certificates: certificates}
		m.providers = m.pick([]any{"docker", "docker", "http"}, []any{"kubernetescrd", "kubernetesingress"}).([]any)
		cfg := parttest.Parse(t, fmt.Sprint("defaults: ", m.pick("weir", "traefik"), updateFiles[m.IntN(len(updateFiles))]))
		objects := make(map[string]*config.Provided)
		for range m.pick(15, 200, 200).(int) {
			o := m.object()
			objects[o.Path] = o
		}
		m.oddity = m.pick(3, 8, 30).(int)
		current, err := Compile(cfg, sortedObjects(objects), compilePlan)
		for step := 0; step < 25 && err == nil; step++ {
			for range 1 + m.IntN(2) {
				o := m.object()
				if m.IntN(8) == 0 {
					delete(objects, o.Path)
				} else {
					objects[o.Path] = o
				}
			}
			var full *Compilation
			if full, err = Compile(cfg, sortedObjects(objects), compilePlan); err != nil {
				break
			}
			updated, reason := current.update(sortedObjects(objects), compilePlan, true)
			if reason != nil {
				current, declined = full, declined+1
				continue
			}
			if diff := compareCompilations(current, full, updated); diff != "" {
				t.Fatalf("seed %d, step %d: (-Compile +Update):\n%s", seed, step, diff)
			}
			current, updates = updated, updates+1
		}
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	t.Logf("%d updates, %d declined", updates, declined)
	if updates == 0 {
		t.Error("Update has declined all changes")
	}
}

// compareCompilations returns how two successors of a compilation differ. Only hints may differ, the order of messages,
// and which router the warning about a self-signed certificate names.
func compareCompilations(from, full, updated *Compilation) string {
	type outcome struct {
		Plan     plan.Plan
		Rejected []string
		Steps    []plan.Step
		Changes  plan.Changes
	}
	outcomeOf := func(c *Compilation) outcome {
		o := outcome{Plan: *c.Plan, Steps: plan.Diff(from.Plan, c.Plan), Changes: plan.ChangesOf(from.Plan, c.Plan)}
		o.Plan.Warnings, o.Plan.Missing = nil, append([]config.Missing{}, c.Plan.Missing...)
		for _, w := range c.Plan.Warnings {
			if !strings.Contains(w.Message, "self-signed") {
				w.Hint = ""
				o.Plan.Warnings = append(o.Plan.Warnings, w)
			}
		}
		for _, r := range c.Rejected {
			o.Rejected = append(o.Rejected, r.Path+": "+r.Message)
		}
		slices.Sort(o.Rejected)
		slices.SortFunc(o.Plan.Warnings, func(a, b config.Problem) int { return strings.Compare(a.Error(), b.Error()) })
		return o
	}
	want, got := outcomeOf(full), outcomeOf(updated)
	if reflect.DeepEqual(exported(want.Plan), exported(got.Plan)) {
		want.Plan, got.Plan = plan.Plan{}, plan.Plan{} // cmp is slow
	}
	all := cmp.Exporter(func(reflect.Type) bool { return true })
	return cmp.Diff(want, got, all, cmpopts.IgnoreUnexported(plan.Plan{}), cmpopts.IgnoreTypes((*rsa.PrivateKey)(nil)),
		cmpopts.IgnoreFields(config.Problem{}, "Hint"))
}

// exported returns the exported fields of a plan.
func exported(p plan.Plan) (all []any) {
	for field, value := range reflect.ValueOf(p).Fields() {
		if field.IsExported() {
			all = append(all, value.Interface())
		}
	}
	return all
}

// manyObjects returns n routers with a service each, a router that is blocked, and a router with a child.
func manyObjects(n int) map[string]*config.Provided {
	objects := make(map[string]*config.Provided)
	add := func(path string, value fields) { objects[path] = &config.Provided{Path: path, Value: value} }
	for i := range n {
		add(fmt.Sprintf("http.routers.r%d@docker", i), fields{"rule": fmt.Sprintf("Host(`h%d.test`)", i), "service": fmt.Sprintf("s%d@docker", i)})
		add(fmt.Sprintf("http.services.s%d@docker", i), fields{"loadBalancer": fields{"servers": []any{}}})
	}
	add("http.routers.broken@docker", fields{"rule": "Host(`broken.test`)", "service": "own@file", "middlewares": "missing@docker"})
	add("http.routers.parent@docker", fields{"rule": "Host(`parent.test`)"})
	add("http.routers.child@docker", fields{"rule": "Path(`/`)", "service": "own@file", "parentRefs": "parent"})
	return objects
}

// TestUpdateCompilesOnlyTheChange checks that the usual changes are not declined, even next to a broken router.
func TestUpdateCompilesOnlyTheChange(t *testing.T) {
	objects := manyObjects(100)
	c, err := Compile(parttest.Parse(t, updateFiles[0]), sortedObjects(objects), compilePlan)
	if err != nil || len(c.Rejected) != 1 {
		t.Fatalf("error %v, rejected %v", err, c.Rejected)
	}
	pool, pem := fields{"loadBalancer": fields{"servers": []any{}}}, certificateTexts(t, "c.test")[0]
	router := func(host, key string, value any) fields {
		return fields{"rule": "Host(`" + host + ".test`)", "entryPoints": "secure", "service": "s5@docker", key: value}
	}
	for _, change := range []map[string]fields{
		{"http.routers.r1": router("moved", "service", "s1@docker")},
		{"http.routers.r2": router("h2", "service", "green@docker"), "http.services.s2": nil, "http.services.green": pool},
		{"http.routers.new": router("new", "middlewares", "m@docker"), "http.middlewares.m": {"compress": "true"}},
		{"http.middlewares.m": {"addPrefix": fields{"prefix": "/x"}}},
		{"http.routers.r4": nil, "http.services.s4": nil},
		{"http.routers.plain": router("plain", "entryPoints", "web")},
		{"http.routers.twin": router("h5", "service", "s5@docker")},
		{"http.routers.twin": nil},
		{"http.routers.acme": router("acme", "tls", fields{"certResolver": "ca"})},
		{"http.routers.c": router("c", "tls", "true"), "tls.certificates.c": {"certFile": pem, "keyFile": pem}},
		{"http.routers.o": router("o", "tls", fields{"options": "o@docker"}), "tls.options.o": {"minVersion": "VersionTLS13"}},
		{"http.services.s6": {"loadBalancer": fields{"servers": []any{fields{"url": "http://app.test"}}}}},
		{"http.services.s6": pool},
		{"http.middlewares.missing": {"compress": "true"}},
		{"http.middlewares.m": nil},
		{"tcp.routers.db": {"rule": "HostSNI(`*`)", "entryPoints": "db", "service": "db@docker"}, "tcp.services.db": pool},
		{"tcp.routers.sni": {"rule": "HostSNI(`db.test`)", "tls": "true", "service": "db@docker"}},
		{"udp.routers.dns": {"entryPoints": "dns", "service": "dns@docker"}, "udp.services.dns": pool},
	} {
		for name, value := range change {
			path := name + "@docker"
			objects[path] = (&config.Provided{Path: path, Value: value})
			if value == nil {
				delete(objects, path)
			}
		}
		c, err = c.update(sortedObjects(objects), func(cfg *config.Config) (*plan.Plan, error) {
			if h := cfg.HTTP; len(h.Routers)+len(h.Services) > 3 {
				t.Errorf("%v: %d routers and %d services are compiled", change, len(h.Routers), len(h.Services))
			}
			return compilePlan(cfg)
		}, true)
		if err != nil {
			t.Fatalf("%v is declined: %v", change, err)
		}
	}
}

// TestUpdateOfInteractingRouters has changes to router a that affect router b, which random objects rarely produce.
func TestUpdateOfInteractingRouters(t *testing.T) {
	router := func(name string, settings fields) *config.Provided {
		value := fields{"rule": "Host(`a.test`) && PathPrefix(`/" + name + "`)", "service": "own@file"}
		maps.Copy(value, settings)
		return &config.Provided{Path: "http.routers." + name + "@docker", Value: value}
	}
	child := router("b", fields{"parentRefs": "a"})
	child.Else = router("b", nil)
	strict := router("b", fields{"entryPoints": "secure", "tls": fields{"options": "strict@file"}})
	cfg := parttest.Parse(t, updateFiles[0]+"tls: { options: { strict: { minVersion: VersionTLS13 } } }")
	for name, after := range map[string][]*config.Provided{
		"a becomes a parent":                {router("a", fields{"service": ""}), child},
		"a stops competing for TLS options": {router("a", fields{"middlewares": "missing@docker"}), strict},
	} {
		before, err := Compile(cfg, []*config.Provided{router("a", nil), after[1]}, compilePlan)
		full, fullErr := Compile(cfg, after, compilePlan)
		if err != nil || fullErr != nil {
			t.Fatal(err, fullErr)
		}
		if updated, err := before.update(after, compilePlan, true); err == nil {
			if diff := compareCompilations(before, full, updated); diff != "" {
				t.Errorf("%s: (-Compile +Update):\n%s", name, diff)
			}
		}
	}
}

// The warning about a router without entryPoints depends on routers that have not changed.
func TestUpdateRefreshesInterferenceWarning(t *testing.T) {
	objects := manyObjects(2)
	set := func(path string, value fields) { objects[path] = &config.Provided{Path: path, Value: value} }
	set("tcp.services.db@docker", fields{"loadBalancer": fields{"servers": []any{}}})
	set("tcp.routers.db@docker", fields{"rule": "HostSNI(`*`)", "entryPoints": "db", "service": "db@docker"})
	files := strings.Replace(updateFiles[0], `":5432"`, `":5432", asDefault: true`, 1)
	c, err := Compile(parttest.Parse(t, files), sortedObjects(objects), compilePlan)
	if err != nil {
		t.Fatal(err)
	}
	for _, explicit := range []bool{false, true} {
		router := fields{"rule": "HostSNI(`a.test`)", "tls": fields{"passthrough": "true"}, "service": "db@docker"}
		if explicit {
			router["entryPoints"] = "secure"
		}
		set("tcp.routers.guest@docker", router)
		if c, err = c.Update(sortedObjects(objects), compilePlan); err != nil {
			t.Fatal(err)
		}
		if warns := strings.Contains(fmt.Sprint(c.Plan.Warnings), "delays the clients of tcp.routers.db"); warns == explicit {
			t.Errorf("with entryPoints: %t; got the warnings %v", explicit, c.Plan.Warnings)
		}
	}
}

func TestUpdateSaysWhyItDeclines(t *testing.T) {
	files := updateFiles[0]
	auto := strings.Replace(files, `":5432"`, `":5432", forwarding: auto`, 1)
	referring := files + "  routers: { own: { rule: Path(`/`), service: s0@docker } }"
	router := fields{"rule": "Host(`new.test`)", "service": "own@file"}
	for _, tt := range []struct {
		files, path string
		value       fields
		want        string
	}{
		{auto, "http.routers.r0", router, "forwarding: auto"},
		{referring, "http.services.s0", fields{"reply": fields{"status": "200"}}, "the files refer to s0@docker"},
		{files, "http.routers.parent", router, "is a parent of http.routers.child@docker"},
		{files, "http.routers.child", router, "http.routers.child@docker has parentRefs"},
		{files, "tls.options.default", fields{"sniStrict": "true"}, "default@docker may affect any router"},
		{files, "http.routers.r0", fields{"rule": "Host(`new.test`)", "service": "none@docker"}, "is invalid"},
		{files, "http.routers.r0", fields{"rule": "Path(`/a`)", "service": "own@file"},
			"entrypoint secure: a changed HTTPS router matches any host"},
	} {
		objects := manyObjects(2)
		c, err := Compile(parttest.Parse(t, tt.files), sortedObjects(objects), compilePlan)
		if err != nil {
			t.Fatal(err)
		}
		path := tt.path + "@docker"
		objects[path] = &config.Provided{Path: path, Value: tt.value}
		_, err = c.Update(sortedObjects(objects), compilePlan)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got reason %v, want %q", path, err, tt.want)
		}
	}
}
