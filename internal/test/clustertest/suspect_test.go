//go:build system && !race

package clustertest

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestSessionMovesToNodeWithFailedChecks deletes a session's flow, as if the session came from another node, while the
// primary's health checks time out. Another node could have replaced the primary, so the session must wait.
func TestSessionMovesToNodeWithFailedChecks(t *testing.T) {
	t.Parallel()
	network, dir := weirtest.NewNetwork(t), t.TempDir()
	b := &balancer{t: t, name: "lb-1", host: network.Host()}
	c := &addressCluster{t: t, client: network.Host(), nodes: []*balancer{b}}
	server := network.Host().T(t)
	db := weirtest.Postgres(server, weirtest.PostgresOptions{})
	weirtest.Run(server, "ip", "route", "add", c.client.Addr.String(), "via", b.host.Addr.String())
	weirtest.Run(b.host.T(t), "sysctl", "-w", "net.ipv4.ip_forward=1", "net.ipv4.conf.all.send_redirects=0",
		"net.ipv4.conf.eth0.send_redirects=0")
	b.WeirProcess = b.host.PrepareWeir(0, fmt.Sprintf(`
admin: { address: "127.0.0.1:9901" }
listen:
  db:
    address: %s:5432
    forwarding: kernel
    keepClientAddress: true
    servers: [ %q ]
    healthCheck: { type: postgres, role: primary, user: postgres, interval: 200ms, timeout: 1s }
cluster: { name: tier, node: lb-1, bind: %q, keyFile: %q, stateFile: %q, addresses: [ { address: %q } ] }
`, alone, db.Addr, b.gossipAddr(), keyFile(t, dir, rightKey), dir+"/state", alone))
	startAll(b)
	c.owner(alone, b)
	hasTarget := func() bool {
		return strings.Contains(weirtest.Run(b.host.T(t), "nft", "list", "ruleset"), "servers_ip4_db")
	}
	weirtest.Eventually(t, soon, hasTarget, "the kernel forwards to the primary")
	s := holdLock(t, c.client, 5432)

	weirtest.Run(server, "iptables", "-A", "INPUT", "-s", b.host.Addr.String(), "-j", "DROP")
	weirtest.Eventually(t, soon, func() bool { return !hasTarget() }, "the primary is down")
	weirtest.Run(b.host.T(t), "conntrack", "-F")
	result := make(chan error, 1)
	go func() { result <- ping(s) }()
	weirtest.Eventually(t, soon, func() bool {
		return len(result) > 0 || regexp.MustCompile(`backoff:[3-9]`).MatchString(weirtest.Run(c.client.T(t), "ss", "-ti"))
	}, "the client retransmits")
	if len(result) > 0 {
		t.Fatalf("the query has not waited for a health check: %v", <-result)
	}
	weirtest.Run(server, "iptables", "-F")
	if err := <-result; err != nil {
		t.Errorf("the session has ended: %v", err)
	}
}
