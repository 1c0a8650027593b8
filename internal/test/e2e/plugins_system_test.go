//go:build system

package e2e_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestBuildWithPlugin adds a missing plugin to a running weir. Only the plugin and the main package are not in the
// build cache.
func TestBuildWithPlugin(t *testing.T) {
	t.Parallel()
	w := weirtest.WeirToUpgrade(t, pluginConfig(t, knownPlugins, map[string]string{
		"good": `plugin: { stamp: { NUMBERS: "1,2", colour: red } }`, "bad": `plugin: { stamp: {} }`,
	}))
	addr, binary := addressOf(t, w.WeirProcess, "web"), filepath.Join(t.TempDir(), "weir")
	checkPluginCases(t, addr, []pluginCase{{"good", "", "", " 503 "}})
	// The build also reads the modules for other platforms, which no earlier build has downloaded.
	if out, err := exec.Command("go", "mod", "download").CombinedOutput(); err != nil {
		t.Fatalf("go mod download: %v\n%s", err, out)
	}
	build := exec.Command(weirtest.Binary(t), "build", "--with", "example.com/stamp=testdata/goplugin", "--source", "../../..", "--binary", binary)
	build.Env = append(os.Environ(), "GOPROXY=off")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	w.Install(t, binary)
	before := w.Serving()
	w.Signal(syscall.SIGUSR2)
	w.AwaitServing(before)
	weirtest.Eventually(t, soon, func() bool {
		return strings.Contains(pluginCase{url: "good"}.response(t, addr), "X-Stamp: good[1 2]")
	}, "the plugin runs")
	checkPluginCases(t, addr, []pluginCase{{"bad", "", "", " 503 "}})
	awaitLogged(t, w.Log, "numbers are missing", "unknown options colour")
}

const crowdSecRoot = "/opt/weir-test-deps-crowdsec"

const crowdSecConfig = `
common: { log_media: stdout }
config_paths: { config_dir: DIR, data_dir: DIR, hub_dir: DIR/hub, index_path: DIR/hub/.index.json, simulation_path: DIR/simulation.yaml }
crowdsec_service: { acquisition_path: DIR/acquis.yaml }
cscli: { output: raw }
db_config: { type: sqlite, db_path: DIR/crowdsec.db, use_wal: true }
prometheus: { enabled: false }
api:
  client: { credentials_path: DIR/credentials.yaml }
  server: { listen_uri: "127.0.0.1:8080", profiles_path: DIR/profiles.yaml }
`

// crowdSec is a Local API without an account at the central API, on a host without a route to other networks.
type crowdSec struct {
	*weirtest.Process
	t      *testing.T
	host   *weirtest.Host
	config string
}

func startCrowdSec(t *testing.T) *crowdSec {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(crowdSecRoot+"/etc/crowdsec")); err != nil {
		t.Fatalf("%v; run scripts/test-deps.sh", err)
	}
	for _, item := range []string{
		"parsers/s00-raw/syslog-logs", "parsers/s01-parse/traefik-logs", "parsers/s02-enrich/dateparse-enrich",
		"parsers/s02-enrich/http-logs", "scenarios/http-probing",
	} {
		text, err := os.ReadFile(filepath.Join(crowdSecRoot, "usr/share/crowdsec/hub", filepath.Dir(item), "crowdsecurity", filepath.Base(item)+".yaml"))
		if err != nil {
			t.Fatal(err)
		}
		pluginFile(t, filepath.Join(dir, item+".yaml"), text)
	}
	pluginFile(t, dir+"/hub/.index.json", []byte(`{"parsers": {}, "scenarios": {}, "postoverflows": {}, "collections": {}}`))
	c := &crowdSec{t: t, host: weirtest.NewNetwork(t).Host()}
	c.config = pluginFile(t, dir+"/config.yaml", []byte(strings.ReplaceAll(crowdSecConfig, "DIR", dir)))
	c.run("cscli machines add test --password secret --file " + dir + "/credentials.yaml")
	c.run("cscli bouncers add stream --key stream-key")
	c.run("cscli bouncers add live --key live-key")
	c.Process = c.host.Start(crowdSecRoot+"/usr/bin/crowdsec", []string{"-c", c.config, "-no-cs"}, nil, func(*weirtest.Process) bool {
		return c.status("8080/health", "") == 200
	})
	return c
}

func (c *crowdSec) run(line string) string {
	c.t.Helper()
	args := strings.Fields(line)
	out, err := c.host.Command(crowdSecRoot+"/usr/bin/"+args[0], append(args[1:], "-c", c.config)...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

// status returns the status for a port with a path, or 0.
func (c *crowdSec) status(target, client string) int {
	req, _ := http.NewRequest("GET", "http://127.0.0.1:"+target, nil)
	req.Header.Set("X-Forwarded-For", client)
	resp, err := (&http.Transport{DialContext: c.host.Dial, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode
}

// sendFrom sends a line from an address of the host.
func (c *crowdSec) sendFrom(network, client, port, line string) (conn net.Conn, err error) {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}}
	if network == "udp" {
		d.LocalAddr = &net.UDPAddr{IP: net.ParseIP(client)}
	}
	c.host.Do(func() { conn, err = d.Dial(network, "127.0.0.1:"+port) })
	if err == nil {
		c.t.Cleanup(func() { conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(soon))
		_, err = fmt.Fprint(conn, line, "\r\n")
	}
	return conn, err
}

const bouncerConfig = `
entryPoints:
  web: { address: "127.0.0.1:80", forwardedHeaders: { trustedIPs: [ 127.0.0.1 ] } }
  tcp: { address: "127.0.0.1:81" }
  udp: { address: "127.0.0.1:81/udp" }
experimental:
  localPlugins: ` + knownPlugins + `
http:
  routers:
    stream: { entryPoints: [ web ], rule: Path("/stream"), service: app, middlewares: [ stream ] }
    live: { entryPoints: [ web ], rule: Path("/live"), service: app, middlewares: [ live ] }
    none: { entryPoints: [ web ], rule: Path("/none"), service: app, middlewares: [ none ] }
    key: { entryPoints: [ web ], rule: Path("/key"), service: app, middlewares: [ key ] }
  middlewares:
    stream: { plugin: { bouncer: { %[1]s: stream-key, crowdsecMode: stream, updateMaxFailure: -1, clientTrustedIPs: 198.51.100.9 } } }
    live: { plugin: { bouncer: { %[1]s: live-key, defaultDecisionSeconds: 3600 } } }
    none: { plugin: { bouncer: { %[1]s: live-key, crowdsecMode: none } } }
    key: { plugin: { bouncer: { %[1]s: wrong, crowdsecMode: stream } } }
  services: { app: { reply: { status: 200 } } }
tcp:
  routers: { echo: { entryPoints: [ tcp ], rule: HostSNI("*"), service: echo, middlewares: [ bans, countries ] } }
  middlewares: &middlewares
    bans: { crowdSec: { url: "http://127.0.0.1:8080", key: stream-key, updateInterval: 200ms, maxFailures: -1 } }
    countries: { geoBlock: { databaseFile: %s, deniedCountries: [ FR ], allowUnknown: true } }
  services: { echo: { loadBalancer: { servers: [ { address: "%s" } ] } } }
udp:
  routers: { echo: { service: echo, middlewares: [ bans, countries ] } }
  middlewares: *middlewares
  services: { echo: { loadBalancer: { servers: [ { address: "%s" } ] } } }
`

func TestCrowdSec(t *testing.T) {
	t.Parallel()
	c := startCrowdSec(t)
	if out, err := c.host.Command("ip", "address", "add", "192.0.2.254/24", "dev", "lo").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c.checkAlerts() // bans 192.0.2.1 to 192.0.2.4
	c.run("cscli decisions add --range 198.51.100.0/24")
	c.run("cscli decisions add --ip 2001:db8::1 --type captcha")
	database := pluginFile(t, t.TempDir()+"/countries.mmdb", weirtest.CountryDatabase(map[string]string{"192.0.2.33/32": "FR"}))
	w := c.host.WeirToUpgrade(fmt.Sprintf(bouncerConfig,
		`enabled: true, httpTimeoutSeconds: 60, crowdsecLapiHost: "127.0.0.1:8080", crowdsecLapiKey`, database,
		weirtest.Serve(c.host.T(t), weirtest.Echo).Addr, weirtest.EchoUDP(c.host.T(t)).Addr))
	expect := func(status int, client string, modes ...string) {
		t.Helper()
		for _, mode := range modes {
			if got := c.status("80/"+mode, client); got != status {
				t.Errorf("%s for %s: status %d, want %d", mode, client, got, status)
			}
		}
	}
	for _, client := range []string{"192.0.2.1", "198.51.100.7", "2001:db8::1", "192.0.2.50, 192.0.2.1"} {
		expect(403, client, "stream", "live", "none")
	}
	expect(200, "192.0.2.50", "stream", "live", "none")
	expect(200, "198.51.100.9", "stream")
	expect(403, "192.0.2.50", "key")
	c.checkConnections(w.WeirProcess)

	c.run("cscli decisions add --ip 192.0.2.50")
	c.run("cscli decisions delete --ip 192.0.2.1")
	expect(200, "192.0.2.50", "live") // cached
	expect(403, "192.0.2.50", "none")
	weirtest.Eventually(t, soon, func() bool {
		return c.status("80/stream", "192.0.2.50") == 403 && c.status("80/stream", "192.0.2.1") == 200
	}, "the stream has both changes")

	before := w.Serving()
	w.Signal(syscall.SIGUSR2)
	w.AwaitServing(before)
	c.Kill()
	expect(403, "192.0.2.50", "stream")
	expect(200, "192.0.2.51", "stream")
	expect(403, "192.0.2.51", "live", "none")
}

// checkConnections tries TCP and UDP from a banned address, from a denied country, and from an allowed address.
func (c *crowdSec) checkConnections(w *weirtest.WeirProcess) {
	for client, allowed := range map[string]bool{"192.0.2.1": false, "192.0.2.33": false, "192.0.2.50": true} {
		for _, network := range []string{"tcp", "udp"} {
			conn, err := c.sendFrom(network, client, "81", "hello")
			if network == "udp" && !allowed {
				continue // counted below
			}
			if err == nil {
				_, err = conn.Read(make([]byte, 10))
			}
			if (err == nil) != allowed {
				c.t.Errorf("%s from %s: error %v", network, client, err)
			}
		}
	}
	awaitMetric(c.t, w, `weir_entrypoint_datagrams_dropped_total{entrypoint="udp",reason="denied"}`, 2)
}

// checkAlerts lets one client probe Traefik and one weir, for each log format, and has CrowdSec read the logs.
func (c *crowdSec) checkAlerts() {
	const probes = 15
	t, dir, n := c.t, c.t.TempDir(), 0
	dynamic := pluginFile(t, dir+"/dynamic.yml", []byte(`
http:
  routers: { app: { rule: PathPrefix("/"), service: app } }
  services: { app: { loadBalancer: { servers: [ { url: "http://127.0.0.1:8080" } ] } } }`))
	for _, program := range []string{"/opt/weir-test-deps-traefik/bin/traefik", weirtest.Binary(t)} {
		for _, format := range []string{"common", "json"} {
			n++
			log, client := fmt.Sprintf("%s/%d.log", dir, n), fmt.Sprint("192.0.2.", n)
			p := c.host.Start(program, []string{
				"--global.checkNewVersion=false", "--entrypoints.web.address=127.0.0.1:80", "--providers.file.filename=" + dynamic,
				"--accesslog.filepath=" + log, "--accesslog.format=" + format,
			}, []string{"STATE_DIRECTORY=" + t.TempDir()}, func(*weirtest.Process) bool { return c.status("80/health", "127.0.0.1") == 200 })
			for i := range probes {
				conn, err := c.sendFrom("tcp", client, "80", fmt.Sprintf("GET /probe%d HTTP/1.1\r\nHost: a\r\nConnection: close\r\n", i))
				if err != nil {
					t.Fatal(err)
				}
				_, _ = io.Copy(io.Discard, conn)
			}
			weirtest.Eventually(t, soon, func() bool {
				text, _ := os.ReadFile(log)
				return strings.Count(string(text), "/probe") == probes
			}, "the access log has all requests")
			p.Kill()
		}
	}
	c.run("crowdsec -no-api -type traefik -dsn file://" + dir + "/*.log")
	decisions := c.run("cscli decisions list")
	for i := range n {
		if !strings.Contains(decisions, fmt.Sprintf("192.0.2.%d,crowdsecurity/http-probing,ban", i+1)) {
			t.Fatalf("log %d raised no alert:\n%s", i+1, decisions)
		}
	}
}
