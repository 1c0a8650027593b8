package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLoadTextsEqualsLoad(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"conf/a.yaml": "providers: { file: { directory: " + dir + "/more } }\nentryPoints: { web: { address: \":80\" } }\n",
		"conf/b.toml": "[http.routers.shop]\nrule = \"Path(`/`)\"\nservice = \"shop\"\n",
		"more/c.json": `{"http": {"services": {"shop": {"loadBalancer": {"servers": [{"url": "http://10.0.0.1"}]}}}}}`,
	} {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	loaded, err := Load(dir + "/conf")
	if err != nil {
		t.Fatal(err)
	}
	if len(loaded.Texts()) != 3 {
		t.Fatalf("%d texts, want 3", len(loaded.Texts()))
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	again, err := LoadTexts(loaded.Texts())
	if err != nil {
		t.Fatal(err)
	}
	if again.Sum() != loaded.Sum() {
		t.Error("the texts give another configuration")
	}
	if _, err := LoadTexts([]Text{{File: "x.yaml", Data: []byte("# nothing\n")}}); err == nil {
		t.Error("an empty text is accepted")
	}
}

func TestPosition(t *testing.T) {
	cfg := mustParse(t, "x.yaml", `log: { level: warn }
entryPoints:
  web.site:
    address: ":80"
tcp:
  services:
    a:
      loadBalancer:
        servers:
          - address: "10.0.0.1:1"
          - { address: "10.0.0.2:1", weight: 3 }
`)
	tests := []struct {
		name, path string
		line, col  int
	}{
		{"a value", "log.level", 1, 15},
		{"a name with a dot", "entryPoints.web.site", 3, 3},
		{"a value behind it", "entryPoints.web.site.address", 4, 14},
		{"an element", "tcp.services.a.loadBalancer.servers[0]", 10, 13},
		{"a value in an element", "tcp.services.a.loadBalancer.servers[1].weight", 11, 46},
		{"a default", "tcp.services.a.loadBalancer.connect.timeout", 8, 7},
		{"a default of an element", "tcp.services.a.loadBalancer.servers[0].weight", 10, 13},
		{"nothing known", "no.such.thing", 1, 1},
		{"the document", "", 1, 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			file, line, col := cfg.Position(tt.path)
			if file != "x.yaml" || line != tt.line || col != tt.col {
				t.Errorf("Position(%q) = %s:%d:%d, want x.yaml:%d:%d", tt.path, file, line, col, tt.line, tt.col)
			}
		})
	}
}

func FuzzParse(f *testing.F) {
	ends := []string{".yaml", ".toml", ".json"}
	for _, example := range examples(f) {
		f.Add(byte(slices.Index(ends, filepath.Ext(example.name))), example.data)
	}
	f.Add(byte(1), []byte("[tcp.routers.R]\nrule = 'HostSNI(`*`)'\n[[tls.certificates]]\ncertFile = \"c\"\n"))
	f.Add(byte(2), []byte(`{"log": {"level": "info"}, "udp": {}}`))
	f.Add(byte(0), []byte("log: &l {level: info}\nadmin: {<<: *l}\n---\n"))
	f.Add(byte(0), []byte(namesDocker))
	f.Add(byte(2), inOneCertificate("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----", "k"))
	f.Add(byte(0), []byte("entryPoints: {a: {address: ':80'}}\ntcp: {services: {w: {weighted: {services: [{name: w}]}}}}"))
	f.Fuzz(func(t *testing.T, format byte, data []byte) {
		name := "x" + ends[int(format)%len(ends)]
		cfg, err := Parse(name, data)
		if err != nil {
			lines := 1
			for _, c := range string(data) {
				if strings.ContainsRune("\n\r\u0085\u2028\u2029", c) { // all are line breaks in YAML
					lines++
				}
			}
			for _, p := range problemsOf(t, err) {
				if p.File != name || p.Line < 1 || p.Line > lines+1 || p.Col < 1 || p.Message == "" {
					t.Fatalf("a problem without a place in %d lines: %+v", lines, p)
				}
			}
			return
		}
		dump, err := cfg.Dump()
		if err != nil {
			t.Fatal(err)
		}
		again, err := Parse("dump.yaml", dump)
		if err != nil {
			t.Fatalf("the dump is not valid: %v\n%s", err, dump)
		}
		if diff := cmp.Diff(cfg, again, sameConfig); diff != "" {
			t.Fatalf("the dump differs (-was +dump):\n%s", diff)
		}
	})
}
