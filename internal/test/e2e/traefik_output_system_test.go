//go:build system

package e2e_test

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const outputStatic = `
global: { checkNewVersion: false }
entryPoints:
  plain: { address: %q, forwardedHeaders: { trustedIPs: [ 127.0.0.1/32 ] } }
  secure: { address: %q, http: { tls: {} } }
  quiet: { address: %q, observability: { accessLogs: false, metrics: false } }
ping: { entryPoint: plain }
metrics: { prometheus: { entryPoint: plain, addRoutersLabels: true, buckets: [ 0.25, 600 ] } }
accessLog:
  filePath: %q
  format: %s
  filters: { statusCodes: [ "200-600" ] }
  fields: { names: { RequestScheme: drop }, headers: { names: { User-Agent: keep } } }
providers: { providersThrottleDuration: 10ms, file: { filename: %q } }
`

const outputDynamic = `
http:
  routers:
    app:    { entryPoints: [ plain, quiet ], rule: "PathPrefix('/app')", service: app }
    tls:    { entryPoints: [ secure ], rule: "PathPrefix('/app')", service: app }
    login:  { entryPoints: [ plain ], rule: "Path('/login')", service: app, middlewares: [ users ] }
    hidden: { entryPoints: [ plain ], rule: "Path('/hidden')", service: app, observability: { accessLogs: false, metrics: false } }
    shown:  { entryPoints: [ quiet ], rule: "Path('/shown')", service: app, observability: { accessLogs: true, metrics: true } }
    down:   { entryPoints: [ plain ], rule: "Path('/down')", service: down }
  middlewares:
    users: { basicAuth: { users: [ "ada:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M=" ] } }
  services:
    app:  { loadBalancer: { servers: [ { url: "http://%s" } ], healthCheck: { path: /, interval: 1h, timeout: 1m } } }
    down: { loadBalancer: { servers: [ { url: "http://127.0.0.1:1" } ] } }
tls:
  certificates: [ { certFile: %q, keyFile: %q } ]
`

// outputRequests are the entrypoint, method, path and one header of each request.
var outputRequests = [][5]string{
	{"plain", "GET", "/ping"}, {"plain", "GET", "/hidden"}, {"quiet", "GET", "/app"}, // these three are not logged
	{"plain", "GET", "/app?q=1"}, {"plain", "POST", "/app"}, {"plain", "PURGE", "/app"},
	{"plain", "GET", "/app/proxied", "X-Forwarded-For", "203.0.113.9"},
	{"secure", "GET", "/app/untrusted", "X-Forwarded-For", "203.0.113.9"},
	{"plain", "GET", "/app/events", "Accept", "text/event-stream"},
	{"plain", "GET", "/login", "Authorization", "Basic YWRhOnRlc3Q="}, {"plain", "GET", "/login/none"},
	{"plain", "GET", "/down"}, {"quiet", "GET", "/shown"},
}

// proxyOutput sends outputRequests to Traefik or weir, and returns its access log and the URL of its metrics.
func proxyOutput(t *testing.T, dynamic, format string, start func(static string, ready func() bool)) ([]string, string) {
	addrs := map[string]string{"plain": weirtest.FreeAddr(t), "secure": weirtest.FreeAddr(t), "quiet": weirtest.FreeAddr(t)}
	file := filepath.Join(t.TempDir(), "missing", "access.log")
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true, ServerName: "app.example"}, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	send := func(r [5]string) (status int) {
		scheme, body := "http://", ""
		if r[0] == "secure" {
			scheme = "https://"
		}
		if r[1] == "POST" {
			body = "hello"
		}
		req, _ := http.NewRequest(r[1], scheme+addrs[r[0]]+r[2], strings.NewReader(body))
		req.Host = "app.example"
		if r[3] != "" {
			req.Header.Set(r[3], r[4])
		}
		resp, err := transport.RoundTrip(req)
		if err != nil {
			return 0
		}
		defer resp.Body.Close()
		_, _ = io.Copy(io.Discard, resp.Body)
		return resp.StatusCode
	}
	start(fmt.Sprintf(outputStatic, addrs["plain"], addrs["secure"], addrs["quiet"], file, format, dynamic), func() bool {
		return send([5]string{"quiet", "GET", "/app"}) == 200 && send([5]string{"plain", "GET", "/ping"}) == 200
	})
	for _, r := range outputRequests {
		if send(r) == 0 {
			t.Fatalf("no response to %v", r)
		}
	}
	var lines []string
	weirtest.Eventually(t, time.Minute, func() bool {
		text, _ := os.ReadFile(file)
		// While Traefik starts, it responds to the readiness probes with 404, and may log them.
		lines = slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool {
			return !strings.HasSuffix(string(text), "\n") || line == "" || startupProbe.MatchString(line)
		})
		return len(lines) >= len(outputRequests)-3
	}, "the access log has all requests")
	return lines, "http://" + addrs["plain"] + "/metrics"
}

var (
	startupProbe = regexp.MustCompile(`"GET /(app|ping) HTTP/1.1" 404|"DownstreamStatus":404.*"RequestPath":"/(app|ping)"`)
	// varyingInLine matches the time, the duration, the request's number, and the size of a proxy's own error page.
	varyingInLine = regexp.MustCompile(`\[\d\d/\w+/\d{4}(:\d\d){3} \+0000\]|\d+ms$|" \d+ "|" (?:404|502) \d+`)
	varyingKeys   = []string{"ClientAddr", "ClientPort", "Duration", "OriginDuration", "Overhead", "RequestCount", "StartLocal", "StartUTC", "time"}
	// varyingSeries matches the series whose values depend on time, on error pages or on the start.
	varyingSeries = regexp.MustCompile(`_sum\{|le="0.25"|^traefik_config|^traefik_open|code="404"|bytes_total\{code="502"`)
	// lateSeries matches the series that Traefik exports only after the first retry or health check.
	lateSeries = regexp.MustCompile(`^traefik_service_(retries_total|server_up)`)
)

// comparableRecords returns the lines without what varies, sorted. JSON records keep only the keys in keys.
func comparableRecords(t *testing.T, lines []string, keys func(string) bool) (out []string) {
	for _, line := range lines {
		var record map[string]any
		if !strings.HasPrefix(line, "{") {
			out = append(out, varyingInLine.ReplaceAllString(line, "*"))
			continue
		} else if err := json.Unmarshal([]byte(line), &record); err != nil {
			t.Fatal(err)
		}
		for key, value := range record {
			if !keys(key) {
				delete(record, key)
			} else if slices.Contains(varyingKeys, key) || (strings.HasSuffix(key, "ContentSize") && record["DownstreamStatus"] != 200.0) {
				record[key] = fmt.Sprintf("%T", value)
			}
		}
		out = append(out, fmt.Sprint(record))
	}
	slices.Sort(out)
	return out
}

func comparableSeries(t *testing.T, url string) (out []string) {
	_, text := fetch(t, browser(t), url)
	for line := range strings.Lines(text) {
		series, _, _ := strings.Cut(line, " ")
		switch {
		case !strings.HasPrefix(line, "traefik_") || lateSeries.MatchString(line):
		case varyingSeries.MatchString(line):
			out = append(out, series+"\n")
		default:
			out = append(out, line)
		}
	}
	slices.Sort(out)
	return out
}

// TestOutputLikeTraefik sends the same requests to Traefik and to weir, and compares their access logs and metrics.
func TestOutputLikeTraefik(t *testing.T) {
	t.Parallel()
	site := weirtest.CA(t).Server("www.example", "app.example")
	backend := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, "backend")
	})
	dynamic := filepath.Join(t.TempDir(), "dynamic.yml")
	text := strings.ReplaceAll(fmt.Sprintf(outputDynamic, backend, site.CertFile, site.KeyFile), "'", "`")
	if err := os.WriteFile(dynamic, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, format := range []string{"json", "common", "genericCLF"} {
		t.Run(format, func(t *testing.T) {
			theirLog, theirMetrics := proxyOutput(t, dynamic, format, func(static string, ready func() bool) {
				file := filepath.Join(t.TempDir(), "traefik.yml")
				if err := os.WriteFile(file, []byte(static), 0o600); err != nil {
					t.Fatal(err)
				}
				weirtest.Start(t, "/opt/weir-test-deps-traefik/bin/traefik", []string{"--configFile=" + file}, ready)
			})
			ourLog, ourMetrics := proxyOutput(t, dynamic, format, func(static string, _ func() bool) {
				weirtest.Weir(t, static+"defaults: traefik\n")
			})
			known := func(key string) bool {
				// Traefik writes GzipRatio, always as 0, only for its own 404 page.
				return key == "RequestScheme" || (key != "GzipRatio" && strings.Contains(strings.Join(theirLog, ""), `"`+key+`":`))
			}
			if want, got := comparableRecords(t, theirLog, known), comparableRecords(t, ourLog, known); !slices.Equal(got, want) {
				t.Errorf("only weir logs\n%s\nonly Traefik logs\n%s", without(got, want), without(want, got))
			}
			up := fmt.Sprintf("traefik_service_server_up{service=\"app@file\",url=\"http://%s\"} 1\n", backend)
			if _, text := fetch(t, browser(t), ourMetrics); !strings.Contains(text, up) {
				t.Errorf("weir does not export %s", up)
			}
			var want, got []string
			defer func() {
				if t.Failed() {
					t.Logf("only weir exports\n%s\nonly Traefik exports\n%s", without(got, want), without(want, got))
				}
			}()
			weirtest.Eventually(t, soon, func() bool {
				want, got = comparableSeries(t, theirMetrics), comparableSeries(t, ourMetrics)
				return len(want) > 0 && slices.Equal(got, want)
			}, "the metrics are the same")
		})
	}
}

// without returns the lines that other does not have.
func without(lines, other []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(other, line) }), "\n")
}
