package main

import (
	"encoding/csv"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
)

func TestRecipeHints(t *testing.T) {
	expect(t, serve(t, twoServices), []expectation{
		{"servers --csv", exitUsage, csvHint, ""},
		{"servers -o csv", exitUsage, csvHint, ""},
		{"servers --format csv", exitUsage, csvHint, ""},
		{"events --exec true", exitUsage, hookHint, ""},
		{"stats reset", exitUsage, resetHint, ""},
		{"services --since 1h", exitUsage, resetHint, ""},
		{"connections --idle 1h", exitUsage, "--sort idle", ""},
		{"servers --down", exitUsage, "use --state down", ""},
		{"servers --no-headers", exitUsage, "tail -n +2", ""},
		{"servers -o wide", exitUsage, "| cat", ""},
		{"events --tail 5", exitUsage, "use --limit", ""},
		{"connections --count", exitUsage, "ACTIVE", ""},
		{"status -q", exitUsage, "--strict", ""},
		{"undrain --all", exitUsage, "weir overrides", ""},
		{"explain " + writeFile(t, "new.yaml", "") + " orders", exitUsage, candidateHint, ""},
		{"explain -c new.yaml http://a/", exitUsage, candidateHint, ""},
		{"explain --config new.yaml http://a/", exitUsage, candidateHint, ""},
	}...)
	if code, _, stderr := weir("reset"); code != exitUsage || !strings.Contains(stderr, resetHint) {
		t.Errorf("weir reset: got exit code %d and %q, want the hint", code, stderr)
	}
}

func TestTimedDrainPrintsAWorkingCommand(t *testing.T) {
	address := serve(t, twoServices)
	code, _, stderr := weir("drain", "--service", "orders", "127.0.0.2", "--for", "10m", "--wait", "--reason=disk", "--admin", address)
	line := regexp.MustCompile(`weir (drain .*) && sleep 600 && weir (undrain .*)`).FindStringSubmatch(stderr)
	if code != exitUsage || line == nil {
		t.Fatalf("got exit code %d and %q, want a command line", code, stderr)
	}
	expect(t, address, expectation{"overrides", exitOK, "", "orders"})
	for i, want := range []string{"drained 127.0.0.2:1 of orders", "undrained 127.0.0.2:1 of orders"} {
		if code, out, stderr := weir(strings.Fields(line[i+1])...); code != exitOK || !strings.HasPrefix(out, want) {
			t.Errorf("weir %s: got exit code %d and %q, want %q", line[i+1], code, out+stderr, want)
		}
	}
}

// runRecipe runs the script of the guide that contains a word. Each call of weir in it prints the next output.
func runRecipe(t *testing.T, word string, outputs ...string) string {
	t.Helper()
	guide, err := os.ReadFile("../../docs/guide/operate.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := regexp.MustCompile("```sh\n([^`]*" + regexp.QuoteMeta(word) + "[^`]*)```").FindSubmatch(guide)
	if recipe == nil {
		t.Fatalf("the guide has no script with %q", word)
	}
	dir := t.TempDir()
	for i, out := range outputs {
		if err := os.WriteFile(filepath.Join(dir, "out"+string(rune('0'+i))), []byte(out), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const fakes = `weir() { set -- out*; cat "$1"; rm "$1"; }; logger() { echo "$1"; }` + "\n"
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", fakes+strings.Replace(string(recipe[1]), "> servers.csv", "", 1))
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", recipe[1], err, out)
	}
	return string(out)
}

func TestRecipesOfTheGuide(t *testing.T) {
	address := serve(t, twoServices)
	_, servers, _ := weir("servers", "--admin", address)
	_, filter, _ := strings.Cut(csvHint, ": ")
	rows, err := csv.NewReader(strings.NewReader(runRecipe(t, filter, servers))).ReadAll()
	if err != nil || len(rows) != 4 || rows[1][2] != "127.0.0.1:2" {
		t.Errorf("got the CSV %q and %v, want a heading and three servers", rows, err)
	}

	var events strings.Builder
	cmd := newEvents()
	cmd.SetOut(&events)
	_ = printEvents(cmd, []admin.Event{{Kind: "backend-down", Service: "db", Backend: "10.0.0.1:1", Text: "it is gone"}})
	if got, want := runRecipe(t, "--follow", events.String()), "10.0.0.1:1 of db is down: it is gone\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
