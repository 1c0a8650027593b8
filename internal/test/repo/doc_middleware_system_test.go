//go:build system

package repo_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestManualMiddleware follows the page on writing middlewares: it takes the files, runs the tests, builds the program,
// validates the configuration, and sends requests over HTTP/1.1 and HTTP/2.
func TestManualMiddleware(t *testing.T) {
	dir, config := writeMiddleware(t)
	goIn(t, dir, "vet", ".")
	goIn(t, dir, "test", "-count=1", "-vet=off", "-ldflags=-w", ".")
	goIn(t, dir, "build", "-ldflags=-w", "-o", "weir-tenants", ".")
	program := filepath.Join(dir, "weir-tenants")

	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Header.Get("X-Tenant"))
	}))
	defer shop.Close()
	admin, web := weirtest.FreeAddr(t), weirtest.FreeAddr(t)
	file := filepath.Join(dir, "weir.yaml")
	config = strings.Replace(config, `":8080"`, `"`+web+`"`, 1)
	config = strings.Replace(config, "http://127.0.0.1:8081", shop.URL, 1)
	put(t, file, config+"admin: { address: \""+admin+"\" }\n")
	if out, err := exec.Command(program, "-check", file).CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("the page's configuration: %v\n%s", err, out)
	}
	refusedByTenants(t, program, config)

	cmd := exec.Command(program, file)
	var log bytes.Buffer
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	defer func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if err := <-ended; err != nil {
			t.Errorf("the program exits with %v\n%s", err, &log)
		}
	}()
	const patience = 20 * time.Second
	weirtest.Eventually(t, patience, func() bool {
		resp, err := http.Get("http://" + admin + "/readyz")
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode == 200
	}, "the program is ready")
	for _, http2 := range []bool{false, true} {
		tr := &http.Transport{Protocols: new(http.Protocols)}
		tr.Protocols.SetHTTP1(!http2)
		tr.Protocols.SetUnencryptedHTTP2(http2)
		for key, want := range map[string]string{"k-2": "200 globex", "": "401 {\"error\":\"no-key\"}\n"} {
			req, err := http.NewRequest("GET", "http://"+web+"/", nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("X-Api-Key", key)
			resp, err := tr.RoundTrip(req)
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			if got := fmt.Sprintf("%d %s", resp.StatusCode, body); got != want {
				t.Errorf("HTTP/2 %v, key %q: %q, want %q", http2, key, got, want)
			}
		}
		tr.CloseIdleConnections()
	}
}

// refusedByTenants checks the error message that the page shows.
func refusedByTenants(t *testing.T, program, config string) {
	t.Helper()
	page, err := os.ReadFile(middlewarePage)
	if err != nil {
		t.Fatal(err)
	}
	said := regexp.MustCompile(`(?m)^weir\.yaml:\d+:\d+: http\.middlewares\..*$`).FindString(string(page))
	dir := t.TempDir()
	put(t, filepath.Join(dir, "weir.yaml"), strings.Replace(config, "stamp: true", `header: "a b"`, 1))
	cmd := exec.Command(program, "-check", "weir.yaml")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if got := strings.TrimSuffix(string(out), "\n"); err == nil || said == "" || got != said {
		t.Errorf("a bad option gives %v and\n%s\nthe page says\n%s", err, got, said)
	}
}
