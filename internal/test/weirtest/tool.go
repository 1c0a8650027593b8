package weirtest

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// aptPackage returns the Debian package of a program.
func aptPackage(program string) string {
	packages := map[string]string{
		"postgres": "postgresql", "initdb": "postgresql", "pgbench": "postgresql", "psql": "postgresql-client",
		"mariadbd": "mariadb-server", "mariadb-install-db": "mariadb-server", "mariadb": "mariadb-client",
		"redis-server": "redis-server", "redis-cli": "redis-tools", "redis-benchmark": "redis-tools",
		"nginx": "nginx libnginx-mod-stream", "haproxy": "haproxy", "wrk": "wrk", "curl": "curl", "openssl": "openssl",
		"socat": "socat", "dockerd": "docker.io", "docker": "docker.io", "busybox": "busybox-static", "nc": "netcat-openbsd", "ip": "iproute2", "nsenter": "util-linux", "env": "coreutils", "strace": "strace", "go": "golang",
		"named": "bind9", "named-compilezone": "bind9-utils", "dig": "bind9-dnsutils", "nsupdate": "bind9-dnsutils", "knotd": "knot",
		"dnsmasq": "dnsmasq-base", "sipp": "sip-tester", "nft": "nftables", "logger": "bsdutils",
		"node": "nodejs", "varnishtest": "varnish", "slowhttptest": "slowhttptest",
		"etcd": "etcd-server", "etcdctl": "etcd-client",
		"dovecot": "dovecot-imapd", "ldapsearch": "ldap-utils",
		"in.tftpd": "tftpd-hpa", "nghttp": "nghttp2-client", "h2load": "nghttp2-client", "promtool": "prometheus",
	}
	if name, ok := packages[program]; ok {
		return name
	}
	return program
}

// alwaysInstalled reports whether tests without the build tag "system" may start a program: go, git, sh, or a binary that
// was built into bin/.
func alwaysInstalled(program string) bool {
	root, err := ModuleRoot()
	built := err == nil && strings.HasPrefix(program, filepath.Join(root, "bin")+"/")
	return built || slices.Contains([]string{"go", "git", "sh"}, program)
}

// Tool returns the path of a program in PATH, the sbin directories or Debian's versioned PostgreSQL directories. If it is
// missing, the test fails with the name of the package to install.
func Tool(t testing.TB, program string) string {
	t.Helper()
	if !systemTests && !alwaysInstalled(program) {
		t.Fatalf("this test starts %s, but `make test` needs only Go: move it to a file with the build tag \"system\"", program)
	}
	if path, err := exec.LookPath(program); err == nil {
		return path
	}
	candidates := []string{"/usr/sbin/" + program, "/sbin/" + program, "/usr/local/sbin/" + program}
	versioned, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + program)
	slices.Reverse(versioned)
	for _, path := range append(candidates, versioned...) {
		if info, err := os.Stat(path); err == nil && info.Mode()&0o111 != 0 {
			return path
		}
	}
	t.Fatalf("%s is not installed: apt-get install --no-install-recommends %s (or run scripts/test-deps.sh)", program, aptPackage(program))
	return ""
}

// runTimeout limits programs started by Run and TryRun.
const runTimeout = 2 * time.Minute

// Run runs a program, at most two minutes, and returns its standard output and error. The test fails if the program fails.
func Run(t testing.TB, program string, args ...string) string {
	t.Helper()
	out, err := TryRun(t, program, args...)
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, out)
	}
	return out
}

// TryRun is Run for programs that may fail. A recovered panic of weir in the output still fails the test.
func TryRun(t testing.TB, program string, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), runTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, Tool(t, program), args...)
	var out []byte
	var err error
	here(t, func() { out, err = cmd.CombinedOutput() })
	CheckPanics(t, string(out))
	return string(out), err
}
