package providers

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/random"
)

const siteCount = 12

// editedStatic has the static configurations under which TestEditEqualsLoad changes files.
var editedStatic = []string{`
entryPoints: { web: { address: ":80" }, secure: { address: ":443" } }
`, `
defaults: weir
onError: refuse
entryPoints: { web: { address: ":80" }, secure: { address: ":443", http: { tls: {} } } }
`, `
api: { insecure: true }
serversTransport: { insecureSkipVerify: true }
entryPoints:
  web: { address: ":80", http: { redirections: { entryPoint: { to: secure } } } }
  secure: { address: ":443", http: { middlewares: [ m0@file ] } }
`}

// siteDirectory is a configuration with a file for each site.
type siteDirectory struct {
	t        *testing.T
	path     string
	provided map[string]*config.Provided
	joined   map[string]string // by name: texts that are merged into one large file
	config.Loader
}

func newSiteDirectory(t *testing.T, static, providers string) *siteDirectory {
	d := &siteDirectory{t: t, path: t.TempDir(), provided: make(map[string]*config.Provided)}
	d.Paths = []string{filepath.Join(d.path, ".static.yaml")}
	d.write(".static", static+"certificatesResolvers: { ca: { acme: { storage: /nonexistent, tlsChallenge: {} } } }\n"+
		"providers: { file: { directory: '"+d.path+"' }, "+providers+" }\n")
	d.write("large", "http: { services: { large: { reply: { status: 200 } } } }\n#"+strings.Repeat("-", 128<<10))
	d.write("shared", "http: { middlewares: { login: { ipAllowList: { sourceRange: 10.0.0.1 } } } }")
	d.write("tls", "tls: { options: { strict: { minVersion: VersionTLS13 } } }")
	return d
}

// write replaces a file, or removes it if the text is empty. It returns the previous text.
func (d *siteDirectory) write(name, text string) (previous string) {
	if previous, ok := d.joined[name]; ok {
		d.joined[name] = text
		d.writeJoined()
		return previous
	}
	file := filepath.Join(d.path, name+".yaml")
	old, _ := os.ReadFile(file)
	err := os.RemoveAll(file)
	if err == nil && text != "" {
		err = os.WriteFile(file, []byte(text), 0o600)
	}
	if err != nil {
		d.t.Fatal(err)
	}
	return string(old)
}

// join makes write merge the texts with some names into a file whose objects can be loaded singly.
func (d *siteDirectory) join(names ...string) {
	d.joined = map[string]string{"": `
http:
  routers: { z: { rule: 'Host("z.test")', service: z } }
  services: { z: { reply: { status: 200, body: ` + strings.Repeat("z", 16<<10) + ` } } }
  middlewares: { z: { compress: {} } }
tcp:
  routers: { z: { rule: 'HostSNI("z.tcp.test")', service: z, tls: { passthrough: true } } }
  services: { z: { loadBalancer: { servers: [ { address: "127.0.0.1:1" } ] } } }
`}
	for _, name := range names {
		d.joined[name] = d.write(name, "")
	}
}

func (d *siteDirectory) writeJoined() {
	all := map[string]map[string]fields{
		"http": {"routers": {}, "services": {}, "middlewares": {}}, "tcp": {"routers": {}, "services": {}},
		"tls": {"options": {}},
	}
	for _, name := range slices.Sorted(maps.Keys(d.joined)) {
		var site map[string]map[string]fields
		if err := yaml.Unmarshal([]byte(d.joined[name]), &site); err != nil {
			d.t.Fatal(err)
		}
		for protocol := range site {
			for kind, objects := range site[protocol] {
				maps.Copy(all[protocol][kind], objects)
			}
		}
	}
	text, _ := yaml.Marshal(all) // plain values always encode
	d.write("joined", string(text))
}

func (d *siteDirectory) compile() (*Compilation, error) {
	cfg, err := d.Load()
	if err != nil {
		return nil, err
	}
	return Compile(cfg, sortedObjects(d.provided), compilePlan)
}

// site returns the text of a file. Odd objects refer to other files, or repeat their names or rules.
func (m objectMaker) site(n int, hasProvider bool) string {
	name := func(prefix string) string {
		if m.odd() && m.IntN(m.oddity) == 0 {
			return fmt.Sprint(prefix, m.IntN(siteCount))
		}
		return fmt.Sprint(prefix, n)
	}
	other := func(prefix string) string { return fmt.Sprint(prefix, m.IntN(siteCount), m.pick("", "@file")) }
	pool := func(key, scheme string) fields {
		server := fields{key: fmt.Sprint(scheme, "127.0.0.1:", m.pick(1, 2, 3, 80))}
		return fields{"loadBalancer": fields{"servers": []any{server}, "strategy": m.pick("wrr", "wrr", "hrw")}}
	}
	either := func(usual any, odd ...any) any {
		if m.odd() {
			return m.pick(odd...)
		}
		return usual
	}
	router := fields{"rule": "Host(`" + name("h") + ".test`)", "service": name("s")}
	for range m.IntN(4) {
		maps.Copy(router, either(
			m.pick(fields{"tls": fields{}}, fields{"entryPoints": m.pick("web", "secure")}, fields{"priority": 7},
				fields{"middlewares": name("m") + ", login"}, fields{"tls": fields{"certResolver": "ca"}},
				fields{"middlewares": []any{}}),
			fields{"service": other("s")}, fields{"middlewares": []any{other("m")}}, fields{"rule": "Host(`h1.test`)"},
			fields{"service": m.pick("noop@internal", "api@internal", "ping@internal", "p0@docker", "")},
			fields{"tls": fields{"options": "strict"}}, fields{"entryPoints": "web,secur"}, fields{"rule": "PathPrefix(`/`)"},
			fields{"parentRefs": other("r")}, fields{"respondingTimeouts": fields{"roundTrip": "3s"}},
			fields{"midlewares": "login"}, fields{"rule": "Hots(`h1.test`)"},
		).(fields))
	}
	if hasProvider && n%6 == 3 {
		router["middlewares"] = m.pick("p0@docker", "p0@docker", "p0@docker", "login")
	}
	file := fields{"http": fields{
		"routers": either(fields{name("r"): router}, fields{}, fields{
			name("r"): fields{"rule": router["rule"]},
			name("c"): fields{"rule": "Path(`/`)", "parentRefs": name("r"), "service": other("s")},
		}),
		"services": fields{name("s"): either(pool("url", "http://"),
			fields{"weighted": fields{"services": []any{fields{"name": other("s")}}}},
			fields{"reply": fields{"status": 200}, "middlewares": []any{other("m")}}, fields{"admin": fields{}},
			fields{"loadBalancer": fields{"servers": []any{fields{"url": "http://app.test"}}, "passiveHealthCheck": fields{}}},
		)},
		"middlewares": fields{name("m"): either(
			m.pick(fields{"addPrefix": fields{"prefix": m.pick("/a", "/b")}}, fields{"ipAllowList": fields{"sourceRange": "::1"}},
				fields{"headers": fields{"customRequestHeaders": fields{"X-Doubtful": "${NAME}"}}}),
			fields{"chain": fields{"middlewares": []any{other("m")}}}, fields{"ipAllowList": fields{"sourceRange": "?"}},
			fields{"errors": fields{"status": "500", "service": other("s"), "query": "/"}},
		)},
	}}
	if m.IntN(3) == 0 {
		file["tcp"] = fields{
			"routers": fields{name("r"): fields{
				"rule": "HostSNI(`" + name("t") + ".test`)", "service": either(name("t"), other("t")),
				"tls": fields{"passthrough": m.pick(true, false)},
			}},
			"services": fields{name("t"): pool("address", "")},
		}
	}
	if m.odd() && m.IntN(m.oddity) == 0 {
		file["tls"] = fields{"options": fields{name("o"): fields{}}}
	}
	text, _ := yaml.Marshal(file) // plain values always encode
	return strings.Repeat("\n", m.IntN(2)) + string(text)
}

// siteUser returns an object of a provider that may refer to the objects of a site, or compete with its routers.
func (m objectMaker) siteUser() *config.Provided {
	file := func(prefix string) string { return m.name(prefix, siteCount, "file") }
	object := func(section string, value fields) *config.Provided {
		return &config.Provided{Path: section + m.name(".p", 4, "docker"), Value: value}
	}
	host := fmt.Sprint(m.pick("p", "p", "h", "t"), m.IntN(siteCount), ".test")
	router := fields{"rule": "Host(`" + host + "`)", "service": m.pick(file("s"), "large@file", m.name("p", 4, "docker"))}
	for range m.IntN(3) {
		maps.Copy(router, m.pick(fields{"middlewares": file("m")}, fields{"middlewares": m.name("p", 4, "docker")},
			fields{"tls": "true"}, fields{"entryPoints": "web"}, fields{"service": "no@docker", "middlewares": file("m")},
		).(fields))
	}
	if m.odd() {
		maps.Copy(router, m.pick(fields{"parentRefs": file("r")}, fields{"tls": fields{"options": "strict@file"}},
			fields{"priority": "high"}, fields{"respondingTimeouts": fields{"roundTrip": "3s"}}).(fields))
	}
	pem := m.pick(m.certificates...)
	return m.pick(
		object("http.routers", router), object("http.routers", router), object("http.routers", router),
		object("http.services", fields{"weighted": fields{"services": []any{fields{"name": file("s")}}}}),
		object("http.middlewares", fields{"chain": fields{"middlewares": file("m")}}),
		object("tcp.routers", fields{"rule": "HostSNI(`" + host + "`)", "service": file("t"), "tls": "true"}),
		object("tls.certificates", fields{"certFile": pem, "keyFile": pem}),
	).(*config.Provided)
}

func positionsIn(c *config.Config) map[string]string {
	all := make(map[string]string)
	for n := range siteCount {
		for _, path := range []string{
			"http.routers.r%d.tls", "http.services.s%d.loadBalancer.passiveHealthCheck", "tcp.services.t%d", "tls.options.o%d",
		} {
			if path = fmt.Sprintf(path, n); c.Written(path) {
				all[path] = fmt.Sprint(c.Position(path))
			}
		}
	}
	return all
}

// compareConfigs returns how two configurations differ, apart from hints.
func compareConfigs(full, edited *config.Config) string {
	describe := func(c *config.Config) fields {
		all := fields{"warnings": c.Warnings(), "missing": c.Missing(), "texts": c.Texts(), "files": c.Files()}
		all["sum"] = c.Sum()
		for field, value := range reflect.ValueOf(*c).Fields() {
			if field.IsExported() {
				all[field.Name] = value.Interface()
			}
		}
		all["positions"] = positionsIn(c)
		return all
	}
	want, got := describe(full), describe(edited)
	for key := range want {
		if reflect.DeepEqual(want[key], got[key]) { // cmp is slow
			want[key], got[key] = nil, nil
		}
	}
	return cmp.Diff(want, got, cmp.Exporter(func(reflect.Type) bool { return true }), cmpopts.EquateEmpty(),
		cmpopts.IgnoreFields(config.Problem{}, "Hint"))
}

// TestEditEqualsLoad changes random files, and checks that LoadChanges and Edit either decline or give what Load and
// Compile give.
func TestEditEqualsLoad(t *testing.T) {
	t.Run("files", func(t *testing.T) { testEditEqualsLoad(t, "") })
	t.Run("provider", func(t *testing.T) { testEditEqualsLoad(t, "docker: {}") })
	joined := strings.Fields("0 1 2 3 4 5 6 7 8")
	t.Run("large file", func(t *testing.T) { testEditEqualsLoad(t, "", joined...) })
	t.Run("large file and provider", func(t *testing.T) { testEditEqualsLoad(t, "docker: {}", joined...) })
}

func testEditEqualsLoad(t *testing.T, providers string, joined ...string) {
	loaded, compiled, certificates := 0, 0, certificateTexts(t, "h1.test")
	for seed := range random.Seeds(t, 10) {
		m := objectMaker{Rand: rand.New(rand.NewPCG(seed, 0)), oddity: 1 << 30, certificates: certificates}
		d := newSiteDirectory(t, editedStatic[m.IntN(len(editedStatic))], providers)
		d.join(joined...)
		provide := func() {
			if o := m.siteUser(); providers != "" && m.IntN(3) > 0 {
				d.provided[o.Path] = o
			}
		}
		for n := range siteCount {
			provide()
			d.write(fmt.Sprint(n), m.site(n, providers != ""))
		}
		current, err := d.compile()
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		m.oddity = m.pick(3, 5, 10).(int)
		for step := range 30 {
			provide()
			previous := make(map[string]string)
			for _, n := range m.Perm(siteCount)[:m.pick(1, 1, 2).(int)] {
				text := m.site(n, providers != "")
				previous[fmt.Sprint(n)] = d.write(fmt.Sprint(n), m.pick(text, text, text, text, text, text, "").(string))
			}
			positions := positionsIn(current.cfg)
			edited := d.LoadChanges(current.cfg, nil)
			if !maps.Equal(positions, positionsIn(current.cfg)) {
				t.Fatalf("seed %d, step %d: LoadChanges modifies its base", seed, step)
			}
			full, err := d.compile()
			if err != nil && edited != nil {
				t.Fatalf("seed %d, step %d: LoadChanges accepts: %v", seed, step, err)
			}
			if edited == nil && (err != nil || len(full.cfg.Missing()) > max(1, len(current.cfg.Missing()))) {
				for name, text := range previous {
					d.write(name, text)
				}
				continue
			}
			if edited != nil {
				diff := compareConfigs(full.cfg, edited)
				if loaded++; diff != "" {
					t.Fatalf("seed %d, step %d: (-Load +LoadChanges):\n%s", seed, step, diff)
				}
				var other sync.WaitGroup // for the race detector: a provider's reload shares the unchanged trees
				for _, cfg := range []*config.Config{current.cfg, edited} {
					other.Go(func() { cfg.With([]config.Provided{{Path: "tls.options.o@docker", Value: fields{}}}) })
				}
				next := current.edit(edited, sortedObjects(d.provided), compilePlan, true)
				if other.Wait(); next != nil {
					compiled++
				} else if next, err = Compile(edited, sortedObjects(d.provided), compilePlan); err != nil {
					t.Fatalf("seed %d, step %d: %v", seed, step, err)
				}
				if diff := compareCompilations(current, full, next); diff != "" {
					t.Fatalf("seed %d, step %d: (-Compile +Edit):\n%s", seed, step, diff)
				}
				full = next
			}
			current = full
		}
	}
	if t.Logf("%d changes loaded, %d compiled", loaded, compiled); compiled == 0 {
		t.Error("all changes were declined")
	}
}

// TestEditCompilesOnlyTheChange checks that the usual changes are not declined, even next to a broken router.
func TestEditCompilesOnlyTheChange(t *testing.T) {
	t.Run("files", func(t *testing.T) { testUsualEdits(t, newSiteDirectory(t, editedStatic[0], "")) })
	t.Run("large file", func(t *testing.T) {
		d := newSiteDirectory(t, editedStatic[0], "")
		d.join("large", "shared", "a", "b", "c", "d", "web", "db")
		d.write("large", "http: { middlewares: { large: { addPrefix: { prefix: /"+strings.Repeat("x", 128<<10)+" } } } }")
		testUsualEdits(t, d)
	})
	t.Run("provider", func(t *testing.T) {
		d := newSiteDirectory(t, editedStatic[0], "docker: {}")
		d.provided["p"] = &config.Provided{
			Path:  "http.routers.p@docker",
			Value: fields{"rule": "Host(`p.test`)", "service": "b@file", "middlewares": "login@file"},
		}
		pem := certificateTexts(t, "*.test")[0]
		d.write("large", "")
		d.write("tls", fmt.Sprintf("tls: { certificates: [ { certFile: %q, keyFile: %[1]q } ] }", pem))
		testUsualEdits(t, d)
	})
}

func testUsualEdits(t *testing.T, d *siteDirectory) {
	site := func(name, settings, port string) string {
		return strings.ReplaceAll("http:\n  routers: { N: { rule: Host(`N.test`), service: N, tls: {}, "+settings+" } }\n"+
			"  services: { N: { loadBalancer: { servers: [ { url: 'http://127.0.0.1:"+port+"' } ] } } }\n", "N", name)
	}
	for _, name := range []string{"a", "b", "c", "d"} {
		d.write(name, site(name, "entryPoints: [ web, secure ]", "1"))
	}
	d.write("broken", site("broken", "middlewares: missing", "1"))
	c, err := d.compile()
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ file, text, paths string }{
		{"a", site("a", "middlewares: login", "1"), "http.routers.a"},
		{"a", "# A comment.\n" + site("a", "middlewares: login", "1"), ""},
		{"web", site("web", "priority: 1", "1"), "http.routers.web http.services.web"},
		{"web", site("web", "priority: 1", "2"), "http.routers.web http.services.web"},
		{"shared", "http: { middlewares: { login: { ipAllowList: { sourceRange: '::1' } } } }", "http.middlewares.login http.routers.a"},
		{"a", "", "http.routers.a http.services.a"},
		{"db", "tcp: { services: { db: { loadBalancer: { servers: [ { address: '127.0.0.1:1' } ] } } } }", "tcp.services.db"},
	} {
		d.write(tt.file, tt.text)
		cfg := d.LoadChanges(c.cfg, nil)
		if cfg == nil {
			t.Fatalf("LoadChanges declines %v", tt)
		}
		if edit := cfg.EditOf(c.cfg); strings.Join(edit.Paths, " ") != tt.paths || len(edit.After.Texts()) > 4 {
			t.Errorf("%v: %v are replaced, and %v are loaded", tt, edit.Paths, edit.After.Files())
		}
		if c = c.Edit(cfg, sortedObjects(d.provided), compilePlan); c == nil {
			t.Fatalf("Edit declines %v", tt)
		}
	}
	without, ok := c.cfg.Without(config.Problems{{Path: "http.routers.b", Message: "invalid"}})
	if !ok || without.HTTP.Routers["c"] == nil || without.HTTP.Routers["a"] != nil || without.HTTP.Routers["b"] != nil {
		t.Error("Without does not start from the whole edited configuration")
	}
}

// TestEditNoticesOtherChanges has changes that need a full load.
func TestEditNoticesOtherChanges(t *testing.T) {
	for name, change := range map[string]func(*siteDirectory){
		"a named file":    func(d *siteDirectory) { d.write(".users", "# Still nobody.") },
		"a template":      func(d *siteDirectory) { d.t.Setenv("REALM", "new") },
		"TLS options":     func(d *siteDirectory) { d.write("tls", "tls: { options: { strict: {} } }") },
		"an emptied file": func(d *siteDirectory) { d.write("shared", "\n") },
		"a syntax error":  func(d *siteDirectory) { d.write("new", "{") },
		"an entrypoint's middleware": func(d *siteDirectory) {
			d.write("m0", "http: { middlewares: { m0: { ipAllowList: { sourceRange: '::1' } } } }")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("REALM", "old")
			d := newSiteDirectory(t, editedStatic[2], "")
			d.write("m0", "http: { middlewares: { m0: { compress: {} } } }")
			d.write(".users", "# Nobody.")
			d.write("auth", "http: { middlewares: { auth: { basicAuth: { usersFile: '"+d.path+"/.users.yaml' } } } }")
			d.write("template", `http: { services: { realm: { reply: { status: 200, body: '{{ env "REALM" }}' } } } }`)
			base, err := d.Load()
			if err != nil || d.LoadChanges(base, nil) == nil {
				t.Fatalf("unchanged files need a full load: %v", err)
			}
			if change(d); d.LoadChanges(base, nil) != nil {
				t.Error("LoadChanges does not decline")
			}
		})
	}
}

func TestEditMovesProblems(t *testing.T) {
	const waiting = "http: { routers: { r: { rule: Host(`r.test`), service: z, middlewares: [ p@docker ] } } }"
	for _, tt := range []struct {
		name, file, text string
		declined         bool
	}{
		{"broken router", "site", "http: { routers: { r: { rule: Host(`r.test`), service: no, middlewares: login } } }", false},
		{"broken service", "site", "http: { services: { s: { weighted: { services: [ { name: missing } ] } } } }", false},
		{"ignored key", "site", "http: { routers: { r: { rule: Host(`r.test`), service: z, middlewares: null } } }", false},
		{"missing object of a provider", "site", waiting, false},
		{"changed router that waits", "changed", waiting, false},
		{"changed router with an object of a provider", "changed", strings.Replace(waiting, "p@", "known@", 1), false},
		{"message with a line number", "other", "http: { services: { z: { reply: { status: 204 } } } }", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := newSiteDirectory(t, editedStatic[0], "docker: {}")
			d.provided["p"] = &config.Provided{Path: "http.middlewares.known@docker", Value: fields{"compress": fields{}}}
			d.join("site", "changed", "new")
			d.write("new", "")
			d.write(tt.file, tt.text)
			base, err := d.compile()
			if err != nil {
				t.Fatal(err)
			}
			d.write("new", "http: { middlewares: { new: { compress: {} } } }")
			d.write("changed", strings.Replace(d.joined["changed"], "r.test`)", "new.test`), entryPoints: web", 1))
			cfg := d.LoadChanges(base.cfg, nil)
			if (cfg == nil) != tt.declined {
				t.Fatalf("LoadChanges declines: %t", cfg == nil)
			} else if cfg == nil {
				return
			}
			edited := base.edit(cfg, sortedObjects(d.provided), compilePlan, true)
			full, err := d.compile()
			if edited == nil || err != nil {
				t.Fatalf("Edit declines, or %v", err)
			}
			if diff := compareConfigs(full.cfg, cfg) + compareCompilations(base, full, edited); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// A provider's broken router blocks its requests only while the middleware in the file restricts access.
func TestEditBlocksBrokenRouterOfProvider(t *testing.T) {
	d := newSiteDirectory(t, editedStatic[0], "docker: {}")
	for name, service := range map[string]string{"broken": "missing@docker", "working": "large@file"} {
		d.provided[name] = &config.Provided{
			Path:  "http.routers." + name + "@docker",
			Value: fields{"rule": "Path(`/" + name + "`)", "service": service, "middlewares": "login@file"},
		}
	}
	open := "http: { middlewares: { login: { compress: {} } } }"
	restricted := d.write("shared", open)
	c, err := d.compile()
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{restricted, open} {
		d.write("shared", text)
		if c = c.edit(d.LoadChanges(c.cfg, nil), sortedObjects(d.provided), compilePlan, true); c == nil {
			t.Fatalf("Edit declines %s", text)
		}
		if _, blocks := c.Plan.HTTP.Routers["broken@docker"]; blocks != (text == restricted) {
			t.Errorf("%s: the router blocks: %t", text, blocks)
		}
	}
}
