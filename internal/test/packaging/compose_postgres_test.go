//go:build system

package packaging_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// postgresImage replaces the official image by one that runs this host's PostgreSQL, whose programs are in $2.
const postgresImage = `cd "$1"
mkdir -p root/etc root/usr root/tmp root/var/run/postgresql
chmod 1777 root/tmp root/var/run/postgresql
for dir in bin lib lib64; do ln -s usr/$dir root/$dir; done
echo postgres:x:999:999::/tmp:/bin/sh > root/etc/passwd
tar -C root -c . | docker import --change "ENV PATH=$2:/usr/bin" - postgres:17
echo 'services: { db1: { volumes: ["/usr:/usr:ro"] }, db2: { volumes: ["/usr:/usr:ro"] } }' > compose.override.yaml`

// TestExampleComposePostgreSQL runs the commands at the top of the example.
func TestExampleComposePostgreSQL(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../../examples/compose-postgresql")); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(dir + "/compose.yaml")
	commands := regexp.MustCompile(`(?m)^#   (.*)$`).FindAllStringSubmatch(string(text), -1)
	if len(commands) == 0 {
		t.Fatalf("the example has no commands: %v", err)
	}
	h := containertest.Docker(t)
	h.Run("docker", "load", "--input", file(t, firstRelease(t), "weir-1*.tar"))
	h.Run("sh", "-ec", postgresImage, "sh", dir, filepath.Dir(weirtest.Tool(t, "initdb")))
	for _, m := range commands {
		script := `cd "$0"; ` + strings.Replace(m[1], "docker compose", "docker-compose", 1)
		if !strings.Contains(script, "CREATE TABLE") {
			h.Run("sh", "-ec", script, dir)
			continue
		}
		weirtest.Await(t, soon, func() string { // the virtual IP may be moving
			if out, err := h.TryRun("sh", "-ec", script, dir); err != nil {
				return m[1] + ": " + out + err.Error()
			}
			return ""
		})
	}
}
