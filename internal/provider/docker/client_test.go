package docker

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	moby "github.com/moby/moby/client"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func checkLastRequest(t *testing.T, d *weirtest.DockerAPI, want string) {
	t.Helper()
	if all := d.Requests(); all[len(all)-1] != want {
		t.Errorf("got requests %q, want %s last", all, want)
	}
}

func TestNegotiation(t *testing.T) {
	t.Parallel()
	for _, daemon := range []struct{ name, min, max, want string }{
		{"Docker 18.09", "1.12", "1.39", "1.39"},
		{"Docker 20.10", "1.12", "1.41", "1.41"},
		{"Docker 29", "1.44", "1.52", "1.52"},
		{"newer than the library", "1.44", "1.99", moby.MaxAPIVersion},
		{"no version in common", "1.98", "1.99", "1.98"},
	} {
		for _, proxy := range []struct {
			name, paths string
			versioned   bool
		}{
			{"no proxy", ".*", true},
			{"ping and versioned paths", `/_ping|/v1\.\d\d/(events|containers/json)`, true},
			{"versioned paths only", `/v1\.\d\d/(events|containers/json)`, true},
			{"ping and unversioned paths", `/_ping|/events|/containers/json`, false},
			{"unversioned paths only", `/events|/containers/json`, false},
		} {
			t.Run(daemon.name+"/"+proxy.name, func(t *testing.T) {
				for _, once := range []bool{false, true} {
					d := startDaemon(t, "a")
					d.Update(func(s *state) { s.MinVersion, s.MaxVersion = daemon.min, daemon.max })
					allowOnly(d, proxy.paths)
					watch(t, Options{Endpoint: d.Endpoint, Once: once}).expect(t, "container a")
					if proxy.versioned {
						checkLastRequest(t, d, "/v"+daemon.want+"/containers/json")
					} else {
						checkLastRequest(t, d, "/containers/json")
					}
				}
			})
		}
	}
}

func TestPingWithoutVersion(t *testing.T) {
	t.Parallel()
	d := startDaemon(t, "a")
	d.Update(func(s *state) {
		s.MaxVersion = "1.47"
		s.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path != "/_ping" && !versionPrefix.MatchString(r.URL.Path) {
				w.WriteHeader(http.StatusForbidden)
			}
			return !versionPrefix.MatchString(r.URL.Path)
		}
	})
	watch(t, Options{Endpoint: d.Endpoint}).expect(t, "container a")
	checkLastRequest(t, d, "/v1.47/containers/json")
}

func TestDaemonChangesVersion(t *testing.T) {
	t.Parallel()
	d := startDaemon(t, "a")
	d.Update(func(s *state) { s.MinVersion, s.MaxVersion = "1.12", "1.41" })
	r := watch(t, Options{Endpoint: d.Endpoint})
	r.expect(t, "container a")

	d.Stop()
	d.Update(func(s *state) { s.MinVersion, s.MaxVersion = "1.44", "1.52" })
	add(d, "b")
	d.Start()
	r.await(t, "container a, container b")
	checkLastRequest(t, d, "/v1.52/containers/json")

	// Behind a proxy, the stream may outlive the daemon.
	d.Update(func(s *state) { s.MinVersion, s.MaxVersion = "1.12", "1.41" })
	d.Run(weirtest.DockerContainer("c", "172.17.0.4", nil))
	r.expect(t, "container a, container b, container c")
}

func TestAPIVersionFromEnvironment(t *testing.T) {
	d := startDaemon(t, "a")
	for version, want := range map[string]string{
		"1.24":   "error: .*too old.*; change or unset DOCKER_API_VERSION",
		"1.99":   "error: .*too new.*; change or unset DOCKER_API_VERSION",
		"latest": "error: cannot use DOCKER_API_VERSION: .*",
		"1.45":   "container a",
	} {
		t.Run(version, func(t *testing.T) {
			t.Setenv("DOCKER_API_VERSION", version)
			if watch(t, Options{Endpoint: d.Endpoint}).expect(t, want).err == nil {
				checkLastRequest(t, d, "/v"+version+"/containers/json")
			}
		})
	}
}

func TestRefusedRequest(t *testing.T) {
	t.Parallel()
	for paths, want := range map[string]string{
		"/_ping":            `error: GET /v1\.\d+/events has returned 403 .*; allow this request in the socket proxy`,
		"/_ping|/.*/events": `error: GET /v1\.\d+/containers/json has returned 403 .*`,
	} {
		d := startDaemon(t)
		allowOnly(d, paths)
		watch(t, Options{Endpoint: d.Endpoint}).expect(t, want)
	}
}

func TestBasicAuthentication(t *testing.T) {
	t.Parallel()
	d := startDaemon(t, "a")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "weir" || password != "secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		d.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	watch(t, Options{Endpoint: server.URL, Username: "weir", Password: "secret"}).expect(t, "container a")
	watch(t, Options{Endpoint: server.URL, Username: "weir", Password: "wrong"}).expect(t, "error: .*401.*; check username and password")
}

func TestTimeout(t *testing.T) {
	t.Parallel()
	stall := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	for _, tt := range []struct {
		path    string
		handler http.HandlerFunc
	}{
		{"/_ping", stall},
		{"/containers/json", stall},
		{"/containers/json", func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, "[")
			_ = http.NewResponseController(w).Flush()
			stall(w, r)
		}},
	} {
		d := startDaemon(t)
		override(d, tt.path, tt.handler)
		// On a busy machine, an earlier request may time out first.
		watch(t, Options{Endpoint: d.Endpoint, Timeout: 100 * time.Millisecond}).until(t, func(r result) bool {
			return strings.Contains(r.String(), tt.path+" has timed out after 100ms")
		})
	}
}

func TestLimitedBody(t *testing.T) {
	t.Parallel()
	body := &limitedBody{ReadCloser: io.NopCloser(strings.NewReader("abcdefg")), limit: 4}
	if got, err := io.ReadAll(body); string(got) != "abcd" || err != errTooLarge {
		t.Errorf("got %q, %v; want abcd, %v", got, err, errTooLarge)
	}
	body.reset()
	if got, err := io.ReadAll(body); string(got) != "efg" || err != nil {
		t.Errorf("after reset: got %q, %v; want efg", got, err)
	}
}

// A buffering proxy sends the headers of the event stream only together with events.
func TestHeldBackEvents(t *testing.T) {
	t.Parallel()
	d := startDaemon(t)
	d.Run(weirtest.DockerContainer("a", "127.0.0.1", nil))
	override(d, "/events", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	watch(t, Options{Endpoint: d.Endpoint, Timeout: 100 * time.Millisecond}).until(t, func(r result) bool {
		return strings.Contains(r.String(), "container a")
	})
}
