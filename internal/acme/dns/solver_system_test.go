//go:build system

package dns

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// onlyTo connects to one server, whichever is asked for, and notes that.
type onlyTo struct {
	addr string
	mu   sync.Mutex
	ask  map[string]bool
}

func (o *onlyTo) dial(ctx context.Context, network, address string) (net.Conn, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ask[address] = true
	return new(net.Dialer).DialContext(ctx, network, o.addr)
}

// Records are looked for at the servers of the zone that the name leads to.
func TestRecordsAreVisibleAtTheAuthorities(t *testing.T) {
	server := weirtest.Knot(t, weirtest.DNSZone{Origin: "example.test", Records: `
@ NS ns1
ns1 A 192.0.2.53
@ NS ns2
ns2 AAAA 2001:db8::53
_acme-challenge.www CNAME www.challenges
`})
	to := &onlyTo{addr: server.Addr, ask: make(map[string]bool)}
	setenv(t, "RFC2136_NAMESERVER", server.Addr, "RFC2136_TTL", "1")
	s, err := NewSolver(t.Context(), &Challenge{Provider: "rfc2136", Resolvers: []string{server.Addr}}, to.dial)
	if err != nil {
		t.Fatal(err)
	}
	remove, err := s.Present(t.Context(), "www.example.test", "one.x")
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := strings.Fields(server.Dig("TXT", "www.challenges.example.test")); len(got) != 1 {
		t.Errorf("records %v", got)
	}
	remove()
	if got := server.Dig("TXT", "www.challenges.example.test"); got != "" {
		t.Errorf("after the removal: %v", got)
	}
	if err := s.Wait(t.Context()); err != nil {
		t.Errorf("the removed record is still waited for: %v", err)
	}
	for _, want := range []string{server.Addr, "192.0.2.53:53", "[2001:db8::53]:53"} {
		if !to.ask[want] {
			t.Errorf("%s was not asked, only %v", want, to.ask)
		}
	}
}

// A record that a killed attempt has left does for the next one, although providers may refuse to add it again.
func TestARecordThatIsThereIsUsed(t *testing.T) {
	server := weirtest.Knot(t, weirtest.DNSZone{Origin: "example.test", Records: "_acme-challenge.www TXT wcixXGo1VqCC0tJg0eR3OLvvLw5NjGPlNmIZLUK2NIk"})
	t.Setenv("EXEC_PATH", "/bin/false")
	s, err := NewSolver(t.Context(), &Challenge{Provider: "exec", Resolvers: []string{server.Addr}, SkipAuthoritative: true}, weirtest.DialLocalCA)
	if err != nil {
		t.Fatal(err)
	}
	remove, err := s.Present(t.Context(), "www.example.test", "left.print")
	if err != nil {
		t.Fatal(err)
	}
	remove()
	if _, err := s.Present(t.Context(), "www.example.test", "other.print"); err == nil {
		t.Error("a record that cannot be added counts as there")
	}
}
