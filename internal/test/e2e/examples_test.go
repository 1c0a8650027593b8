package e2e_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const examplesDir = "../../../examples"

// TestExamplesAreValid runs the command of examples/README.md in the folder of each configuration. The examples for
// containers are started by the tests in internal/test/packaging; here, only their configurations are checked.
func TestExamplesAreValid(t *testing.T) {
	t.Parallel()
	configurations, containers, _ := strings.Cut(readExample(t, examplesDir+"/README.md"), "## Docker and Kubernetes")
	command := regexp.MustCompile("`weir (check [^`]*)`").FindStringSubmatch(configurations)
	folders, err := filepath.Glob(examplesDir + "/*/*")
	if command == nil || len(folders) < 16 {
		t.Fatalf("command %q, files %v: %v", command, folders, err)
	}
	for i := range folders {
		folders[i] = filepath.Dir(folders[i])
	}
	for _, dir := range slices.Compact(folders) {
		name := filepath.Base(dir)
		switch row := "\n| [" + name + "]("; {
		case strings.Contains(configurations, row):
		case !strings.Contains(containers, row):
			t.Errorf("README.md does not list %s", name)
		case strings.HasPrefix(name, "kubernetes"):
			dir = filepath.Dir(writeConfig(t, configMap(t, readExample(t, dir+"/weir.yaml"))))
		case name == "letsencrypt":
			users := writeConfig(t, "ada:$2y$05$c4WoMPo3SXsafkva.HHa6uXQZWr7oboPiC2bT/r7q1BB8I2s0BRqC\n")
			dir = filepath.Dir(writeConfig(t, strings.Replace(readExample(t, dir+"/config/weir.yaml"), "/etc/weir/dashboard.htpasswd", users, 1)))
		}
		if text := readExample(t, dir+"/weir.yaml"); strings.Contains(text, "cluster.key") {
			dir = filepath.Dir(writeConfig(t, text))
			if err := os.WriteFile(dir+"/cluster.key", []byte(strings.Repeat("A", 32)), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		cmd := exec.Command(weirtest.Binary(t), strings.Fields(command[1])...)
		cmd.Env = append(cmd.Environ(), "PGPASSWORD=from compose.yaml")
		cmd.Dir = dir
		want := "^$"
		if name == "dns" || name == "srv" { // they serve everyone, and rely on the default for recursion
			want = "^hint: clients from the Internet get no DNS recursion.*\n$"
		}
		if got := resultOf(t, cmd); got.code != 0 || !regexp.MustCompile(want).MatchString(got.stderr) {
			t.Errorf("%s: weir check exits with %d:\n%s", name, got.code, got.stderr)
		}
	}
}

func TestComposeTutorialShowsTheExample(t *testing.T) {
	page := readExample(t, "../../../docs/reference/docker.md")
	for _, file := range []string{"compose.yaml", "config/weir.yaml"} {
		if !strings.Contains(page, "\n"+readExample(t, examplesDir+"/letsencrypt/"+file)+"```\n") {
			t.Errorf("the tutorial differs from examples/letsencrypt/%s", file)
		}
	}
}

func readExample(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// configMap returns weir.yaml of the ConfigMap in a file of Kubernetes objects.
func configMap(t *testing.T, manifests string) string {
	t.Helper()
	dec := yaml.NewDecoder(strings.NewReader(manifests))
	for {
		var object struct {
			Kind string
			Data map[string]string
		}
		if err := dec.Decode(&object); err != nil {
			t.Fatalf("no ConfigMap: %v", err)
		}
		if object.Kind == "ConfigMap" {
			return object.Data["weir.yaml"]
		}
	}
}
