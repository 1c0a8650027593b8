package weirtest

import (
	"path/filepath"
	"strings"
	"testing"
)

// HAProxy starts an HAProxy with the given configuration. It is ready when all listen addresses accept connections.
func HAProxy(t testing.TB, config string, listen ...string) *Process {
	t.Helper()
	dir := serverDir(t, "haproxy", nil)
	file := filepath.Join(dir, "haproxy.cfg")
	writeFile(t, file, 0o644, []byte(strings.TrimLeft(config, "\n")+"\n"))
	return startProcess(t, spec{
		name: "haproxy", path: Tool(t, "haproxy"), args: []string{"-db", "-f", file}, dir: dir,
		ready: accepting(listen),
	})
}
