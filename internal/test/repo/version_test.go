package repo_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/weirlb/weir/internal/versioninfo"
)

// Helm reads a chart's version only from Chart.yaml, so -update copies the number there.
func TestChartsHaveTheVersion(t *testing.T) {
	versions := regexp.MustCompile(`(?m)^version: .*\nappVersion: .*$`)
	const want = "version: " + versioninfo.Number + "\nappVersion: " + versioninfo.Number
	for _, chart := range []string{"weir", "weir-services"} {
		path := "charts/" + chart + "/Chart.yaml"
		text, err := os.ReadFile(path)
		if err == nil && *update {
			text = versions.ReplaceAllLiteral(text, []byte(want))
			err = os.WriteFile(path, text, 0o644)
		}
		if got := string(versions.Find(text)); err != nil || got != want {
			t.Errorf("%s has %q (%v), want %q; run this test with -update", path, got, err, want)
		}
	}
}

// The guide must push the tag that the charts pull.
func TestGuidePushesTheVersion(t *testing.T) {
	const path = "docs/guide/kubernetes.md"
	text, err := os.ReadFile(path)
	want := regexp.MustCompile(`weir:[\w.]+`).ReplaceAllLiteral(text, []byte("weir:"+versioninfo.Number))
	if err == nil && *update {
		text = want
		err = os.WriteFile(path, text, 0o644)
	}
	if err != nil || string(text) != string(want) {
		t.Errorf("%s has another image tag than %s (%v); run this test with -update", path, versioninfo.Number, err)
	}
}
