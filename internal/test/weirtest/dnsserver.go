package weirtest

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// DNSZone is the zone of a name server. SOA and NS records are added. The default TTL is one second, also for names that do
// not exist.
type DNSZone struct {
	Origin  string // such as "example.test", with or without trailing dot
	Records string // further records in zone file format, such as "a 5 A 127.0.0.1"
}

// origin returns the zone's name with a trailing dot.
func (z DNSZone) origin() string { return strings.TrimSuffix(z.Origin, ".") + "." }

// text returns the zone in zone file format.
func (z DNSZone) text() string {
	const head = "$ORIGIN %s\n$TTL 1\n@ SOA localhost. root.localhost. 1 3600 600 86400 1\n@ NS localhost.\n"
	return fmt.Sprintf(head, z.origin()) + z.Records + "\n"
}

// write writes the zone to a file in dir that the user c can read, and returns its path.
func (z DNSZone) write(t testing.TB, dir string, c *syscall.Credential) string {
	t.Helper()
	file := filepath.Join(dir, "zone")
	writeFile(t, file, 0o644, []byte(z.text()))
	give(t, file, c)
	return file
}

// dnsRecord is a record of a zone. All names have a trailing dot.
type dnsRecord struct {
	name, ttl, kind, data string
}

// records parses the zone as name servers do, with relative and omitted names, default TTLs, and records over several
// lines.
func (z DNSZone) records(t testing.TB, dir string) []dnsRecord {
	t.Helper()
	var out []dnsRecord
	plain := Run(t, "named-compilezone", "-q", "-i", "none", "-k", "ignore", "-o", "-", z.origin(), z.write(t, dir, nil))
	for line := range strings.Lines(plain) {
		var r dnsRecord
		for _, field := range []*string{&r.name, &r.ttl, new(string), &r.kind, &r.data} { // the third is the class
			*field, line = cutField(line)
		}
		// The rest of the line is data too. Spaces in it matter if it is quoted.
		r.data = strings.TrimSpace(r.data + line)
		if r.data == "" {
			t.Fatalf("zone %s: a record without data in\n%s", z.origin(), plain)
		}
		out = append(out, r)
	}
	return out
}

// cutField returns the first word of a line and the rest, with its spaces.
func cutField(line string) (word, rest string) {
	line = strings.TrimLeft(line, " \t")
	end := strings.IndexAny(line, " \t\n")
	if end < 0 {
		end = len(line)
	}
	return line[:end], line[end:]
}

// DNSServer is an authoritative name server for one zone, on UDP and TCP.
type DNSServer struct {
	*Process
	Addr string // 127.0.0.1:port
}

// startDNS starts a name server. It adds to s what all name servers have in common.
func startDNS(t testing.TB, addr string, z DNSZone, s spec) *DNSServer {
	t.Helper()
	s.name += " " + addr
	s.ready = dnsAnswers(t, addr, z.origin())
	return &DNSServer{Process: startProcess(t, s), Addr: addr}
}

// dnsAnswers returns a check that the server answers for the zone over UDP and TCP. Some servers return SERVFAIL or REFUSED
// until they have read it. dnsmasq has no SOA and answers that there is none.
func dnsAnswers(t testing.TB, addr, origin string) func(context.Context) error {
	dig := Tool(t, "dig")
	return func(ctx context.Context) error {
		for _, transport := range []string{"+notcp", "+tcp"} {
			out, err := exec.CommandContext(ctx, dig, digArgs(addr, transport, "SOA", origin)...).CombinedOutput()
			if err != nil {
				return fmt.Errorf("dig %s: %w: %s", transport, err, out)
			}
			if text := string(out); !strings.Contains(text, "status: NOERROR") && !strings.Contains(text, "status: NXDOMAIN") {
				return fmt.Errorf("dig %s: %s", transport, text)
			}
		}
		return nil
	}
}

func digArgs(addr string, question ...string) []string {
	host, port, _ := net.SplitHostPort(addr)
	return append([]string{"-r", "@" + host, "-p", port, "+time=2", "+tries=1"}, question...)
}

// Dig queries the server with dig(1) and returns the data of the records, one per line. question is in dig's format,
// including flags such as +tcp. The test fails if the server does not answer.
func (s *DNSServer) Dig(question ...string) string {
	s.t.Helper()
	return Run(s.t, "dig", append(digArgs(s.Addr, question...), "+short")...)
}

// NSUpdate changes records with nsupdate(1). The commands are lines such as "update add a.example.test 1 A 127.0.0.1". All
// are sent in one message and take effect together.
func NSUpdate(t testing.TB, addr, commands string) {
	t.Helper()
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatalf("address of a name server: %v", err)
	}
	file := filepath.Join(t.TempDir(), "update")
	writeFile(t, file, 0o600, fmt.Appendf(nil, "server %s %s\n%s\nsend\n", host, port, commands))
	// Over TCP, because nsupdate gives up if the kernel refuses to send one datagram.
	Run(t, "nsupdate", "-v", "-t", "60", file)
}
