package weirtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
	"golang.org/x/sys/unix"
)

// buildWeir compiles cmd/weir once per test binary. The result stays in bin/, where the next build replaces it.
var buildWeir = sync.OnceValues(func() (string, error) {
	o := buildOptions{env: []string{"GOTOOLCHAIN=auto"}}
	if raceEnabled {
		o.flags, o.env = []string{"-race"}, append(o.env, "CGO_ENABLED=1")
		return build("race", o)
	}
	return build("test", o)
})

// buildOptions configures how weir is compiled.
type buildOptions struct {
	env   []string // added to the environment
	flags []string
}

// build compiles cmd/weir into a directory under bin/ and returns its path.
func build(place string, o buildOptions) (string, error) {
	root, err := ModuleRoot()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(root, "bin", place)
	path := filepath.Join(dir, "weir")
	if built, _, _ := strings.Cut(os.Getenv("WEIRTEST_BUILT"), ":"); built == place { // by the Makefile, so that not every package checks it again
		return path, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	// Test binaries run in parallel: one builds, and for the others the go command finds the file up to date.
	lock, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		return "", err
	}
	cmd := exec.Command("go", slices.Concat([]string{"build", "-ldflags=-w"}, o.flags, []string{"-o", path, "./cmd/weir"})...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), o.env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return path, nil
}

// ModuleRoot returns the directory of go.mod, above the test's working directory.
func ModuleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", errors.New("no go.mod above the test's directory")
		}
		dir = parent
	}
}

// Binary returns the path of a weir binary built from the source tree, with the race detector if the test uses it.
func Binary(t testing.TB) string {
	t.Helper()
	path, err := buildWeir()
	if err != nil {
		t.Fatalf("build weir: %v", err)
	}
	return path
}

// WeirProcess is a running weir.
type WeirProcess struct {
	*Process
	File  string // its configuration file
	Admin string // host:port of its admin endpoint

	client *http.Client // for the admin endpoint
}

// Weir starts "weir run" with the given configuration and returns when /readyz returns 200. If the configuration has no
// admin.address, one with a free port is added; Reload keeps it.
func Weir(t testing.TB, config string, flags ...string) *WeirProcess {
	t.Helper()
	client := http.DefaultClient
	if h := hostOf(t); h != nil {
		client = &http.Client{Transport: &http.Transport{DialContext: h.Dial}}
	}
	return startWeir(t, client, []string{Binary(t)}, config, flags...)
}

// UnreadyWeir is Weir for a configuration that never becomes ready. It returns when the entrypoints are open.
func UnreadyWeir(t testing.TB, config string) *WeirProcess {
	t.Helper()
	w := prepareWeir(t, http.DefaultClient, []string{Binary(t)}, config)
	w.spec.ready = func(context.Context) error {
		if !strings.Contains(w.Log(), "msg=serving") {
			return errors.New("it does not serve yet")
		}
		return nil
	}
	w.Start()
	return w
}

// Weir starts weir on a host. Requests to its admin endpoint come from that host, so network faults do not affect them.
func (h *Host) Weir(config string, flags ...string) *WeirProcess {
	h.t.Helper()
	w := h.PrepareWeir(0, config, flags...)
	w.Start()
	return w
}

// PrepareWeir is Weir without the start, for nodes that need each other; see StartAll. ahead sets its clock ahead, or
// behind if negative; such a weir has no race detector, see SkewedBinary.
func (h *Host) PrepareWeir(ahead time.Duration, config string, flags ...string) *WeirProcess {
	h.t.Helper()
	binary := ""
	if ahead == 0 {
		binary = Binary(h.t)
	} else {
		binary = SkewedBinary(h.t, ahead)
	}
	path, args := h.command(binary)
	client := &http.Client{Transport: &http.Transport{DialContext: h.Dial}}
	w := prepareWeir(h.t, client, append([]string{path}, args...), config, flags...)
	w.spec.name = "weir on " + h.Name
	return w
}

// WeirWithFiles is Weir with a soft and hard limit of open files.
func WeirWithFiles(t testing.TB, files int, config string, flags ...string) *WeirProcess {
	t.Helper()
	// A script file is not used: executing a file that was just written fails with ETXTBSY while a process that another
	// test starts has inherited its descriptor.
	limited := []string{Tool(t, "sh"), "-c", fmt.Sprintf(`ulimit -n %d && exec "$@"`, files), "sh", Binary(t)}
	return startWeir(t, http.DefaultClient, limited, config, flags...)
}

// WeirWithoutBallast is Weir for tests that measure the heap. It sets GOGC to its default, because weir otherwise adds a
// ballast to the heap while the test's own requests cause frequent collections.
func WeirWithoutBallast(t testing.TB, config string) *WeirProcess {
	t.Helper()
	return startWeir(t, http.DefaultClient, []string{Tool(t, "env"), "GOGC=100", Binary(t)}, config)
}

// startWeir starts weir with a command, to which it adds the arguments. client is used for the admin endpoint.
func startWeir(t testing.TB, client *http.Client, command []string, config string, flags ...string) *WeirProcess {
	t.Helper()
	w := prepareWeir(t, client, command, config, flags...)
	w.Start()
	return w
}

// prepareWeir is startWeir without the start.
func prepareWeir(t testing.TB, client *http.Client, command []string, config string, flags ...string) *WeirProcess {
	t.Helper()
	dir := t.TempDir()
	w := &WeirProcess{Process: &Process{t: t}, File: filepath.Join(dir, "weir.yaml"), Admin: adminAddress(config), client: client}
	// A port in the configuration is free until weir binds it, so FreeAddr may return it too.
	for w.Admin == "" || (adminAddress(config) == "" && strings.Contains(config, w.Admin)) {
		w.Admin = loopback(FreePort(t))
	}
	writeFile(t, w.File, 0o644, []byte(w.withAdmin(config)))
	w.prepare(spec{
		name: "weir", path: command[0], args: slices.Concat(command[1:], []string{"run", "-c", w.File}, flags), dir: dir,
		ready: func(ctx context.Context) error { return w.probe(ctx, "/readyz") },
	})
	return w
}

// Write replaces the configuration file atomically, without a reload.
func (w *WeirProcess) Write(config string) {
	w.t.Helper()
	next := w.File + ".next"
	writeFile(w.t, next, 0o644, []byte(w.withAdmin(config)))
	if err := os.Rename(next, w.File); err != nil {
		w.t.Fatalf("replace the configuration: %v", err)
	}
}

// Reload replaces the configuration file, sends SIGHUP, and returns when weir uses a newer generation.
func (w *WeirProcess) Reload(config string) {
	w.t.Helper()
	before := w.Generation()
	w.Write(config)
	w.Signal(syscall.SIGHUP)
	Eventually(w.t, time.Minute, func() bool { return w.Generation() > before }, "weir works by the new configuration")
}

// Generation returns the generation of the current configuration: "generation" in the admin API's /api/v1/status.
func (w *WeirProcess) Generation() int {
	w.t.Helper()
	var view struct {
		Generation int `json:"generation"`
	}
	w.JSON("/api/v1/status", &view)
	return view.Generation
}

// JSON decodes a response of the admin API into v.
func (w *WeirProcess) JSON(path string, v any) {
	w.t.Helper()
	status, body := w.Get(path)
	if status != http.StatusOK {
		w.t.Fatalf("GET %s: status %d: %s", path, status, body)
	}
	if err := json.Unmarshal([]byte(body), v); err != nil {
		w.t.Fatalf("GET %s: %v in %s", path, err, body)
	}
}

// Get sends a GET request to the admin endpoint and returns the status and body.
func (w *WeirProcess) Get(path string) (status int, body string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	status, body, err := w.get(ctx, path)
	if err != nil {
		w.t.Fatalf("GET %s: %v", path, err)
	}
	return status, body
}

// Post sends JSON to the admin endpoint and returns the status and body.
func (w *WeirProcess) Post(path, body string) (status int, answer string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	status, answer, err := w.do(ctx, http.MethodPost, path, strings.NewReader(body))
	if err != nil {
		w.t.Fatalf("POST %s: %v", path, err)
	}
	return status, answer
}

func (w *WeirProcess) probe(ctx context.Context, path string) error {
	status, body, err := w.get(ctx, path)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("status %d: %s", status, body)
	}
	return err
}

func (w *WeirProcess) get(ctx context.Context, path string) (status int, body string, err error) {
	return w.do(ctx, http.MethodGet, path, nil)
}

func (w *WeirProcess) do(ctx context.Context, method, path string, send io.Reader) (status int, body string, err error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+w.Admin+path, send)
	if err != nil {
		return 0, "", err
	}
	// One connection per request: an idle one would outlive weir and be reported as a leaked goroutine.
	req.Close = true
	if send != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := w.client.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text), err
}

func (w *WeirProcess) withAdmin(config string) string {
	if adminAddress(config) != "" {
		return config
	}
	return strings.TrimRight(config, "\n") + fmt.Sprintf("\nadmin: { address: %q }\n", w.Admin)
}

// adminAddress returns admin.address of a YAML configuration; empty if there is none.
func adminAddress(config string) string {
	var c struct {
		Admin struct {
			Address string `yaml:"address"`
		} `yaml:"admin"`
	}
	if err := yaml.Unmarshal([]byte(config), &c); err != nil {
		return "" // some tests have an invalid configuration, which weir reports
	}
	return c.Admin.Address
}
