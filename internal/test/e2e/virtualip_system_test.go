//go:build system

package e2e_test

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestVirtualIPLikeKeepalived uses prefix lengths, a penalty and notifications in a pair.
func TestVirtualIPLikeKeepalived(t *testing.T) {
	t.Parallel()
	network, dir := weirtest.NewNetwork(t), t.TempDir()
	client, hosts := network.Host(), []*weirtest.Host{network.Host(), network.Host()}
	shell := func(h *weirtest.Host, script string) string {
		out, err := h.Command("sh", "-ec", "cd "+dir+"; "+script).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
		return string(out)
	}
	shell(client, "ip address add 198.51.100.1/24 dev eth0; ip address add 2001:db8:5::1/64 dev eth0 nodad")
	shell(client, "umask 77; openssl rand -base64 32 >key; touch lb1.weak")
	var nodes []*weirtest.UpgradableWeir
	for i, h := range hosts {
		name := fmt.Sprint("lb", i)
		nodes = append(nodes, h.WeirToUpgrade(fmt.Sprintf(`
listen: { in: { address: ":5000", servers: [%[1]q] } }
cluster:
  node: %[2]s
  bind: "%[3]s:7946"
  join: [%[4]s]
  keyFile: %[5]s/key
  stateFile: %[5]s/%[2]s.state
  addresses:
    - address: 198.51.100.10/24
      with: ["2001:db8:5::10/64"]
      interface: eth0
      track:
        - { command: [test, "!", -e, %[5]s/%[2]s.weak], interval: 200ms, timeout: 1m, penalty: 20 }
        - { command: [test, "!", -e, %[5]s/%[2]s.broken], interval: 200ms, timeout: 1m }
      notify:
        - { command: [sh, -c, "printenv WEIR_STATE >>%[5]s/%[2]s; false"] }
`, client.Serve(7000+i, weirtest.Who(name)).Addr, name, h.Addr, hosts[0].Addr, dir)))
	}
	awaitState := func(node, want string) {
		t.Helper()
		weirtest.Await(t, soon, func() string {
			text, _ := os.ReadFile(dir + "/" + node)
			states := strings.Fields(string(text))
			if !strings.HasSuffix(string(text), want+"\n") || len(slices.Compact(states)) != len(states) {
				return fmt.Sprintf("%s: got the states %q, want %s last, and none twice in a row", node, text, want)
			}
			return ""
		})
	}
	awaitOwner := func(node string) {
		t.Helper()
		awaitState(node, "owner")
		for _, ip := range []string{"198.51.100.10", "2001:db8:5::10"} {
			weirtest.Eventually(t, soon, func() bool {
				out, _ := client.Command("socat", "-", "TCP:"+net.JoinHostPort(ip, "5000")+",connect-timeout=2").Output()
				return string(out) == node+"\n"
			}, node+" serves "+ip)
		}
	}
	awaitOwner("lb0")
	shell(client, "mv lb1.weak lb0.weak")
	awaitState("lb0", "standby")
	awaitOwner("lb1")
	weirtest.Eventually(t, soon, func() bool { return shell(hosts[0], "ip route show 198.51.100.0/24") == "" }, "no route")

	nodes[1].Signal(syscall.SIGUSR2)
	nodes[1].AwaitServing(nodes[1].PID())
	awaitOwner("lb1")

	shell(client, "touch lb1.broken")
	awaitState("lb1", "fault")
	awaitOwner("lb0") // despite its penalty
	nodes[0].Stop()
	awaitState("lb0", "stopped")
}
