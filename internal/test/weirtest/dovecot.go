package weirtest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// Dovecot starts a Dovecot that serves IMAP without TLS at the given address, behind a PROXY header, to all users with the password
// "secret". It needs root.
// settings are further lines for its listener.
func Dovecot(t testing.TB, host string, port int, settings ...string) *Process {
	t.Helper()
	dir := serverDir(t, "dovecot", nil)
	who := unprivileged(t, "mail")
	mail := filepath.Join(dir, "mail")
	makeDir(t, mail, who)
	file := filepath.Join(dir, "dovecot.conf")
	writeFile(t, file, 0o644, fmt.Appendf(nil, `base_dir = %[1]s/run
state_dir = %[1]s/state
log_path = /dev/stderr
protocols = imap
listen = %[2]s
ssl = no
disable_plaintext_auth = no
haproxy_trusted_networks = 127.0.0.0/8
mail_location = maildir:%[4]s/%%u
first_valid_uid = %[5]d
passdb {
  driver = static
  args = password=secret
}
userdb {
  driver = static
  args = uid=%[5]d gid=%[6]d home=%[4]s/%%u
}
service imap-login {
  inet_listener imap {
    port = %[3]d
    haproxy = yes
    %[7]s
  }
}
`, dir, host, port, mail, who.Uid, who.Gid, strings.Join(settings, "\n")))
	return startProcess(t, spec{
		name: "dovecot", path: Tool(t, "dovecot"), args: []string{"-F", "-c", file}, dir: dir,
		ready: accepting([]string{fmt.Sprintf("%s:%d", host, port)}),
	})
}
