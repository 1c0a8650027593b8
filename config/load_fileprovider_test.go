package config

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestProviderOfFiles loads files that name further files.
func TestProviderOfFiles(t *testing.T) {
	const (
		entry = "entryPoints: { web: { address: \":80\", http: { middlewares: [ office@file ] } } }\n"
		rest  = "http: { middlewares: { office: { ipAllowList: { sourceRange: [ 10.0.0.0/8 ] } } } }\n"
	)
	tests := []struct {
		name, provider string
		paths          []string
		want           []string // files that are read
	}{
		{"a directory", "directory: dynamic", []string{"traefik.yml"}, []string{"traefik.yml", "dynamic/sub/a.yml"}},
		{"a file", "filename: dynamic/sub/a.yml", []string{"traefik.yml"}, []string{"traefik.yml", "dynamic/sub/a.yml"}},
		{"without watching", "directory: dynamic, watch: false", []string{"traefik.yml"}, []string{"traefik.yml", "dynamic/sub/a.yml"}},
		{"the directory of the file", "directory: .", []string{"traefik.yml"}, []string{"traefik.yml", "dynamic/sub/a.yml"}},
		{"what is read already", "directory: dynamic", []string{"."}, []string{"dynamic/sub/a.yml", "traefik.yml"}},
		{"a file that is read already", "filename: ./dynamic/sub/a.yml", []string{"."}, []string{"dynamic/sub/a.yml", "traefik.yml"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			write(t, ".", "traefik.yml", entry+"providers: { providersThrottleDuration: 2s, file: { "+tt.provider+" } }\n")
			write(t, ".", "dynamic/sub/a.yml", rest)
			cfg, err := Load(tt.paths...)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tt.want, cfg.Files()); diff != "" {
				t.Errorf("files (-want +got):\n%s", diff)
			}
			if got := cfg.EntryPoints["web"].HTTP.Middlewares[0]; got != "office" {
				t.Errorf("the middleware is %q", got)
			}
			if w := (&watcher{last: cfg}); w.currentDigest(cfg) != cfg.digest {
				t.Error("a watcher reports a change although nothing changed")
			}
		})
	}
}

func TestProviderProblems(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, ".", "more.yml", "tls: {}\nproviders: { file: { directory: . } }\n")
	tests := []struct{ name, providers, want string }{
		{"missing", "file: { directory: none }", "x.yml:1:33: providers.file.directory: none: cannot be read: no such file or directory"},
		{"no name", "file: { watch: true } }\ndefaults: weir #", "x.yml:1:14: providers.file: names no file (write filename or directory)"},
		{"a slip", "file: { dir: a }", `x.yml:1:22: providers.file.dir: unknown key (did you mean "directory"?)`},
		{"in a file that is named so", "file: { filename: more.yml } }\ndefaults: weir #", "more.yml:2:14: providers.file: not supported by weir (only the files given at start can name further files)"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			write(t, ".", "x.yml", "providers: { "+tt.providers+" }\n")
			_, err := Load("x.yml")
			if got := problemsOf(t, err).Error(); got != tt.want {
				t.Errorf("got  %s\nwant %s", got, tt.want)
			}
		})
	}
}

func TestProviderIsWatched(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := write(t, dir, "traefik.yml", "providers: { file: { directory: "+filepath.Join(dir, "one")+" } }\n")
	write(t, dir, "one/a.yml", documentWithLimit(1))
	write(t, dir, "two/a.yml", documentWithLimit(3))
	w, _ := newWatcher(t, file)
	delivered := run(t, w)
	replace(t, dir, "one/a.yml", documentWithLimit(2))
	if got := next(t, delivered); got != "2" {
		t.Fatalf("delivered %s, want 2", got)
	}
	replace(t, dir, "traefik.yml", "providers: { file: { directory: "+filepath.Join(dir, "two")+" } }\n")
	if got := next(t, delivered); got != "3" {
		t.Fatalf("delivered %s, want 3: another directory is named", got)
	}
	replace(t, dir, "two/a.yml", documentWithLimit(4))
	if got := next(t, delivered); got != "4" {
		t.Fatalf("delivered %s, want 4: a change in the other directory", got)
	}
}

func TestProviderThatIsNotWatched(t *testing.T) {
	dir := t.TempDir()
	file := write(t, dir, "traefik.yml", "log: {}\nproviders: { file: { directory: "+filepath.Join(dir, "one")+", watch: false } }\n")
	write(t, dir, "one/a.yml", documentWithLimit(1))
	w, delivered := newWatcher(t, file)
	write(t, dir, "one/a.yml", documentWithLimit(2))
	if again := w.check(); again || len(*delivered) != 0 {
		t.Errorf("again %v, delivered %v", again, *delivered)
	}
	write(t, dir, "traefik.yml", "log: {}\nproviders: { file: { directory: "+filepath.Join(dir, "one")+" } }\n")
	if again := w.check(); again || len(*delivered) != 1 || (*delivered)[0] != "2" {
		t.Errorf("another change: again %v, delivered %v", again, *delivered)
	}
}

// A mistake in one router of Traefik's files leaves the others, unless onError says otherwise.
func TestProviderSkipsMistakes(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "routes.yaml", "http:\n  routers:\n    good: { rule: PathPrefix(`/`), service: s }\n    bad: { rule: Hots(`b`), service: s }\n"+
		"  services: { s: { loadBalancer: { servers: [ { url: \"http://10.0.0.1\" } ] } } }\n")
	installation := "entryPoints: { web: { address: \":80\" } }\nproviders: { file: { filename: " + filepath.Join(dir, "routes.yaml") + " } }\n"
	static := write(t, t.TempDir(), "traefik.yaml", installation)
	cfg, err := Load(static)
	if err != nil {
		t.Fatal(err)
	}
	if cfg.HTTP.Routers["good"] == nil || cfg.HTTP.Routers["bad"] != nil || len(cfg.Missing()) != 1 {
		t.Errorf("routers %v, missing %v", sortedKeys(cfg.HTTP.Routers), cfg.Missing())
	}
	if _, err := (Loader{Paths: []string{static}, Strict: true}).Load(); err == nil {
		t.Error("weir check does not report the mistake")
	}
	if _, err := Load(write(t, t.TempDir(), "traefik.yaml", installation+"onError: refuse\n")); err == nil {
		t.Error("onError: refuse has no effect")
	}
}

// TestProvidedFilesMayBeEmpty: people remove their last site by emptying its file.
func TestProvidedFilesMayBeEmpty(t *testing.T) {
	emptied := write(t, t.TempDir(), "sites.toml", "\n")
	static := write(t, t.TempDir(), "traefik.yml", "entryPoints: { web: { address: \":80\" } }\nproviders: { file: { filename: "+emptied+" } }\n")
	cfg, err := Loader{Paths: []string{static}, Strict: true}.Load()
	if err != nil {
		t.Fatal(err)
	}
	if again, err := LoadTexts(cfg.Texts()); err != nil || again.Sum() != cfg.Sum() {
		t.Errorf("its texts give another configuration: %v", err)
	}
	other := write(t, t.TempDir(), "weir.yml", "entryPoints: { web: { address: \":80\" } }\n")
	if _, err := Load(other, emptied); err == nil {
		t.Error("an empty file that weir is started with is accepted")
	}
	if _, err := LoadTexts([]Text{{File: other, Data: []byte("log: {}\n")}, {File: emptied}}); err == nil {
		t.Error("so is its text")
	}
}

// TestProvidedPathWithoutFiles starts before there is anything at the path of providers.file, as Traefik does.
func TestProvidedPathWithoutFiles(t *testing.T) {
	dir := t.TempDir()
	for _, tt := range []struct{ file, missing string }{
		{"directory: " + dir, ""},
		{"directory: " + dir + "/later", "later: cannot be read"},
		{"filename: " + dir + "/later.yml", "later.yml: cannot be read"},
	} {
		path := write(t, t.TempDir(), "traefik.yml", "entryPoints: { web: { address: \":80\" } }\nproviders: { file: { "+tt.file+" } }\n")
		cfg, err := Loader{Paths: []string{path}, Starts: true}.Load()
		if err != nil {
			t.Errorf("%s: %v", tt.file, err)
			continue
		}
		if got := cfg.Missing(); len(got) > 1 || (len(got) == 1) != (tt.missing != "") || (len(got) == 1 && !strings.Contains(got[0].Message, tt.missing)) {
			t.Errorf("%s: missing %v", tt.file, got)
		}
		if _, err := (Loader{Paths: []string{path}, Strict: true}).Load(); (err != nil) != (tt.missing != "") {
			t.Errorf("%s: weir check says %v", tt.file, err)
		}
	}
}

// TestBracesInInstallFile loads a file that Traefik starts with: it renders none of these. What reaches clients and servers must be rendered.
func TestBracesInInstallFile(t *testing.T) {
	const text = "entryPoints: { web: { address: \":80\" } }\nproviders: { file: { filename: \"/none/{{ .Self }}\" } }\n"
	if _, err := (Loader{Paths: []string{write(t, t.TempDir(), "x.yaml", text)}, Starts: true}).Load(); err != nil {
		t.Error(err)
	}
	more := "http: { middlewares: { m: { addPrefix: { prefix: \"/{{ .Self }}\" } } } }\n"
	if _, err := (Loader{Paths: []string{write(t, t.TempDir(), "x.yaml", text+more)}, Starts: true}).Load(); err == nil {
		t.Error("braces that cannot be rendered reach servers")
	}
}

// TestMistakesOfBeginners has what people write in the wrong place.
func TestMistakesOfBeginners(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "d/a.yml", "http: { services: { s: { loadBalancer: { servers: {} } } } }\n")
	cfg, err := Load(write(t, dir, "both.yml", "providers: { file: { filename: x.yml, directory: "+dir+"/d } }\n"))
	if err != nil || cfg.HTTP.Services["s"] == nil || !strings.Contains(cfg.Warnings().Error(), "only the directory is read") {
		t.Errorf("with both a file and a directory: %v", err)
	}
	if _, err := Load(write(t, dir, "top.yml", "services: { a: {} }\n")); err == nil || !strings.Contains(err.Error(), "belongs to http") {
		t.Errorf("services at the top: %v", err)
	}
}
