package repo_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// notRefusals are reasons in package l7 that are not sent to a client, because it has closed the connection.
var notRefusals = []string{"truncated-body"}

// TestManualRefusals compares the table of refused requests in docs/reference/http-limits.md with the source, in both
// directions.
func TestManualRefusals(t *testing.T) {
	reasons := refusals(t)
	text, err := os.ReadFile("docs/reference/http-limits.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(text), "| Request | Status | `Detail` |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	documented := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| .* \\| (\\d+) \\| (`.*`) \\|$").FindAllStringSubmatch(table, -1) {
		for _, m := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row[2], -1) {
			word := m[1]
			documented[word] = true
			if want, ok := reasons[word]; ok && !slices.Contains(want, row[1]) {
				t.Errorf("%s: the docs say %s, the source %v", word, row[1], want)
			} else if !ok && word != "bad-path" { // that is the router's, for whatever is wrong with a path
				t.Errorf("%s: no such reason in the source", word)
			}
		}
	}
	for word := range reasons {
		if !documented[word] && !slices.Contains(notRefusals, word) {
			t.Errorf("%s %v is missing in the docs", word, reasons[word])
		}
	}
	if len(documented) < 30 {
		t.Errorf("only %d reasons found in the docs", len(documented))
	}
}

// refusals returns the status codes by reason with which requests are refused. Reasons about responses have 502 and are left
// out.
func refusals(t *testing.T) map[string][]string {
	t.Helper()
	var files []string
	for _, pattern := range []string{"l7/exchange/*.go", "l7/middleware/*.go", "l7/head/*.go", "l7/http1/*.go"} {
		found, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, found...)
	}
	made := regexp.MustCompile(`NewError\((\d+), "([^"]+)"`)
	all := map[string][]string{}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, m := range made.FindAllStringSubmatch(string(source), -1) {
			if m[1] != "502" {
				all[m[2]] = append(all[m[2]], m[1])
			}
		}
	}
	return all
}
