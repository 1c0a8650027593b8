package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server"
)

// serve runs a server in the test's process until the test ends, and returns its admin address when it is ready.
func serve(t *testing.T, text string) (adminAddress string) {
	t.Helper()
	adminAddress = weirtest.FreeAddr(t)
	cfg, err := config.Parse("weir.yaml", []byte(text+`admin: { address: "`+adminAddress+`" }`))
	if err != nil {
		t.Fatal(err)
	}
	s := server.New(server.Options{Config: cfg, StateDir: t.TempDir(), Log: server.NewLog(io.MultiWriter(t.Output(), weirtest.WatchPanics(t)))})
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := s.Run(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() { <-done })
	select {
	case <-s.Ready():
	case <-done:
		t.FailNow()
	}
	return adminAddress
}

// weir runs a command line and returns its exit code and output.
func weir(args ...string) (code int, stdout, stderr string) {
	var out, errs strings.Builder
	code = execute(args, &out, &errs)
	return code, out.String(), errs.String()
}

func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

const good = `entryPoints: { web: { address: "127.0.0.1:0" } }
tcp:
  routers: { all: { rule: "HostSNI(` + "`*`" + `)", service: app } }
  services: { app: { loadBalancer: { servers: [ { address: "127.0.0.1:1" } ] } } }
`

// site has an HTTP router for shop.example.com.
const site = `entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { shop: { rule: "Host(` + "`shop.example.com`" + `)", service: shop } }
  services: { shop: { loadBalancer: { servers: [ { url: "http://127.0.0.1:1" } ] } } }
`

const bad = `entryPoints: { web: { adress: "127.0.0.1:0" } }
tcp:
  routers: { all: { rule: "HostSNI(` + "`*`" + `)", service: nobody } }
`

func TestCommandLinesAndExitCodes(t *testing.T) {
	ok, wrong := writeFile(t, "weir.yaml", good), writeFile(t, "weir.yaml", bad)
	partly := writeFile(t, "weir.yaml", strings.Replace(site, "service: shop }", "service: shop, middlewares: [ missing ] }", 1))
	unreachable := weirtest.Refused(t)
	tests := []struct {
		name   string
		args   []string
		code   int
		stdout string // substring
		stderr string // substring
	}{
		{"help", []string{"--help"}, exitOK, "Usage:", ""},
		{"limits of the machine", []string{"check", "--host", "-c", ok}, exitOK, ": 1 entrypoint,", ""},
		{"unknown command", []string{"statsu"}, exitUsage, "", `unknown command "statsu" for weir, did you mean status?`},
		{"unknown command without suggestion", []string{"frobnicate"}, exitUsage, "", `unknown command "frobnicate"`},
		{"stop", []string{"stop"}, exitUsage, "", "systemctl stop weir"},
		{"start", []string{"start"}, exitUsage, "", "weir run FILE"},
		{"serve", []string{"serve"}, exitUsage, "", "weir run FILE"},
		{"validate", []string{"validate", ok}, exitOK, "ok: 1 entrypoint,", ""},
		{"subcommand without its parent", []string{"forget"}, exitUsage, "", "did you mean cluster forget?"},
		{"dump as JSON", []string{"config", "dump", ok, "-o", "json"}, exitOK, `"address": "127.0.0.1:1"`, ""},
		{"--json switched off", []string{"version", "--json=false"}, exitOK, "weir ", ""},
		{"unknown flag", []string{"run", "--frob"}, exitUsage, "", "unknown flag: --frob (see weir run --help)"},
		{"misspelled flag", []string{"events", "--sinse", "1h"}, exitUsage, "", "--sinse: use --since"},
		{"subcommand as a flag", []string{"connections", "--close"}, exitUsage, "", `use "weir connections close"`},
		{"flag of another command", []string{"servers", "--since", "1h"}, exitUsage, "", `it is a flag of "weir errors", "weir events"`},
		{"config diff of two files", []string{"config", "diff", ok, ok}, exitOK, "no differences", ""},
		{"block", []string{"block"}, exitUsage, "", "Block a client"},
		{"support bundle", []string{"support-bundle"}, exitUsage, "", "weir events --all-nodes"},
		{"a flag of Traefik", []string{"run", ok, "--entryPoints.web.address=:80"}, exitUsage, "", "unknown flag: --entryPoints.web.address: Traefik's flags work only with"},
		{"Traefik's name for -c", []string{"check", "--configFile=" + ok}, exitOK, "ok: 1 entrypoint,", ""},
		{"unexpected argument", []string{"health", "x"}, exitUsage, "", `takes no arguments, got "x"`},
		{"check of an argument", []string{"check", ok}, exitOK, "ok: 1 entrypoint,", ""},
		{"run of an argument", []string{"run", wrong}, exitFailure, "", "adress"},
		{"an argument and -c", []string{"run", "-c", ok, wrong}, exitUsage, "", "use either -c or arguments"},
		{"proxy without a server", []string{"proxy", "--from", ":8080"}, exitUsage, "", "at least one --to"},
		{"proxy to itself", []string{"proxy", "--from", ":8080", "--to", ":8080"}, exitUsage, "", "--to :8080: weir itself"},
		{"proxy as JSON", []string{"proxy", "--from", ":8080", "--to", ":3000", "--print", "-o", "json"}, exitOK, `"url": "http://127.0.0.1:3000"`, ""},
		{"missing argument", []string{"hold"}, exitUsage, "", "weir hold needs SERVICE, got 0 arguments"},
		{"wrong level", []string{"log-level", "loud"}, exitUsage, "", `level "loud" is not one of debug, info, warn, error`},
		{"wrong output", []string{"status", "-o", "xml"}, exitUsage, "", "use text or json"},
		{"wrong admin address", []string{"status", "--admin", "ftp://x"}, exitUsage, "", "ftp://x"},
		{"status without a server", []string{"status", "--admin", unreachable}, exitUnreachable, "", "--admin"},
		{"discovery without a server", []string{"discovery", "--admin", unreachable}, exitUnreachable, "", "--admin"},
		{"flag without its argument", []string{"discovery", "--admin", unreachable, "--protocol"}, exitUsage, "", "flag needs an argument"},
		{"help of a command", []string{"discovery", "--help"}, exitOK, "--service", ""},
		{"nodes without a server", []string{"cluster", "nodes", "--admin", unreachable}, exitUnreachable, "", "--admin"},
		{"drain without a server", []string{"drain", "orders", "--admin", unreachable}, exitUnreachable, "", "--admin"},
		{"drain without arguments", []string{"drain"}, exitUsage, "", "weir drain needs SERVICE [SERVER], got 0 arguments (see weir drain --help)"},
		{"undrain with too many arguments", []string{"undrain", "a", "b", "c"}, exitUsage, "", "got 3 arguments"},
		{"weight without a weight", []string{"weight", "orders"}, exitUsage, "", "weir weight needs SERVICE [SERVER] WEIGHT|default, got 1 argument "},
		{"invalid weight", []string{"weight", "orders", "10.0.0.1:1", "--admin", unreachable}, exitUsage, "", `weight "10.0.0.1:1" must be a number from 0, a percentage, or "default"`},
		{"negative weight", []string{"weight", "--admin", unreachable, "--", "orders", "-1"}, exitUsage, "", `weight "-1"`},
		{"unknown subcommand of keys", []string{"cluster", "keys", "instal", "--admin", unreachable}, exitUsage, "", "did you mean install?"},
		{"keys install without a file", []string{"cluster", "keys", "install", "--admin", unreachable}, exitUsage, "", "weir cluster keys install needs FILE|-, got 0 arguments"},
		{"keys install with a missing file", []string{"cluster", "keys", "install", "/nowhere.key", "--admin", unreachable}, exitFailure, "", "/nowhere.key: no such file"},
		{"reload without a server", []string{"reload", "--admin", unreachable}, exitUnreachable, "", unreachable},
		{"check", []string{"check", "-c", ok}, exitOK, "ok: 1 entrypoint, 1 router, 1 service", ""},
		{"check reports the first error", []string{"check", "-c", wrong}, exitFailure, "", "adress"},
		{"check reports the last error", []string{"check", "-c", wrong}, exitFailure, "", "nobody"},
		{"check of a missing file", []string{"check", "-c", "/nowhere.yaml"}, exitFailure, "", "/nowhere.yaml"},
		{"run with an invalid configuration", []string{"run", "-c", wrong}, exitFailure, "", "adress"},
		{"run with a mistake in one router", []string{"run", "-c", partly}, exitFailure, "", "\nweir: to start without the invalid parts, add onError: skip to the configuration\n"},
		{"check with an invalid flag value", []string{"check", "-c", ok, "--log.level", "loud"}, exitFailure, "", "flag --log.level"},
		{"config without subcommand", []string{"config"}, exitOK, "dump", ""},
		{"unknown subcommand of config", []string{"config", "dumb"}, exitUsage, "", "did you mean dump?"},
		{"dump", []string{"config", "dump", "-c", ok, "--engine.loops", "3"}, exitOK, "loops: 3", ""},
		{"version", []string{"version"}, exitOK, "weir ", ""},
		{"completion", []string{"completion", "bash"}, exitOK, "weir", ""},
		{"completion of log levels", []string{"__complete", "log-level", ""}, exitOK, "warn", ""},
		{"completion of output formats", []string{"__complete", "status", "-o", ""}, exitOK, "json", ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			code, stdout, stderr := weir(tt.args...)
			if code != tt.code {
				t.Errorf("exit code %d, want %d", code, tt.code)
			}
			if !strings.Contains(stdout, tt.stdout) {
				t.Errorf("stdout %q, want %q", stdout, tt.stdout)
			}
			if !strings.Contains(stderr, tt.stderr) {
				t.Errorf("stderr %q, want %q", stderr, tt.stderr)
			}
			if tt.code == exitUsage && strings.Count(stderr, "\n") != 1 {
				t.Errorf("stderr has more than one line: %q", stderr)
			}
		})
	}
}

func TestCheckJSON(t *testing.T) {
	code, stdout, _ := weir("check", "--json", "-c", writeFile(t, "weir.yaml", bad))
	var got checkResult
	if err := json.Unmarshal([]byte(stdout), &got); err != nil {
		t.Fatal(err)
	}
	if code != exitFailure || got.OK || len(got.Problems) < 2 {
		t.Errorf("exit code %d, %+v", code, got)
	}
	for _, p := range got.Problems {
		if p.File == "" || p.Message == "" {
			t.Errorf("problem without file or message: %+v", p)
		}
	}
	code, stdout, _ = weir("check", "--json", "-c", writeFile(t, "weir.yaml", good))
	if code != exitOK || !strings.Contains(stdout, `"problems": []`) || !strings.Contains(stdout, `"warnings": []`) {
		t.Errorf("exit code %d: %s", code, stdout)
	}
}

func TestCheckWarns(t *testing.T) {
	file := writeFile(t, "weir.yaml", "admin: { address: \"0.0.0.0:9901\" }\n"+good)
	code, stdout, stderr := weir("check", "-c", file)
	if code != exitOK || !strings.HasPrefix(stdout, "ok: ") || !strings.HasPrefix(stderr, "warning: "+file+":1:19: admin.address: ") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	_, stdout, _ = weir("check", "--json", "-c", file)
	var got checkResult
	if err := json.Unmarshal([]byte(stdout), &got); err != nil || !got.OK || len(got.Warnings) != 1 || got.Warnings[0].Path != "admin.address" {
		t.Errorf("%v: %s", err, stdout)
	}
}

func TestDumpLoadsAgain(t *testing.T) {
	_, first, _ := weir("config", "dump", "-c", writeFile(t, "weir.yaml", good))
	_, second, _ := weir("config", "dump", "-c", writeFile(t, "weir.yaml", first))
	if diff := cmp.Diff(first, second); diff != "" || first == "" {
		t.Errorf("the dump of a dump differs (-first +second):\n%s", diff)
	}
}

func TestSchemaIsJSON(t *testing.T) {
	_, stdout, _ := weir("config", "schema")
	if !json.Valid([]byte(stdout)) {
		t.Error("not JSON")
	}
}

// TestCommands pins the command names, which are part of weir's interface.
func TestCommands(t *testing.T) {
	names := map[bool][]string{}
	for _, c := range newRoot().Commands() {
		names[c.Hidden] = append(names[c.Hidden], c.Name())
		if c.Short == "" || !c.Runnable() {
			t.Errorf("%s has no short help or cannot be run", c.Name())
		}
	}
	want := map[bool][]string{
		false: {
			"build", "certificates", "check", "cluster", "config", "connections", "demo", "discovery", "drain", "entrypoints", "errors", "events",
			"explain",
			"health", "hold", "log-level", "middlewares", "migrate", "overrides", "primary", "proxy", "release", "reload", "routers", "run",
			"servers", "services", "status", "top", "trust", "undrain", "upgrade", "version", "weight",
		},
		true: {"chart-secret", "man"},
	}
	if diff := cmp.Diff(want, names); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// TestEveryCommandHasJSON exempts only the commands that print help, a guide or a man page.
func TestEveryCommandHasJSON(t *testing.T) {
	exempt := []string{"weir", "config", "cluster", "migrate", "demo", "server", "man"}
	for commands := []*cobra.Command{newRoot()}; len(commands) > 0; commands = append(commands[1:], commands[0].Commands()...) {
		if c := commands[0]; !slices.Contains(exempt, c.Name()) && (c.Flag("output") == nil || c.Flag("json") == nil) {
			t.Errorf("%s lacks -o or --json", c.CommandPath())
		}
	}
}

func TestHelpOmitsSettingFlags(t *testing.T) {
	for command, want := range map[string]bool{"run": true, "check": false, "routers test": false, "config dump": false, "proxy": false} {
		if _, stdout, _ := weir(append(strings.Fields(command), "--help")...); strings.Contains(stdout, "--engine.loops") != want {
			t.Errorf("help of %s:\n%s", command, stdout)
		}
	}
}

func TestConfigPaths(t *testing.T) {
	existing, missing := writeFile(t, "weir.yaml", good), filepath.Join(t.TempDir(), "weir.yaml")
	tests := []struct {
		name            string
		named, defaults []string
		want            []string
	}{
		{"named", []string{"a", "b"}, []string{existing}, []string{"a", "b"}},
		{"first existing default", nil, []string{missing, existing}, []string{existing}},
		{"none", nil, []string{missing}, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := configPaths(tt.named, tt.defaults)
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
			if (err != nil) != (tt.want == nil) {
				t.Errorf("error %v", err)
			}
		})
	}
}

func TestEverySettingIsAFlagOfRun(t *testing.T) {
	run := newRun()
	for _, s := range config.Settings() {
		if run.Flags().Lookup(s.Path) == nil {
			t.Errorf("no flag --%s", s.Path)
		}
	}
}

// TestHelpExamples runs every example of the help: against an admin endpoint of its own, or on a configuration in place of the
// named one.
func TestHelpExamples(t *testing.T) {
	address := serveOptions(t, admin.Options{
		Weir:        fixedState{admin.State{Cluster: &admin.Cluster{}, Services: []admin.Service{{Name: "orders"}}}},
		SetLogLevel: func(string) error { return nil },
		Explain:     func(admin.Question) ([]admin.Explanation, error) { return []admin.Explanation{{Router: "shop"}}, nil },
		Commands: admin.Commands{
			Order: func(context.Context, admin.Order) (admin.Ordered, error) { return admin.Ordered{}, nil },
			Orders: func() []admin.StandingOrder { // drain --wait looks whether it is still in force
				return []admin.StandingOrder{{Service: "orders", Backend: "10.0.0.1:5432", Drained: true}}
			},
			Keys:       func(context.Context) (admin.Keys, error) { return admin.Keys{}, nil },
			ChangeKeys: func(context.Context, admin.KeyChange) (admin.Keys, error) { return admin.Keys{}, nil },
			ForgetNode: func(context.Context, admin.Forget) (admin.Forgotten, error) { return admin.Forgotten{}, nil },
		},
		Holds: admin.Holds{
			Hold: func(context.Context, admin.Hold) (admin.Held, error) { return admin.Held{}, nil },
			Held: func() []admin.Held { return nil },
		},
		Live: admin.Live{
			Traffic:          func() *admin.TrafficReport { return new(admin.TrafficReport) },
			Clients:          func() []admin.ClientTraffic { return nil },
			Events:           func() []admin.Event { return nil },
			Timeline:         func(context.Context, admin.HistoryFilter) admin.Timeline { return admin.Timeline{} },
			Failures:         func() []admin.Failure { return nil },
			Connections:      func(admin.ConnectionFilter, bool, int) ([]admin.Connection, int, error) { return nil, 0, nil },
			CloseConnections: func(admin.CloseConnections) (int, error) { return 0, nil },
			ConnectionsByNode: func(context.Context, admin.ConnectionQuery) (admin.ConnectionReport, error) {
				return admin.ConnectionReport{}, nil
			},
			ActiveByNode: func(context.Context, admin.ConnectionFilter) ([]admin.NodeConnections, error) { return nil, nil },
		},
		Upgrade: func(context.Context, time.Duration, time.Duration) (admin.Upgraded, error) {
			return admin.Upgraded{}, nil
		},
		Config: func(context.Context) ([]byte, error) { return []byte("{}"), nil },
		Configurations: admin.Configurations{
			Recorded: func(int) (admin.ConfigView, error) { return new(config.Config).Hidden(), nil },
			Rollback: func(context.Context, admin.Rollback) (*admin.Applied, error) { return new(admin.Applied), nil },
			Apply:    func(context.Context, admin.Apply) (*admin.Applied, error) { return new(admin.Applied), nil },
		},
		Certificates:      func() []admin.Certificate { return nil },
		RenewCertificates: func(context.Context, admin.RenewCertificates) ([]admin.Certificate, error) { return nil, nil },
		ConfirmSources:    func(admin.ConfirmSources) (int, error) { return 0, nil },
		ExplainAddress:    func(string) []admin.ExplainedAddress { return make([]admin.ExplainedAddress, 1) },
		SetLogLevelFor:    func(string, time.Duration) error { return nil },
		Addresses:         admin.Addresses{MoveAddress: func(context.Context, admin.Move) error { return nil }},
	})
	answer(t, "y\n") // for commands that need a confirmation
	replace := strings.NewReplacer(
		"/etc/weir", writeFile(t, "weir.yaml", site),
		"weir.yaml", writeFile(t, "weir.yaml", site),
		"traefik.yml", writeFile(t, "traefik.yml", site),
		"haproxy.cfg", "../../internal/migrate/testdata/patroni.cfg",
		"keepalived.conf", "../../internal/migrate/testdata/pair.keepalived.conf",
		"nginx.conf", "../../internal/migrate/testdata/sni.nginx.conf",
		"new.yaml", writeFile(t, "new.yaml", site),
		"new.key", writeFile(t, "new.key", base64.StdEncoding.EncodeToString(make([]byte, 32))),
	)
	ran := 0
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		for line := range strings.Lines(c.Example) {
			command, isWeir := strings.CutPrefix(strings.TrimSpace(line), "weir ")
			if !isWeir {
				continue
			}
			command, _, _ = strings.Cut(command, " > ")
			command, _, _ = strings.Cut(command, " | ")
			if !strings.HasPrefix(command, "man ") { // it names pages, not files
				command = replace.Replace(command)
			}
			var args []string
			for _, m := range regexp.MustCompile(`"([^"]*)"|(\S+)`).FindAllStringSubmatch(command, -1) {
				args = append(args, m[1]+m[2])
			}
			example, rest, err := newRoot().Find(args)
			if err != nil {
				t.Errorf("%s: %v", line, err)
				continue
			}
			switch example.Name() {
			case "run", "proxy", "demo", "server", "ingress", "trust", "build": // they serve until a signal, need a cluster, or change the host: only the command line is checked
				if err := errors.Join(example.ParseFlags(rest), example.ValidateArgs(example.Flags().Args())); err != nil {
					t.Errorf("%s: %v", line, err)
				}
				continue
			}
			if example.Flags().Lookup("token-file") != nil {
				args = append(args, "--admin", address)
			}
			if code, stdout, stderr := weir(args...); code != exitOK {
				t.Errorf("%s: exit code %d\n%s%s", line, code, stdout, stderr)
			}
			if example.Flag("output") != nil && !slices.Contains(args, "--") {
				answer(t, "y\n")
				if code, stdout, stderr := weir(append(args, "-o", "json")...); code != exitOK || !json.Valid([]byte(stdout)) {
					t.Errorf("%s as JSON: exit code %d\n%s%s", line, code, stdout, stderr)
				}
			}
			answer(t, "y\n")
			ran++
		}
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(newRoot())
	if ran < 15 {
		t.Errorf("only %d examples were run", ran)
	}
}
