package providers

import (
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

// updateFiles are the files under which TestUpdateEqualsCompile changes objects.
var updateFiles = []string{`
entryPoints: { web: { address: ":80" }, secure: { address: ":443", http: { tls: {} } } }
providers: { docker: {}, http: { endpoint: "http://127.0.0.1:1" } }
http:
  middlewares: { login: { ipAllowList: { sourceRange: 10.0.0.1 } } }
  services: { own: { reply: { status: 200 } } }
`, `
defaults: weir
onError: skip
entryPoints:
  web: { address: ":80", http: { redirections: { entryPoint: { to: secure } } } }
  secure: { address: ":443", http: { middlewares: [ login ] } }
providers:
  docker: {}
  http: { endpoint: "http://127.0.0.1:1" }
  confinement: { http: { hosts: [ h0.test, h1.test, h2.test, h3.test, h4.test, h5.test ], references: [ login@file ] } }
certificatesResolvers: { ca: { acme: { storage: /nonexistent, tlsChallenge: {} } } }
tls: { options: { strict: { minVersion: VersionTLS13 } } }
http:
  routers:
    site: { rule: "Host(` + "`h1.test`" + `)", service: s0@docker, tls: {} }
    broken: { rule: "Host(` + "`h2.test`" + `)", service: nowhere, middlewares: [ login ] }
  middlewares: { login: { ipAllowList: { sourceRange: 10.0.0.1 } }, both: { chain: { middlewares: [ login, m0@docker ] } } }
  services: { own: { reply: { status: 200 } } }
`}

type fields = map[string]any

// objectMaker makes random objects. One in oddity has a mistake or an unusual feature.
type objectMaker struct {
	*rand.Rand
	oddity int
}

func (m objectMaker) pick(values ...any) any { return values[m.IntN(len(values))] }

func (m objectMaker) name(prefix string, count int, provider string) string {
	return fmt.Sprintf("%s%d@%s", prefix, m.IntN(count), provider)
}

func (m objectMaker) object() *config.Provided {
	provider := m.pick("docker", "docker", "http").(string)
	switch kind := m.IntN(20); {
	case kind < 12:
		return &config.Provided{Path: "http.routers." + m.name("r", 8, provider), Value: m.router(provider)}
	case kind < 16:
		return &config.Provided{Path: "http.services." + m.name("s", 4, provider), Value: m.service(provider)}
	case kind < 19 || m.IntN(m.oddity) > 0:
		return &config.Provided{Path: "http.middlewares." + m.name("m", 3, provider), Value: m.middleware(provider)}
	}
	return m.pick(
		&config.Provided{Path: "tls.options.default@" + provider, Value: fields{"clientAuth": fields{"clientAuthType": "RequireAnyClientCert"}}},
		&config.Provided{Path: "tls.options.default@" + provider, Value: fields{"minVersion": "VersionTLS13"}},
		&config.Provided{Path: "tcp.routers.t@" + provider, Value: fields{"rule": "HostSNI(`*`)", "service": "unavailable@internal"}},
	).(*config.Provided)
}

func (m objectMaker) router(provider string) fields {
	r := fields{"rule": fmt.Sprintf("Host(`h%d.test`) && PathPrefix(`/%d`)", m.IntN(6), m.IntN(9)), "service": m.name("s", 4, provider)}
	for range m.IntN(3) {
		maps.Copy(r, m.pick(
			fields{"tls": "true"}, fields{"entryPoints": "web"}, fields{"entryPoints": []any{"secure"}}, fields{"priority": "7"},
			fields{"middlewares": m.name("m", 3, provider)}, fields{"middlewares": "login@file, " + m.name("m", 3, provider)},
		).(fields))
	}
	if m.IntN(m.oddity) == 0 {
		maps.Copy(r, m.pick(
			fields{"rule": "Host(`h1.test`)"}, fields{"rule": "Host(`else.test`)"}, fields{"rule": "PathPrefix(`/`)"}, fields{"rule": "Hots(`h1.test`)"},
			fields{"rule": "Host(`h1.test`) && Host(`h2.test`)"}, fields{"rule": "Host(`h3.test`,`h4.test`)", "ruleSyntax": "v2"},
			fields{"service": "own@file"}, fields{"service": "noop@internal"}, fields{"service": "s1@docker"}, fields{"service": ""},
			fields{"middlewares": "missing@docker"}, fields{"middlewares": "both@file"}, fields{"midlewares": "login@file"},
			fields{"priority": "high", "middlewares": "login@file"}, fields{"entryPoints": "web,secur"}, fields{"entryPoints": "web,other"},
			fields{"tls": fields{"options": "strict@file"}}, fields{"tls": fields{"certResolver": "ca"}},
			fields{"parentRefs": m.name("r", 8, provider)}, fields{"respondingTimeouts": fields{"roundTrip": "3s"}},
		).(fields))
	}
	return r
}

func (m objectMaker) service(provider string) any {
	if m.IntN(m.oddity) > 0 {
		return fields{"loadBalancer": fields{"servers": []any{}, "strategy": m.pick("wrr", "p2c", "random")}}
	}
	return m.pick(
		fields{"weighted": fields{"services": []any{fields{"name": m.name("s", 4, provider)}}}},
		fields{"failover": fields{"service": m.name("s", 4, provider), "fallback": "noop@internal"}},
		fields{"loadBalancer": fields{"servers": []any{fields{"url": "http://app.test"}}}},
		fields{"loadBalancer": fields{"strategy": "best"}},
	)
}

func (m objectMaker) middleware(provider string) any {
	if m.IntN(m.oddity) > 0 {
		return m.pick(fields{"addPrefix": fields{"prefix": fmt.Sprint("/", m.IntN(3))}}, fields{"ipAllowList": fields{"sourceRange": "10.0.0.2"}})
	}
	return m.pick(
		fields{"chain": fields{"middlewares": []any{m.name("m", 3, provider)}}},
		fields{"errors": fields{"status": "500", "service": m.name("s", 4, provider), "query": "/"}},
		fields{"basicAuth": fields{"usersFile": "/etc/users"}},
	)
}

func sortedObjects(objects map[string]*config.Provided) []*config.Provided {
	return slices.SortedFunc(maps.Values(objects), func(a, b *config.Provided) int { return strings.Compare(a.Path, b.Path) })
}

// TestUpdateEqualsCompile makes random changes, and checks that Update either declines or gives what Compile gives.
func TestUpdateEqualsCompile(t *testing.T) {
	updates, declined := 0, 0
	for seed := range random.Seeds(t, 10) {
		m := objectMaker{rand.New(rand.NewPCG(seed, 0)), 1}
		cfg, objects := parttest.Parse(t, updateFiles[m.IntN(len(updateFiles))]), make(map[string]*config.Provided)
		m.oddity = 1 << 30
		for range 100 {
			o := m.object()
			objects[o.Path] = o
		}
		m.oddity = m.pick(3, 8, 30).(int)
		current, err := Compile(cfg, sortedObjects(objects), compilePlan)
		for step := 0; step < 25 && err == nil; step++ {
			for range 1 + m.IntN(2) {
				if o := m.object(); m.IntN(8) == 0 {
					delete(objects, o.Path)
				} else {
					objects[o.Path] = o
				}
			}
			var full *Compilation
			if full, err = Compile(cfg, sortedObjects(objects), compilePlan); err != nil {
				break
			}
			updated := current.Update(sortedObjects(objects), compilePlan)
			if updated == nil {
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
	if t.Logf("%d updates, %d declined", updates, declined); updates == 0 {
		t.Error("Update has declined all changes")
	}
}

// compareCompilations returns how two successors of a compilation differ. Only the texts of hints may differ, and which
// router the warning about a self-signed certificate names.
func compareCompilations(from, full, updated *Compilation) string {
	type outcome struct {
		Plan     plan.Plan
		Rejected []string
		Steps    []plan.Step
		Changes  plan.Changes
	}
	outcomeOf := func(c *Compilation) outcome {
		o := outcome{Plan: *c.Plan, Steps: plan.Diff(from.Plan, c.Plan), Changes: plan.ChangesOf(from.Plan, c.Plan)}
		o.Plan.Warnings = nil
		for _, text := range c.Plan.Warnings {
			if text, _, _ = strings.Cut(text, " ("); !strings.Contains(text, "self-signed") {
				o.Plan.Warnings = append(o.Plan.Warnings, text)
			}
		}
		for _, r := range c.Rejected {
			o.Rejected = append(o.Rejected, r.Path+": "+r.Message)
		}
		return o
	}
	want, got := outcomeOf(full), outcomeOf(updated)
	if reflect.DeepEqual(exported(want.Plan), exported(got.Plan)) {
		want.Plan, got.Plan = plan.Plan{}, plan.Plan{} // cmp is slow
	}
	all := cmp.Exporter(func(reflect.Type) bool { return true })
	return cmp.Diff(want, got, all, cmpopts.IgnoreUnexported(plan.Plan{}), cmpopts.IgnoreFields(config.Problem{}, "Hint"))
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

// manyObjects returns n routers with a service each, and a router that is blocked.
func manyObjects(n int) map[string]*config.Provided {
	objects := make(map[string]*config.Provided)
	add := func(path string, value fields) { objects[path] = &config.Provided{Path: path, Value: value} }
	for i := range n {
		add(fmt.Sprintf("http.routers.r%d@docker", i), fields{"rule": fmt.Sprintf("Host(`h%d.test`)", i), "service": fmt.Sprintf("s%d@docker", i)})
		add(fmt.Sprintf("http.services.s%d@docker", i), fields{"loadBalancer": fields{"servers": []any{}}})
	}
	add("http.routers.broken@docker", fields{"rule": "Host(`broken.test`)", "service": "own@file", "middlewares": "missing@docker"})
	return objects
}

// TestUpdateCompilesOnlyTheChange checks that the usual changes are not declined, even next to a broken router.
func TestUpdateCompilesOnlyTheChange(t *testing.T) {
	objects := manyObjects(100)
	c, err := Compile(parttest.Parse(t, updateFiles[0]), sortedObjects(objects), compilePlan)
	if err != nil || len(c.Rejected) != 1 {
		t.Fatalf("error %v, rejected %v", err, c.Rejected)
	}
	for _, change := range []map[string]fields{
		{"routers.r1": {"rule": "Host(`moved.test`)", "service": "s1@docker"}},
		{"routers.r2": {"rule": "Host(`h2.test`)", "service": "green@docker"}, "services.s2": nil, "services.green": {"loadBalancer": fields{"servers": []any{}}}},
		{"routers.new": {"rule": "Host(`new.test`)", "service": "s3@docker", "entryPoints": "secure", "middlewares": "m@docker"}, "middlewares.m": {"compress": "true"}},
		{"middlewares.m": {"addPrefix": fields{"prefix": "/x"}}},
		{"routers.r4": nil, "services.s4": nil},
	} {
		for name, value := range change {
			path := "http." + name + "@docker"
			if objects[path] = (&config.Provided{Path: path, Value: value}); value == nil {
				delete(objects, path)
			}
		}
		c = c.Update(sortedObjects(objects), func(cfg *config.Config) (*plan.Plan, error) {
			if h := cfg.HTTP; len(h.Routers)+len(h.Services) > 3 {
				t.Errorf("%v: %d routers and %d services are compiled", change, len(h.Routers), len(h.Services))
			}
			return compilePlan(cfg)
		})
		if c == nil {
			t.Fatalf("%v is declined", change)
		}
	}
}
