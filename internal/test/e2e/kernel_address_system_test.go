//go:build system

package e2e_test

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// addressScene is a balancer with two addresses, whose kernel forwards TCP and UDP.
type addressScene struct {
	*lan
	t        *testing.T
	process  *weirtest.WeirProcess
	tcp, udp string // the servers
}

const secondAddress = "10.99.0.100"

// newAddressScene starts weir with the entrypoints db and dbudp on all addresses.
func newAddressScene(t *testing.T) *addressScene {
	t.Helper()
	s := &addressScene{lan: newLAN(t, 1), t: t}
	weirtest.Run(s.balancer.T(t), "ip", "address", "add", secondAddress+"/32", "dev", "eth0")
	sender := func(from netip.AddrPort, _ []byte) [][]byte { return [][]byte{fmt.Appendln(nil, from)} }
	s.tcp = s.servers[0].Serve(5432, sendsWhenAsked("a")).Addr
	s.udp = weirtest.ServeUDP(s.servers[0].T(t), sender).Addr
	s.process = s.weir(t, s.config("db", ""))
	weirtest.Run(s.balancer.T(t), "sysctl", "-w", "net.netfilter.nf_conntrack_udp_timeout=600")
	return s
}

func (s *addressScene) config(name, ip string) string {
	return fmt.Sprintf(`listen:
  %[1]s: { address: "%[2]s:7000", servers: [ %[3]q ], %[5]s }
  %[1]sudp: { address: "%[2]s:7000/udp", servers: [ %[4]q ], %[5]s }
`, name, ip, s.tcp, s.udp, "forwarding: kernel, transport: { lifeCycle: { graceTimeOut: 100ms } }")
}

// open starts a session, and returns a function that fails if the session has ended.
func (s *addressScene) open(network, ip string) (check func() error) {
	s.t.Helper()
	c, err := (&kernelScene{t: s.t, client: s.client}).connect(network, ip+":7000")
	if err != nil {
		s.t.Fatal(err)
	}
	want, err := c.ask()
	if err != nil {
		s.t.Fatal(err)
	}
	return func() error {
		got, err := c.ask()
		if err == nil && got != want {
			return fmt.Errorf("the response has changed from %q to %q", want, got)
		}
		return err
	}
}

// awaitActive waits until each entrypoint counts n sessions. The given sessions must continue meanwhile.
func (s *addressScene) awaitActive(n int64, sessions ...func() error) {
	s.t.Helper()
	weirtest.Await(s.t, time.Minute, func() string {
		var all []admin.Entrypoint
		s.process.JSON("/api/v1/entrypoints", &all)
		for _, check := range sessions {
			if err := check(); err != nil {
				s.t.Fatal(err)
			}
		}
		for _, e := range all {
			if e.Active != n {
				return fmt.Sprintf("%s has %d sessions, want %d", e.Name, e.Active, n)
			}
		}
		return ""
	})
}

func TestKernelCountsFlowsAfterAddressChange(t *testing.T) {
	t.Parallel()
	s := newAddressScene(t)
	tcp, udp := s.open("tcp", secondAddress), s.open("udp", secondAddress)
	s.awaitActive(1, tcp, udp)
	for _, ip := range []string{secondAddress, ""} {
		s.process.Reload(s.config("db", ip))
		s.awaitActive(1, tcp, udp)
	}
}

func TestKernelKeepsOnlyFlowsToRemainingAddresses(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"db", "renamed"} {
		t.Run(name, func(t *testing.T) {
			s := newAddressScene(t)
			tcp, udp := s.open("tcp", secondAddress), s.open("udp", secondAddress)
			lostTCP, lostUDP := s.open("tcp", s.balancer.Addr.String()), s.open("udp", s.balancer.Addr.String())
			s.awaitActive(2, tcp, udp, lostUDP)

			s.process.Reload(s.config(name, secondAddress))
			s.awaitActive(1, tcp, udp)
			if err := lostTCP(); err == nil || os.IsTimeout(err) {
				t.Errorf("the connection to the removed address was not reset: %v", err)
			}
			s.process.Reload(s.config("wide", "0.0.0.0"))
			s.awaitKernel(t, s.process)
			s.awaitActive(1, tcp, udp)
		})
	}
}

func TestKernelMergeEndsFlowsOfDeniedClients(t *testing.T) {
	t.Parallel()
	s := newAddressScene(t)
	s.process.Reload(s.config("db", s.balancer.Addr.String()) + strings.TrimPrefix(s.config("two", secondAddress), "listen:\n"))
	s.awaitKernel(t, s.process)
	tcp, udp := s.open("tcp", secondAddress), s.open("udp", secondAddress)
	s.process.Reload(s.config("db", ""))
	s.awaitActive(1, tcp, udp)

	s.process.Reload(strings.Replace(s.config("db", ""), `/udp",`, `/udp", allow: [ 192.0.2.1 ],`, 1))
	weirtest.Eventually(t, time.Minute, func() bool {
		var all []struct{ Protocol string }
		s.process.JSON("/api/v1/connections", &all)
		return len(all) == 1 && all[0].Protocol == "tcp"
	}, "the flow of the denied client ends")
}

func TestKernelAppliesDenyList(t *testing.T) {
	t.Parallel()
	s := newAddressScene(t)
	deny := func(client string) {
		s.process.Reload(strings.ReplaceAll(s.config("db", ""), "forwarding:", "deny: [ "+client+" ], forwarding:"))
	}
	deny(s.client.Addr.Next().String())
	s.awaitKernel(t, s.process)
	s.awaitActive(1, s.open("tcp", secondAddress), s.open("udp", secondAddress))

	deny(s.client.Addr.String())
	weirtest.Eventually(t, time.Minute, func() bool {
		var all []struct{ Protocol string }
		s.process.JSON("/api/v1/connections", &all)
		return len(all) == 1 && all[0].Protocol == "tcp"
	}, "the flow of the denied client ends")
	c, err := (&kernelScene{t: t, client: s.client}).connect("tcp", secondAddress+":7000")
	if err == nil {
		_, err = c.ask()
	}
	if err == nil {
		t.Error("a new connection of the denied client has reached the server")
	}
}
