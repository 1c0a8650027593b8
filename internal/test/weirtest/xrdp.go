package weirtest

import (
	"fmt"
	"net"
	"path/filepath"
	"testing"
)

// XRDP starts a server of RDP at addr with a certificate. It shows a login, and has no sessions.
func XRDP(t testing.TB, addr string, cert *Certificate) *Process {
	t.Helper()
	dir := serverDir(t, "xrdp", nil)
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "xrdp.ini")
	writeFile(t, file, 0o600, fmt.Appendf(nil, `[Globals]
port=tcp://%s:%s
security_layer=tls
certificate=%s
key_file=%s
ssl_protocols=TLSv1.2, TLSv1.3
[Logging]
LogFile=%s/log
LogLevel=INFO
EnableSyslog=false
[Xorg]
name=none
lib=libxup.so
`, host, port, cert.CertFile, cert.KeyFile, dir))
	return startProcess(t, spec{name: "xrdp " + addr, path: Tool(t, "xrdp"), args: []string{"--nodaemon", "--config", file}, dir: dir, ready: accepting([]string{addr})})
}
