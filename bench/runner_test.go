package main

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/bench/load"
)

func scenarioNamed(t *testing.T, name string) scenario {
	t.Helper()
	i := slices.IndexFunc(scenarios(), func(sc scenario) bool { return sc.name == name })
	if i < 0 {
		t.Fatalf("no scenario %s", name)
	}
	return scenarios()[i]
}

func TestCheckResult(t *testing.T) {
	for _, tt := range []struct {
		name string
		res  load.Result
		ok   bool
	}{
		{name: "exchanges", res: load.Result{Exchanges: 10}, ok: true},
		{name: "some errors", res: load.Result{Exchanges: 10, Errors: 1}, ok: true},
		{name: "no exchanges"},
		{name: "a wrong response", res: load.Result{Exchanges: 10, Errors: 1, Wrong: 1}},
	} {
		if err := checkResult(tt.res); tt.ok != (err == nil) {
			t.Errorf("%s: checkResult = %v, want success: %t", tt.name, err, tt.ok)
		}
	}
}

func TestOrder(t *testing.T) {
	for round, want := range [][]int{{0, 1, 2}, {2, 1, 0}, {0, 1, 2}} {
		if diff := cmp.Diff(want, order(3, round)); diff != "" {
			t.Errorf("round %d: -want +got\n%s", round, diff)
		}
	}
}

func TestSampleOf(t *testing.T) {
	res := load.Result{Elapsed: 2 * time.Second, Exchanges: 100_000, Bytes: 4e9, P50: time.Millisecond, Errors: 1, Lost: 2}
	for name, cost := range map[string]float64{"tcp-keepalive": 10, "udp-dns": 10, "tcp-download": 250, "http3-download": 250} {
		want := sample{Cost: cost, Rate: 50_000, P50: 1000, Errors: 3}
		if got := sampleOf(scenarioNamed(t, name).unit(), time.Second, res); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}

func TestParse(t *testing.T) {
	tests := []struct {
		name, args string
		ok         bool
	}{
		{name: "nothing", args: "", ok: true},
		{name: "everything", args: "-scenario tcp-idle,tcp-sni -rounds 5 -duration 1s -weir x -rivals nginx -json f", ok: true},
		{name: "rivals alone", args: "-weir=", ok: true},
		{name: "unknown scenario", args: "-scenario nothing"},
		{name: "unknown rival", args: "-rivals relayd"},
		{name: "no balancer", args: "-weir= -rivals="},
		{name: "no rounds", args: "-rounds 0"},
		{name: "too long", args: "-duration 11m"},
		{name: "too short", args: "-duration 1ms"},
		{name: "argument", args: "now"},
		{name: "unknown flag", args: "-fast"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var said strings.Builder
			_, err := parse(strings.Fields(tt.args), &said)
			if tt.ok != (err == nil) {
				t.Errorf("error %v: %s", err, said.String())
			}
			if !tt.ok && (!errors.Is(err, errUsage) || said.String() == "") {
				t.Errorf("error %v, explained as %q", err, said.String())
			}
		})
	}
}

func TestSubcommandsRejectInvalidFlags(t *testing.T) {
	checkRejected(t, parseFaults, "-parallel 0", "-duration 3s", "-fault pause,fire", "-contestant me", "-target switch -fault kill")
	checkRejected(t, parseFailover, "-runs 0")
	checkRejected(t, parseForwarding, "-duration 1ms")
	checkRejected(t, parseMistake, "-over 1h")
	checkRejected(t, parseProviders, "-services 0")
	checkRejected(t, parseRestart, "-down 1h")
}

// checkRejected checks that parse returns a usage error for each command line.
func checkRejected[T any](t *testing.T, parse func([]string, io.Writer) (T, error), invalid ...string) {
	t.Helper()
	for _, args := range invalid {
		if _, err := parse(strings.Fields(args), io.Discard); !errors.Is(err, errUsage) {
			t.Errorf("%s: error %v, want %v", args, err, errUsage)
		}
	}
}

func TestChooseScenariosKeepsTheOrder(t *testing.T) {
	chosen, _ := chooseScenarios(scenarios(), "tcp-idle,tcp-connect")
	if len(chosen) != 2 || chosen[0].name != "tcp-connect" || chosen[1].name != "tcp-idle" {
		t.Errorf("chosen %d, first %s", len(chosen), chosen[0].name)
	}
	for names, want := range map[string]int{"all": len(scenarios()), "default,tcp,udp,http,https,http2,http3": len(scenarios()), "http2": 2, "https,https-rsa": 5} {
		if got, unknown := chooseScenarios(scenarios(), names); len(got) != want || unknown != "" {
			t.Errorf("%s: %d of %d, want %d; unknown %q", names, len(got), len(scenarios()), want, unknown)
		}
	}
	if _, unknown := chooseScenarios(scenarios(), "tcp,smtp"); unknown != "smtp" {
		t.Errorf("unknown %q, want smtp", unknown)
	}
}

func TestList(t *testing.T) {
	var out strings.Builder
	if err := run([]string{"-list"}, strings.NewReader(""), &out, io.Discard); err != nil {
		t.Fatal(err)
	}
	for _, sc := range scenarios() {
		if !strings.Contains(out.String(), sc.name) {
			t.Errorf("the list lacks %s", sc.name)
		}
	}
}
