package server

import (
	"crypto/tls"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestTicketKeysOfOtherNodes(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	key := func(id byte, age time.Duration) ticketKey {
		return ticketKey{Secret: append(make([]byte, 31), id), Created: now.Add(-age)}
	}
	keys := []ticketKey{key(1, 0), key(2, time.Hour), key(3, 2*time.Hour), key(4, 3*time.Hour), key(5, 4*time.Hour)}
	told := decodeTicketKeys(encodeTicketKeys(keys))
	if diff := cmp.Diff(keys[:toldTickets], told); diff != "" {
		t.Errorf("told (-want +got):\n%s", diff)
	}
	for _, b := range [][]byte{nil, {ticketFormat}, {ticketFormat + 1, 1}, append([]byte{ticketFormat}, make([]byte, 39)...)} {
		if got := decodeTicketKeys(b); len(got) > 0 {
			t.Errorf("%x: %v", b, got)
		}
	}
	known := mergeTicketKeys([]ticketKey{key(2, time.Hour), key(9, ticketKeyLifetime)}, told, now)
	if diff := cmp.Diff(keys[:toldTickets], known); diff != "" {
		t.Errorf("known (-want +got):\n%s", diff)
	}
	if ahead := mergeTicketKeys(nil, []ticketKey{key(1, -1000*time.Hour)}, now); len(ahead) != 1 || len(mergeTicketKeys(ahead, nil, now.Add(ticketKeyLifetime))) != 0 {
		t.Error("a key of a node whose clock is ahead lives longer")
	}
	for i := range 200 {
		known = mergeTicketKeys(known, []ticketKey{key(byte(10+i), time.Duration(i)*time.Second)}, now)
	}
	if len(known) != knownTickets {
		t.Errorf("%d keys", len(known))
	}
}

// A client resumes its session at another node.
func TestSessionsResumeAtAnotherNode(t *testing.T) {
	t.Parallel()
	own := weirtest.CA(t).Server("a.example")
	var addrs []string
	for range 2 {
		addrs = append(addrs, weirtest.FreeAddr(t))
	}
	c := &testCluster{t: t, dir: t.TempDir(), binds: []string{weirtest.FreeAddr(t), weirtest.FreeAddr(t)}}
	for i := range 2 {
		c.nodes = append(c.nodes, launch(t, c.text(i, fmt.Sprintf(`
entryPoints: { secure: { address: %q } }
tls: { certificates: [ { certFile: %q, keyFile: %q } ] }
http:
  routers: { a: { rule: "Host(%sa.example%s)", service: a, tls: {} } }
  services: { a: { loadBalancer: { servers: [ { url: "http://127.0.0.1:9" } ] } } }
`, addrs[i], own.CertFile, own.KeyFile, "`", "`"))))
	}
	c.settle()
	config := &tls.Config{ServerName: "a.example", InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	resumes := func(addr string) bool {
		conn, err := tls.Dial("tcp", addr, config)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return conn.ConnectionState().DidResume
	}
	c.nodes[1].eventually(func() bool {
		config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		return !resumes(addrs[0]) && resumes(addrs[1])
	}, "a session does not resume at the other node")
}
