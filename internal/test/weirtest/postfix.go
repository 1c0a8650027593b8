package weirtest

import (
	"fmt"
	"path/filepath"
	"testing"
)

// Postfix starts a Postfix that accepts SMTP at the given address and delivers nothing. settings are lines for main.cf. It
// needs root.
func Postfix(t testing.TB, listen, settings string) *Process {
	t.Helper()
	Tool(t, "postfix")
	dir := serverDir(t, "postfix", nil)
	for _, name := range []string{"data", "queue", "queue/pid", "queue/private", "queue/public"} {
		makeDir(t, filepath.Join(dir, name), unprivileged(t, "postfix"))
	}
	writeFile(t, filepath.Join(dir, "main.cf"), 0o644, fmt.Appendf(nil, `compatibility_level = 3.6
queue_directory = %[1]s/queue
data_directory = %[1]s/data
maillog_file = %[1]s/log
maillog_file_prefixes = %[1]s
myhostname = mail.test
mydestination =
local_recipient_maps =
alias_maps =
mynetworks = 127.0.0.0/8
%[2]s
`, dir, settings))
	writeFile(t, filepath.Join(dir, "master.cf"), 0o644, fmt.Appendf(nil, `%s inet n - n - - smtpd
rewrite unix - - n - - trivial-rewrite
anvil unix - - n - 1 anvil
postlog unix-dgram n - n - 1 postlogd
`, listen))
	return startProcess(t, spec{
		name: "postfix", path: "/usr/lib/postfix/sbin/master", args: []string{"-d"}, dir: dir, env: []string{"MAIL_CONFIG=" + dir},
		ready: accepting([]string{listen}),
	})
}
