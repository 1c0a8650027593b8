//go:build system && !race

package clustertest

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// The second node has a server that the first node lacks, as during a rolling change. That server resets connections.
func TestSessionsMoveToNodeWithAddedServer(t *testing.T) {
	t.Parallel()
	network, dir := weirtest.NewNetwork(t), t.TempDir()
	c := &addressCluster{t: t, client: network.Host()}
	servers := []*weirtest.Host{network.Host(), network.Host()}
	var addrs []string
	for i, server := range servers {
		weirtest.Run(server.T(t), "sysctl", "-w", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2")
		weirtest.Run(server.T(t), "ip", "address", "add", alone+"/32", "dev", "lo")
		addrs = append(addrs, server.Addr.String())
		b := &balancer{t: t, name: fmt.Sprint("lb-", i+1), host: network.Host()}
		c.nodes = append(c.nodes, b)
		weirtest.Run(b.host.T(t), "sysctl", "-w", "net.ipv4.ip_forward=1")
		b.WeirProcess = b.host.PrepareWeir(0, fmt.Sprintf(`
admin: { address: "127.0.0.1:9901" }
listen: { app: { address: "%[1]s:7000", forwarding: kernel, directServerReturn: true, servers: [ %[2]s ] } }
cluster: { name: tier, node: %s, bind: %q, join: [ %q ], keyFile: %q, stateFile: %q, addresses: [ { address: %[1]q } ] }
`, alone, strings.Join(addrs, ", "), b.name, b.gossipAddr(), c.nodes[0].gossipAddr(), keyFile(t, dir, rightKey), dir+"/"+b.name))
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	awaitRules := func(b *balancer, text string) {
		t.Helper()
		weirtest.Eventually(t, soon, func() bool {
			return strings.Contains(output(t, b, "nft", "list", "ruleset"), text)
		}, "the rules contain "+text)
	}
	var l net.Listener
	var err error
	servers[0].Do(func() { l, err = net.Listen("tcp", alone+":7000") })
	must(err)
	defer l.Close()
	owner, next := c.nodes[0], c.nodes[1]
	startAll(owner)
	c.owner(alone, owner)
	awaitRules(owner, "chain server_")
	var sessions [32]struct{ client, server net.Conn }
	for i := range sessions {
		s := &sessions[i]
		c.client.Do(func() { s.client, err = net.DialTimeout("tcp", alone+":7000", soon) })
		must(err)
		defer s.client.Close()
		s.server, err = l.Accept()
		must(err)
		defer s.server.Close()
	}

	startAll(next)
	awaitRules(next, "marks_direct_")
	weirtest.Eventually(t, soon, func() bool {
		status, _ := owner.Post("/api/v1/move", fmt.Sprintf(`{"address": %q, "node": %q}`, alone, next.name))
		return status == http.StatusOK
	}, "the address has moved")
	c.owner(alone, next)
	for _, s := range sessions {
		_, err := io.WriteString(s.client, "x")
		must(err)
		must(s.server.SetDeadline(time.Now().Add(soon)))
		_, err = s.server.Read(make([]byte, 1))
		must(err)
	}
}
