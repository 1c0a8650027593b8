package weirtest

import (
	"path/filepath"
	"testing"
)

// NodeServer is a running Node.js server.
type NodeServer struct {
	*Process
	Addr string // 127.0.0.1:port
}

// Node runs a CommonJS program with Node.js. It has to listen on the host:port in its first argument, and is ready when it
// accepts connections there.
func Node(t testing.TB, program string) *NodeServer {
	t.Helper()
	dir := serverDir(t, "node", nil)
	file := filepath.Join(dir, "server.cjs")
	writeFile(t, file, 0o644, []byte(program))
	n := &NodeServer{Addr: FreeAddr(t)}
	n.Process = startProcess(t, spec{
		name: "node " + n.Addr, path: Tool(t, "node"), args: []string{file, n.Addr}, dir: dir,
		ready: accepting([]string{n.Addr}),
	})
	return n
}
