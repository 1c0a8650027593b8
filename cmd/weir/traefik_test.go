package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirlb/weir/cmd/weir/internal/toolbox"
)

func TestSplitTraefikArgs(t *testing.T) {
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{ // an empty result means that the command line is weir's
		"":                              "",
		"--frob":                        "",
		"--api --help":                  "",
		"--log.level=debug run a.yml":   "",
		"run --log.level=debug":         "",
		"run --configFile=a.yml --api":  "",
		"run a.yml --api":               "",
		"status --api":                  "",
		"--configFile=a.yml":            "run | --configFile=a.yml",
		"--api --engine.loops 2 --log":  "run --engine.loops 2 | --api --log",
		"--api --log.filePath proxy":    "run | --api --log.filePath proxy",
		"check --host --api -o json":    "check --host -o json | --api",
		"run --log.level debug --api":   "run | --log.level debug --api",
		"config dump -- --configFile=a": "config dump | --configFile=a",
	} {
		own, theirs := splitTraefikArgs(strings.Fields(line), io.Discard)
		got := strings.Join(own, " ")
		if theirs != nil {
			got += " | " + strings.Join(theirs, " ")
		}
		if (want == "" && got != line) || (want != "" && got != want) {
			t.Errorf("%q gives %q, want %q", line, got, want)
		}
	}
	t.Setenv("TRAEFIK_PING", "true")
	if own, theirs := splitTraefikArgs(nil, io.Discard); len(own) != 1 || theirs == nil {
		t.Errorf("no arguments and a variable give %q, %q", own, theirs)
	}
}

func TestCommandsUnderTraefiksName(t *testing.T) {
	t.Chdir(t.TempDir())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/ping" {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer server.Close()
	failing := httptest.NewServer(http.NotFoundHandler())
	defer failing.Close()
	for _, tt := range []struct {
		line   string
		code   int
		output string
	}{
		{"version", exitOK, "Codename:     weir"},
		{"traefik version", exitOK, "Version:"},
		{"healthcheck", exitFailure, "ping is not enabled"},
		{"healthcheck --ping --entrypoints.traefik.address=" + strings.TrimPrefix(server.URL, "http://127.0.0.1"), exitOK, "OK: " + server.URL + "/ping"},
		{"healthcheck --ping.entrypoint=web --entrypoints.web.address=" + failing.Listener.Addr().String(), exitFailure, "404"},
		{"check --entrypoints.a.address=:1 --entrypoints.b.address=:2", exitOK, "ok: 2 entrypoints"},
		{"--entrypoints.web.adress=:1", exitFailure, "flag --entrypoints.web.adress: entryPoints.web.adress: unknown key"},
	} {
		var out strings.Builder
		code := executeAs("traefik", strings.Fields(tt.line), toolbox.Streams{Out: &out, Err: &out})
		if code != tt.code || !strings.Contains(out.String(), tt.output) {
			t.Errorf("%s: exit code %d, output %q", tt.line, code, &out)
		}
	}
}
