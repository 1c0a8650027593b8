//go:build system

package migrate_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const realServer = "real_server %s 8080 {\nHTTP_GET {\nurl { path /up }\nconnect_timeout 30\nretry 0\n}\n}\n"

// virtualServer runs a translated virtual server with NAT. %s in an entry is the address of its server.
func (l *lab) virtualServer(wantLost string, entries ...string) (client func() string, servers []*server) {
	return l.virtualServerOn(l.network.Host(), wantLost, entries...)
}

func (l *lab) virtualServerOn(director *weirtest.Host, wantLost string, entries ...string) (client func() string, servers []*server) {
	weirtest.Run(director.T(l), "sysctl", "-w", "net.ipv4.ip_forward=1", "net.ipv4.conf.all.send_redirects=0",
		"net.ipv4.conf.eth0.send_redirects=0")
	text := fmt.Sprintf("virtual_server %s 80 {\nlb_algo rr\nlb_kind NAT\ndelay_loop 1\n", director.Addr)
	for i, entry := range entries {
		host := l.network.Host()
		weirtest.Run(host.T(l), "ip", "route", "add", l.host.Addr.String(), "via", director.Addr.String())
		servers = append(servers, l.serve(host, fmt.Sprint("s", i+1), ":8080"))
		text += fmt.Sprintf(entry, host.Addr)
	}
	output, losses, err := translate(readKeepalived, text+"}\n")
	lost := ""
	for _, loss := range losses {
		lost += loss.Keyword
	}
	if err != nil || lost != wantLost {
		l.Fatalf("got %v and the losses %v, want %q", err, losses, wantLost)
	}
	director.Weir(strings.Replace(output, "\nadmin:\n", "\nadmin:\n  address: 127.0.0.1:9901\n", 1))
	return l.get("http://" + director.Addr.String()), servers
}

func TestPersistentVirtualServer(t *testing.T) {
	t.Parallel()
	l := newLab(t, true)
	client, servers := l.virtualServer("", "persistence_timeout 600\n"+realServer, realServer)
	for i, other := range []string{"s2", "s1"} {
		servers[i].failing.Store("/up")
		l.expect(other, client)
		servers[i].failing.Store("")
		risen := servers[i].requests.Load() + 2
		weirtest.Eventually(t, time.Minute, func() bool { return servers[i].requests.Load() >= risen }, "checks pass")
		if got := results(client); got != other {
			t.Errorf("after its server has returned, the client got %s, want %s", got, other)
		}
	}
}

// TestVirtualServer sends clients through a virtual server while its servers fail.
func TestVirtualServer(t *testing.T) {
	t.Parallel()
	l := newLab(t, true)
	client, servers := l.virtualServer("sorry_server", realServer, realServer, "sorry_server %s 8080\n")
	l.expect("s1,s2", client)
	servers[0].failing.Store("/up")
	l.expect("s2", client)
	servers[1].failing.Store("/up")
	l.expect("s3", client)
	servers[0].failing.Store("")
	l.expect("s1", client)
}

// As with IPVS, the input chain of the director's firewall decides which clients are served.
func TestVirtualServerObeysTheFirewall(t *testing.T) {
	t.Parallel()
	l := newLab(t, true)
	director := l.network.Host()
	nft := func(commands string) { weirtest.Run(director.T(l), "nft", commands) }
	nft("add table inet host; add chain inet host in { type filter hook input priority 0; }; " +
		"add rule inet host in tcp dport 80 ip saddr != 192.0.2.1 reject with tcp reset")
	client, _ := l.virtualServerOn(director, "", realServer)
	if got := results(client); strings.Contains(got, "s1") {
		t.Errorf("a client that the firewall rejects got %s", got)
	}
	nft("flush chain inet host in")
	l.expect("s1", client)
}
