//go:build system

package e2e_test

import (
	"fmt"
	"net/smtp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestExampleMail greets Postfix and logs in at Dovecot, also once one of two servers has stopped.
func TestExampleMail(t *testing.T) {
	t.Parallel()
	postfix := [2]string{weirtest.FreeAddr(t), weirtest.FreeAddr(t)}
	first := weirtest.Postfix(t, postfix[0], "smtpd_upstream_proxy_protocol = haproxy")
	weirtest.Postfix(t, postfix[1], "smtpd_upstream_proxy_protocol = haproxy")
	port := weirtest.FreePort(t)
	mailboxes := [2]*weirtest.Process{weirtest.Dovecot(t, "127.0.0.2", port), weirtest.Dovecot(t, "127.0.0.3", port)}
	w := startExample(t, "mail", `":25"`, `"127.0.0.1:0"`, `":587"`, `"127.0.0.1:0"`, `":143"`, `"127.0.0.1:0"`,
		"10.0.0.1:25", postfix[0], "10.0.0.2:25", postfix[1], "10.0.0.1:587", postfix[0], "10.0.0.2:587", postfix[1],
		"10.0.0.1:143", fmt.Sprint("127.0.0.2:", port), "10.0.0.2:143", fmt.Sprint("127.0.0.3:", port))
	serve := func() {
		t.Helper()
		for _, entrypoint := range []string{"smtp", "submission"} {
			for range 2 {
				c, err := smtp.Dial(addressOf(t, w, entrypoint))
				if err != nil {
					t.Fatal(err)
				}
				if err := c.Hello("client.test"); err != nil {
					t.Error(err)
				}
				_ = c.Quit()
			}
		}
		if got := weirtest.Run(t, "curl", "-sS", "-u", "alice:secret", "imap://"+addressOf(t, w, "imap")+"/"); !strings.Contains(got, "INBOX") {
			t.Errorf("the mailboxes are %q", got)
		}
	}
	serve()
	first.Stop()
	mailboxes[0].Stop()
	serve()
	mailboxes[0].Start()
	awaitHealth(t, w, fmt.Sprint("127.0.0.2:", port), "up")
	mailboxes[1].Stop()
	serve()
}

// A mail server that does not expect the PROXY header greets, but then rejects the header as a command.
func TestExampleMailWithoutProxyProtocol(t *testing.T) {
	t.Parallel()
	postfix, port := weirtest.FreeAddr(t), weirtest.FreePort(t)
	weirtest.Postfix(t, postfix, "")
	weirtest.Dovecot(t, "127.0.0.2", port, "haproxy = no")
	config := readExample(t, filepath.Join(examplesDir, "mail", "weir.yaml"))
	for pattern, text := range map[string]string{
		`":\d+"`:                   `"127.0.0.1:0"`,
		`10\.0\.0\.1:(25|587).*\d`: postfix,
		`10\.0\.0\.1:143.*\d`:      fmt.Sprint("127.0.0.2:", port),
		`timeout: \d+s`:            "timeout: 2s",
	} {
		config = regexp.MustCompile(pattern).ReplaceAllString(config, text)
	}
	w := weirtest.Weir(t, config)
	var servers []admin.Backend
	weirtest.Eventually(t, soon, func() bool {
		w.JSON("/api/v1/backends", &servers)
		return len(servers) == 3 && !slices.ContainsFunc(servers, func(b admin.Backend) bool { return b.Health == "unknown" })
	}, "all servers are checked")
	for _, b := range servers {
		if b.Health != "down" {
			t.Errorf("the server of %s is %s", b.Service, b.Health)
		}
	}
}

// TestExampleLDAP searches in two directories, one after the other.
func TestExampleLDAP(t *testing.T) {
	t.Parallel()
	s := newLAN(t, 1)
	var addrs [2]string
	var servers [2]*weirtest.Process
	for i := range addrs {
		on := s.servers[0].T(t)
		addrs[i] = weirtest.FreeAddr(on)
		servers[i] = weirtest.OpenLDAP(on, addrs[i], fmt.Sprintf("dn: dc=example,dc=com\nobjectClass: dcObject\nobjectClass: organization\ndc: example\no: server %d\n", i))
	}
	inBothWays(t, func(t *testing.T, by forwarding) {
		w := s.startExample(t, "ldap", `address: ":389"`, s.listen(by, 0), "10.0.0.1:389", addrs[0], "10.0.0.2:389", addrs[1], "type: tcp,", "type: tcp, interval: 100ms,")
		search := []string{"-x", "-LLL", "-H", "ldap://" + addressOf(t, w, "ldap"), "-b", "dc=example,dc=com", "o"}
		awaitHealth(t, w, addrs[0], "up")
		awaitHealth(t, w, addrs[1], "up")
		for i, server := range servers {
			server.Stop()
			s.left(t, by, "ldap", addrs[i])
			if got := weirtest.Run(s.client.T(t), "ldapsearch", search...); !strings.Contains(got, fmt.Sprintf("o: server %d", 1-i)) {
				t.Errorf("without server %d: %s", i, got)
			}
			server.Start()
			awaitHealth(t, w, addrs[i], "up")
		}
	})
}

// TestExampleFTP loads files, each by a second connection that has to reach the same server.
func TestExampleFTP(t *testing.T) {
	t.Parallel()
	const transfers = 10
	s := newLAN(t, 2)
	port := weirtest.FreePorts(s.balancer.T(t), 1+transfers)
	servers := make(map[string]*weirtest.Process)
	for _, on := range s.servers {
		host := on.Addr.String()
		servers[host] = weirtest.VSFTPD(on.T(t), host, port, port+1, port+transfers, map[string]string{"whose": host}, "pasv_address="+s.balancer.Addr.String())
	}
	inBothWays(t, func(t *testing.T, by forwarding) {
		s.startExample(t, "ftp", `address: ":21"`, s.listen(by, port), `address: ":30000-30099"`, s.listen(by, fmt.Sprintf("%d-%d", port+1, port+transfers)),
			"10.0.0.1:21", fmt.Sprintf("%s:%d", s.servers[0].Addr, port), "10.0.0.2:21", fmt.Sprintf("%s:%d", s.servers[1].Addr, port), "interval: 5s", "interval: 100ms")
		load := func() string {
			t.Helper()
			return weirtest.Run(s.client.T(t), "curl", "-sS", "--max-time", "60", fmt.Sprintf("ftp://%s:%d/whose", s.balancer.Addr, port))
		}
		whose := load()
		if again := load(); servers[whose] == nil || again != whose {
			t.Fatalf("the same client gets %q, then %q", whose, again)
		}
		servers[whose].Stop()
		s.left(t, by, "control", fmt.Sprintf("%s:%d", whose, port))
		s.left(t, by, "transfers", fmt.Sprintf("%s:%d", whose, port))
		if other := load(); servers[other] == nil || other == whose {
			t.Errorf("without %s, the client gets %q", whose, other)
		}
		servers[whose].Start()
	})
}
