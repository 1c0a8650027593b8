//go:build system

package migrate_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestVirtualServer sends clients through a translated virtual server with NAT, while its servers fail.
func TestVirtualServer(t *testing.T) {
	t.Parallel()
	l := newLab(t, true)
	director := l.network.Host()
	weirtest.Run(director.T(t), "sysctl", "-w", "net.ipv4.ip_forward=1", "net.ipv4.conf.all.send_redirects=0",
		"net.ipv4.conf.eth0.send_redirects=0")
	text := fmt.Sprintf("virtual_server %s 80 {\nlb_algo rr\nlb_kind NAT\ndelay_loop 1\n", director.Addr)
	const realServer = "real_server %s 8080 {\nHTTP_GET {\nurl { path /up }\nconnect_timeout 30\nretry 0\n}\n}\n"
	var servers []*server
	for i, entry := range []string{realServer, realServer, "sorry_server %s 8080\n"} {
		host := l.network.Host()
		weirtest.Run(host.T(t), "ip", "route", "add", l.host.Addr.String(), "via", director.Addr.String())
		servers = append(servers, l.serve(host, fmt.Sprint("s", i+1), ":8080"))
		text += fmt.Sprintf(entry, host.Addr)
	}
	output, losses, err := translate(readKeepalived, text+"}\n")
	if err != nil || len(losses) != 1 || losses[0].Keyword != "sorry_server" {
		t.Fatalf("got %v and the losses %v, want only the check of the sorry server", err, losses)
	}
	director.Weir(strings.Replace(output, "\nadmin:\n", "\nadmin:\n  address: 127.0.0.1:9901\n", 1))
	client := l.get("http://" + director.Addr.String())
	l.expect("s1,s2", client)
	servers[0].failing.Store("/up")
	l.expect("s2", client)
	servers[1].failing.Store("/up")
	l.expect("s3", client)
	servers[0].failing.Store("")
	l.expect("s1", client)
}
