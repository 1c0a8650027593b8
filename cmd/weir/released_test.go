package main

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func releasedLines(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../internal/released/testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

func TestReleasedExitCodes(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	variables := strings.NewReplacer(
		"$ADMIN", weirtest.Weir(t, good).Admin, "$CLOSED", weirtest.FreeAddr(t), "$MISSING", filepath.Join(t.TempDir(), "missing.yaml"),
		"$GOOD", writeFile(t, "good.yaml", good), "$BAD", writeFile(t, "bad.yaml", bad),
	)
	for _, line := range releasedLines(t, "exit-codes.txt") {
		want, args, _ := strings.Cut(line, " ")
		if code, _, stderr := weir(strings.Fields(variables.Replace(args))...); strconv.Itoa(code) != want {
			t.Errorf("weir %s: exit code %d, want %s\n%s", args, code, want, stderr)
		}
	}
}

// fill sets every field, so that any optional column appears, and gives all texts spaces that look like a column gap.
func fill(v reflect.Value) {
	switch {
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(1, 0)))
	case v.Kind() == reflect.String:
		v.SetString(" two  words ")
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.CanFloat():
		v.SetFloat(1)
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	}
}

// sample returns a list with an empty item. If full is true, it also has an item with all fields.
func sample[T any](full bool) []T {
	if !full {
		return make([]T, 1)
	}
	list := make([]T, 2)
	fill(reflect.ValueOf(&list[0]).Elem())
	return list
}

type literalTable table

func (t literalTable) table(time.Time) table { return table(t) }

// pipedResults returns what each command passes to printTable.
func pipedResults(full bool) map[string]any {
	return map[string]any{
		"entrypoints":     sample[admin.Entrypoint](full),
		"routers":         sample[admin.Router](full),
		"services":        sample[admin.Service](full),
		"servers":         sample[admin.Backend](full),
		"cluster nodes":   sample[admin.Member](full),
		"cluster keys":    &admin.Keys{Fingerprints: []string{"04d67cb45f55"}},
		"discovery":       sourceList(sample[admin.Source](full)),
		"overrides":       overrideList{sample[admin.StandingOrder](full)[0], sample[admin.Held](full)[0]},
		"primary":         primaryList(sample[admin.Primary](full)),
		"middlewares":     middlewareList(sample[middleware](full)),
		"config history":  sample[admin.ConfigRecord](full),
		"certificates":    sample[admin.Certificate](full),
		"connections":     sample[admin.Connection](full),
		"events":          sample[admin.Event](full),
		"errors":          sample[admin.Failure](full),
		"migrate ingress": literalTable{annotationHeadings},
		"top entrypoints": &admin.TrafficReport{Traffic: admin.Traffic{Entrypoints: sample[admin.EntrypointTraffic](full)}},
		"top services":    &admin.TrafficReport{Services: sample[admin.ServiceTraffic](full)},
		"top servers":     &admin.TrafficReport{Backends: sample[admin.BackendTraffic](full)},
		"top slowest":     &admin.TrafficReport{Slowest: sample[admin.BackendTraffic](full)},
		"top clients":     &admin.TrafficReport{Clients: sample[admin.ClientTraffic](full)},
	}
}

// A script that splits lines at two or more spaces must find each released column at its position.
func TestReleasedColumns(t *testing.T) {
	for _, line := range releasedLines(t, "columns.txt") {
		name, columns, _ := strings.Cut(line, ": ")
		command, variant, _ := strings.Cut(name, ", ")
		t.Run(name, func(t *testing.T) {
			want := strings.Split(columns, " | ")
			if variant != "full" {
				checkPipedColumns(t, pipedResults(false)[command], want)
			}
			if variant != "plain" {
				checkPipedColumns(t, pipedResults(true)[command], want)
			}
		})
	}
}

var pipedCell = regexp.MustCompile(`\S+( \S+)*`)

func checkPipedColumns(t *testing.T, result any, want []string) {
	t.Helper()
	var out strings.Builder
	cmd := new(cobra.Command)
	addOutputFlag(cmd)
	cmd.SetOut(&out)
	if err := printTable(cmd, result); err != nil {
		t.Fatal(err)
	}
	blocks := strings.Split(strings.TrimSpace(out.String()), "\n\n") // weir top starts with its totals
	lines := strings.Split(strings.Trim(blocks[len(blocks)-1], "\n"), "\n")
	got := pipedCell.FindAllString(lines[0], -1)
	if len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
		t.Fatalf("got the columns %q, want them to start with %q; add new columns at the end", got, want)
	}
	if _, isKeys := result.(*admin.Keys); isKeys {
		lines = lines[:len(lines)-1] // a sentence follows the rows
	}
	columns := pipedCell.FindAllStringIndex(lines[0], -1)
	for _, line := range lines[1:] {
		cells := pipedCell.FindAllStringIndex(line, -1)
		for i, column := range columns[:len(columns)-1] { // the last cell is free text, and may be empty
			if i >= len(cells) || len([]rune(line[:cells[i][0]])) != column[0] {
				t.Fatalf("cell %d is not below %s:\n%s\n%s", i+1, got[i], lines[0], line)
			}
		}
	}
}

func TestTerminalShowsTheRoleBesideTheState(t *testing.T) {
	servers := renderTables([]admin.Backend{{Health: "up", Role: "replica", LagSeconds: 2, Weight: 5}}, time.Now())[0]
	text, _ := servers.format(screen{width: 200})
	if words := strings.Join(strings.Fields(text), " "); !strings.Contains(words, "STATE ROLE LAG WEIGHT") ||
		!strings.Contains(words, "up replica 2s 5") {
		t.Errorf("\n%s", text)
	}
}
