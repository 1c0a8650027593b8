//go:build system

package server

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// mailServer speaks until a client begins TLS, and then says its name. dialog has what it expects and answers in turn.
func mailServer(t *testing.T, name string, cert *weirtest.Certificate, dialog ...string) string {
	return weirtest.Serve(t, func(conn net.Conn) {
		r := bufio.NewReader(conn)
		for i, part := range dialog {
			if i%2 == 1 {
				_, _ = io.WriteString(conn, part)
				continue
			}
			if got, err := io.ReadAll(io.LimitReader(r, int64(len(part)))); err != nil || string(got) != part {
				fmt.Fprintf(conn, "got %q, want %q", got, part)
				return
			}
		}
		encrypted := tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{cert.TLS}})
		_, _ = io.WriteString(encrypted, name+" over TLS\n")
		encrypted.Close()
	}).Addr
}

// TestStartTLS has OpenSSL's client ask for TLS in each protocol. The name decides which server it reaches, whether weir ends TLS or not.
func TestStartTLS(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	cert := ca.Server("a.test")
	for protocol, dialog := range map[string][]string{
		"smtp": {"", "220 ready\r\n", "EHLO weir\r\n", "250-a\r\n250 STARTTLS\r\n", "STARTTLS\r\n", "220 go\r\n"},
		"imap": {"", "* OK ready\r\n", "w STARTTLS\r\n", "w OK go\r\n"},
		"pop3": {"", "+OK ready\r\n", "STLS\r\n", "+OK go\r\n"},
		"xmpp": {"<?xml version='1.0'?><stream:stream xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams' version='1.0' to='a.test'>",
			"<stream:stream id='1'><stream:features><starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'/></stream:features>",
			"<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>", "<proceed xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>"},
		"ldap": {"\x30\x1d\x02\x01\x01\x77\x18\x80\x161.3.6.1.4.1.1466.20037", "\x30\x0c\x02\x01\x01\x78\x07\x0a\x01\x00\x04\x00\x04\x00"},
	} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			plain := weirtest.Serve(t, func(conn net.Conn) {
				if dialog[0] == "" {
					_, _ = io.WriteString(conn, dialog[1])
				}
				_, _ = bufio.NewReader(conn).ReadString('\n')
				_, _ = io.WriteString(conn, "b in plain text\n")
			})
			r := start(t, fmt.Sprintf(`
entryPoints: { mail: { address: "127.0.0.1:0", protocol: %s } }
tls: { certificates: [ { certFile: %s, keyFile: %s } ] }
tcp:
  routers:
    a: { rule: "HostSNI(`+"`a.test`"+`)", service: a, tls: { passthrough: true } }
    b: { rule: "HostSNI(`+"`b.test`"+`)", service: b, tls: {} }
  services:
    a: { loadBalancer: { servers: [ { address: %q } ] } }
    b: { loadBalancer: { servers: [ { address: %q } ] } }
`, protocol, cert.CertFile, cert.KeyFile, mailServer(t, "a", cert, dialog...), plain.Addr))
			for name, want := range map[string]string{"a.test": "a over TLS", "b.test": "b in plain text"} {
				// Without an end, it waits until the server closes.
				cmd := exec.CommandContext(t.Context(), weirtest.Tool(t, "openssl"), "s_client", "-quiet", "-starttls", protocol, "-connect", r.addr("mail"), "-servername", name)
				in, err := cmd.StdinPipe()
				if err != nil {
					t.Fatal(err)
				}
				defer in.Close()
				go io.WriteString(in, "hello\n")
				out, _ := cmd.CombinedOutput()
				if !strings.Contains(string(out), want) {
					t.Errorf("%s: no %q in\n%s\n%s", name, want, out, r.log)
				}
			}
		})
	}
}

// TestStartTLSOfFTP loads a file from each of two servers, whose names also lead the transfers.
func TestStartTLSOfFTP(t *testing.T) {
	t.Parallel()
	const transfers = 10
	port := weirtest.FreePorts(t, 1+transfers)
	for i, name := range []string{"a.test", "b.test"} {
		cert := weirtest.CA(t).Server(name)
		weirtest.VSFTPD(t, fmt.Sprintf("127.0.0.%d", 2+i), port, port+1, port+transfers, map[string]string{"whose": name},
			"ssl_enable=YES", "allow_anon_ssl=YES", "force_anon_logins_ssl=YES", "force_anon_data_ssl=YES", "require_ssl_reuse=NO",
			"rsa_cert_file="+cert.CertFile, "rsa_private_key_file="+cert.KeyFile)
	}
	start(t, fmt.Sprintf(`
entryPoints:
  control:   { address: "127.0.0.1:%[1]d", protocol: ftp }
  transfers: { address: "127.0.0.1:%[2]d-%[3]d" }
tcp:
  routers:
    a: { rule: "HostSNI(`+"`a.test`"+`)", service: a, tls: { passthrough: true } }
    b: { rule: "HostSNI(`+"`b.test`"+`)", service: b, tls: { passthrough: true } }
  services:
    a: { loadBalancer: { keepPort: true, servers: [ { address: "127.0.0.2:%[1]d" } ] } }
    b: { loadBalancer: { keepPort: true, servers: [ { address: "127.0.0.3:%[1]d" } ] } }
`, port, port+1, port+transfers))
	for _, name := range []string{"a.test", "b.test"} {
		at := fmt.Sprintf("%s:%d", name, port)
		if got := weirtest.Run(t, "curl", "-sSk", "--max-time", "60", "--ssl-reqd", "--resolve", at+":127.0.0.1", "ftp://"+at+"/whose"); got != name {
			t.Errorf("%s answers as %s", name, got)
		}
	}
}

// TestStartTLSOfRDP connects to the one of two servers that has the name.
func TestStartTLSOfRDP(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	a, b := weirtest.FreeAddr(t), weirtest.FreeAddr(t)
	weirtest.XRDP(t, a, ca.Server("a.test"))
	weirtest.XRDP(t, b, ca.Server("b.test"))
	r := start(t, fmt.Sprintf(`
entryPoints: { desks: { address: "127.0.0.1:0", protocol: rdp } }
tcp:
  routers:
    a: { rule: "HostSNI(`+"`a.test`"+`)", service: a, tls: { passthrough: true } }
    b: { rule: "HostSNI(`+"`b.test`"+`)", service: b, tls: { passthrough: true } }
  services:
    a: { loadBalancer: { servers: [ { address: %q } ] } }
    b: { loadBalancer: { servers: [ { address: %q } ] } }
`, a, b))
	// connect asks for TLS, or for a login before, which these servers do not know.
	connect := func(name string, protocols byte) (told byte, err error) {
		conn, err := net.Dial("tcp", r.addr("desks"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_, _ = conn.Write([]byte{3, 0, 0, 19, 14, 0xe0, 0, 0, 0, 0, 0, 1, 0, 8, 0, protocols, 0, 0, 0})
		answer := make([]byte, 19)
		if _, err := io.ReadFull(conn, answer); err != nil {
			t.Fatal(err)
		}
		return answer[15], tls.Client(conn, &tls.Config{ServerName: name, RootCAs: ca.Pool()}).Handshake()
	}
	for _, name := range []string{"a.test", "b.test"} {
		if told, err := connect(name, 3); told != 1 || err != nil {
			t.Errorf("%s: the client is told %d: %v\n%s", name, told, err, r.log)
		}
	}
}
