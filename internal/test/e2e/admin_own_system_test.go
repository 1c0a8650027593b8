//go:build system

package e2e_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func dialFrom(t *testing.T, h *weirtest.Host, address string) net.Conn {
	t.Helper()
	conn, err := h.Dial(t.Context(), "tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// An admin address that is open to the network may still be behind a firewall that the entrypoints are not behind.
func TestOpenAdminRefusesForwardedConnections(t *testing.T) {
	t.Parallel()
	for name, front := range map[string]string{"relay": "", "kernel": ", forwarding: kernel"} {
		t.Run(name, func(t *testing.T) {
			n := weirtest.NewNetwork(t)
			host, client := n.Host(), n.Host()
			weirtest.Run(host.T(t), "sysctl", "-w", "net.ipv4.ip_forward=1")
			admin, entrypoint := host.Addr.String()+":9901", host.Addr.String()+":80"
			host.Weir(strings.Replace(relayTo(admin, front), "127.0.0.1:0", entrypoint, 1) + `admin: { address: ":9901", login: never }`)
			want := map[string]string{"relay": fromWeir, "kernel": "the kernel forwarded this connection"}[name]
			weirtest.Eventually(t, soon, func() bool { // weir relays until its rules are loaded
				response := adminRequest(t, dialFrom(t, client, entrypoint), "GET", "/api/v1/status")
				wantResponse(t, response, " 403 ")
				return strings.Contains(response, want)
			}, want)
			wantResponse(t, adminRequest(t, dialFrom(t, client, admin), "GET", "/metrics"), " 200 ")
			wantResponse(t, adminRequest(t, dialFrom(t, client, admin), "POST", "/api/v1/reload"), " 403 ", "as root or as that user")
			wantResponse(t, adminRequest(t, dialFrom(t, host, admin), "POST", "/api/v1/reload"), " 200 ")
		})
	}
}

// The weirs and clients share a network namespace, and have different users and PID namespaces, as containers do.
func TestAdminPermissionsOfLocalUsers(t *testing.T) {
	t.Parallel()
	host := weirtest.NewNetwork(t).Host()
	dir, err := os.MkdirTemp("", "weir-users-") // other users cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	program := filepath.Join(dir, "weir")
	weirtest.Run(t, "install", weirtest.Binary(t), program)
	weirtest.Run(t, "chmod", "755", dir)
	as := func(uid int, container bool, args ...string) []string {
		command := slices.Concat([]string{"setpriv", fmt.Sprint("--reuid=", uid), "--regid=65534", "--clear-groups", program}, args)
		if container {
			return append([]string{"unshare", "--pid", "--fork", "--kill-child", "--mount-proc"}, command...)
		}
		return command
	}
	run := func(command []string) (string, error) { return weirtest.TryRun(host.T(t), command[0], command[1:]...) }
	start := func(uid, port int, container bool) {
		file := filepath.Join(dir, fmt.Sprint(port, ".yaml"))
		config := strings.Replace(relayTo("127.0.0.1:9901", ""), "127.0.0.1:0", fmt.Sprint("127.0.0.1:", port-1000), 1)
		if err := os.WriteFile(file, fmt.Appendf(nil, `%sadmin: { address: "127.0.0.1:%d" }`, config, port), 0o644); err != nil {
			t.Fatal(err)
		}
		command := as(uid, container, "run", "-c", file)
		p := host.Start(command[0], command[1:], nil, func(*weirtest.Process) bool {
			_, err := run(as(0, false, "health", "--admin", fmt.Sprint("127.0.0.1:", port)))
			return err == nil
		})
		t.Cleanup(p.Kill) // unshare ignores SIGTERM
		wantResponse(t, adminRequest(t, dialFrom(t, host, fmt.Sprint("127.0.0.1:", port-1000)), "GET", "/api/v1/status"), " 403 ", fromWeir)
	}
	const own, other = 60001, 60002
	start(own, 9901, true)
	start(own, 9902, true)
	start(0, 9903, false)
	start(other, 9904, false)
	for _, uid := range []int{0, own, other} {
		if out, err := run(as(uid, false, "status")); err != nil {
			t.Errorf("status as user %d: %v\n%s", uid, err, out)
		}
		if out, err := run(as(uid, false, "log-level", "info")); (err != nil) != (uid == other) {
			t.Errorf("log-level as user %d: %v\n%s", uid, err, out)
		}
		if out, err := run(as(uid, false, "reload")); (err != nil) != (uid == other) {
			t.Errorf("reload as user %d: %v\n%s", uid, err, out)
		}
	}
	for _, args := range [][]string{{"config", "rollback"}, {"upgrade"}, {"cluster", "keys", "use", "8f14e45fceea"}} {
		if out, err := run(as(other, false, args...)); err == nil || !strings.Contains(out, "as root or as weir's user") {
			t.Errorf("%s as another user: %v\n%s", args, err, out)
		}
	}
}

func TestAdminPermissionsOfOtherHosts(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	host, client := network.Host(), network.Host()
	const config = `admin: { address: ":9901"%s }`
	w := host.Weir(fmt.Sprintf(config, ""))
	for _, tt := range []struct{ keys, others string }{
		{"", " 403 "}, {", othersReadOnly: false", " 200 "}, {", othersReadOnly: true", " 403 "}, {", login: never", " 200 "},
	} {
		w.Write(fmt.Sprintf(config, tt.keys))
		weirtest.Run(host.T(t), weirtest.Binary(t), "reload")
		address := host.Addr.String() + ":9901"
		for path, want := range map[string]string{"/readyz": " 200 ", "/metrics": " 200 ", "/api/v1/status": tt.others} {
			wantResponse(t, adminRequest(t, dialFrom(t, client, address), "GET", path), want, "")
		}
		out, err := weirtest.TryRun(client.T(t), weirtest.Binary(t), "log-level", "info", "--admin", address)
		if (err == nil) != (tt.others == " 200 ") {
			t.Errorf("log-level with the keys %q: %v\n%s", tt.keys, err, out)
		}
	}
}
