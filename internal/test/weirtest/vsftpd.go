package weirtest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// VSFTPD starts an FTP server for everybody. files are served by name. Passive transfers use ports from first to last.
// settings are further lines of its configuration. It needs root.
func VSFTPD(t testing.TB, host string, port, first, last int, files map[string]string, settings ...string) *Process {
	t.Helper()
	dir := serverDir(t, "vsftpd", nil)
	for _, name := range []string{"files", "empty"} {
		makeDir(t, filepath.Join(dir, name), nil)
	}
	for name, text := range files {
		writeFile(t, filepath.Join(dir, "files", name), 0o644, []byte(text))
	}
	file := filepath.Join(dir, "vsftpd.conf")
	writeFile(t, file, 0o600, fmt.Appendf(nil, `background=NO
listen=YES
listen_address=%s
listen_port=%d
anonymous_enable=YES
no_anon_password=YES
local_enable=NO
anon_root=%[5]s/files
secure_chroot_dir=%[5]s/empty
pasv_min_port=%[3]d
pasv_max_port=%[4]d
pasv_address=%[7]s
%[6]s
`, host, port, first, last, dir, strings.Join(settings, "\n"), ownIP(t)))
	return startProcess(t, spec{
		name: "vsftpd", path: Tool(t, "vsftpd"), args: []string{file}, dir: dir, ready: accepting([]string{fmt.Sprintf("%s:%d", host, port)}),
	})
}
