package demo

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"

	"github.com/miekg/dns"

	"github.com/weirlb/weir/internal/httpclient"
)

// sampleClient sends one request to an address, and returns the name of the server that has responded.
type sampleClient func(ctx context.Context, addr string) (server string, err error)

// sampleDatabase is a group of servers that speak enough of Redis's protocol for a role check. They store nothing.
type sampleDatabase struct {
	primary atomic.Value // its address, as a string
}

// serve starts a server. The first server is the primary. identify returns the response to a client's write.
func (d *sampleDatabase) serve(b *backends, identify func(net.Conn) string) (addr string, err error) {
	addr, err = b.serve(func(conn net.Conn) {
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			primary, _ := d.primary.Load().(string)
			host, port, _ := net.SplitHostPort(primary)
			isPrimary := primary == conn.LocalAddr().String()
			switch command := lines.Text(); {
			case command == "ROLE" && isPrimary:
				fmt.Fprint(conn, "*3\r\n+master\r\n:1\r\n*0\r\n")
			case command == "ROLE":
				fmt.Fprintf(conn, "*5\r\n+slave\r\n+%s\r\n:%s\r\n+connected\r\n:1\r\n", host, port)
			case command == "INFO":
				fmt.Fprint(conn, "+sample\r\n")
			case command == "WRITE" && isPrimary:
				fmt.Fprintf(conn, "+%s\r\n", identify(conn))
			case command == "WRITE":
				fmt.Fprint(conn, "-READONLY\r\n")
			}
		}
	})
	d.primary.CompareAndSwap(nil, addr)
	return addr, err
}

// writeToDatabase is a sampleClient.
func writeToDatabase(ctx context.Context, addr string) (string, error) {
	line, err := exchangeLine(ctx, addr, "WRITE\r\n")
	server, ok := strings.CutPrefix(strings.TrimSpace(line), "+")
	if err == nil && !ok {
		err = fmt.Errorf("the server responds %q", line)
	}
	return server, err
}

// serveDNS starts a name server. It has the SRV records of some loopback addresses, and its own name as a TXT record.
func serveDNS(b *backends, name string, services map[string][]string) (addr string, err error) {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	if !b.track(conn) {
		return "", net.ErrClosed
	}
	respond := func(w dns.ResponseWriter, query *dns.Msg) {
		q, m := query.Question[0], new(dns.Msg).SetReply(query)
		m.Authoritative = true
		header := dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: dns.ClassINET, Ttl: 30}
		switch q.Qtype {
		case dns.TypeA:
			m.Answer = []dns.RR{&dns.A{Hdr: header, A: net.IPv4(127, 0, 0, 1)}}
		case dns.TypeTXT:
			m.Answer = []dns.RR{&dns.TXT{Hdr: header, Txt: []string{name}}}
		case dns.TypeSRV:
			service, _, _ := strings.Cut(strings.ToLower(strings.TrimPrefix(q.Name, "_")), ".")
			for i, server := range services[service] {
				target, port := fmt.Sprintf("%s-%d.weir.test.", service, i+1), netip.MustParseAddrPort(server).Port()
				m.Answer = append(m.Answer, &dns.SRV{Hdr: header, Weight: 1, Port: port, Target: target})
			}
		}
		_ = w.WriteMsg(m) // the client may be gone
	}
	b.wg.Go(func() { _ = dns.ActivateAndServe(nil, conn, dns.HandlerFunc(respond)) }) // until conn is closed
	return conn.LocalAddr().String(), nil
}

// queryDNS is a sampleClient.
func queryDNS(ctx context.Context, addr string) (string, error) {
	client := dns.Client{Timeout: requestTimeout}
	m, _, err := client.ExchangeContext(ctx, new(dns.Msg).SetQuestion("weir.test.", dns.TypeTXT), addr)
	if err != nil {
		return "", err
	}
	for _, record := range m.Answer {
		if txt, ok := record.(*dns.TXT); ok {
			return strings.Join(txt.Txt, ""), nil
		}
	}
	return "", fmt.Errorf("no TXT record: %s", dns.RcodeToString[m.Rcode])
}

// pageClient returns a client that uses a new connection for each request. secure is nil for the scheme http.
func pageClient(scheme string, secure *tls.Config) sampleClient {
	client := httpclient.New(&http.Transport{DisableKeepAlives: true, TLSClientConfig: secure})
	return func(ctx context.Context, addr string) (string, error) {
		page, err := getPage(ctx, client, scheme+"://"+addr)
		server, _, _ := strings.Cut(page, " ")
		return server, err
	}
}
