//go:build system

package e2e_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// lan is a network where weir stands between clients and servers. Each has a host of its own, because no kernel forwards to loopback addresses.
type lan struct {
	client, balancer *weirtest.Host
	servers          []*weirtest.Host
}

func newLAN(t *testing.T, servers int) *lan {
	t.Helper()
	n := weirtest.NewNetwork(t)
	s := &lan{client: n.Host(), balancer: n.Host()}
	for range servers {
		s.servers = append(s.servers, n.Host())
	}
	weirtest.Run(s.balancer.T(t), "sysctl", "-w", "net.ipv4.ip_forward=1")
	return s
}

// forwarding is a way in which clients reach servers: relay or kernel.
type forwarding string

// inBothWays runs a test with the relay and with the kernel. The servers may be the same.
func inBothWays(t *testing.T, test func(t *testing.T, by forwarding)) {
	for _, by := range []forwarding{"relay", "kernel"} {
		t.Run(string(by), func(t *testing.T) { test(t, by) })
	}
}

// listen returns the keys of an entrypoint. port may be a range, or have a protocol.
func (s *lan) listen(by forwarding, port any) string {
	return fmt.Sprintf(`address: "%s:%v", forwarding: %s`, s.balancer.Addr, port, by)
}

// listenBothWays returns an entrypoint and another one, NAME-kernel, for what a test can do only once.
func (s *lan) listenBothWays(name string, port any) string {
	return fmt.Sprintf("%[1]s: { %[2]s }\n  %[1]s-kernel: { %[3]s }", name, s.listen("relay", port), s.listen("kernel", port))
}

// weir starts weir on the balancer.
func (s *lan) weir(t *testing.T, config string) *weirtest.WeirProcess {
	t.Helper()
	w := weirtest.Weir(s.balancer.T(t), config)
	s.awaitKernel(t, w)
	return w
}

// awaitKernel waits until the kernel forwards from all entrypoints that want it. Until then weir relays.
func (s *lan) awaitKernel(t *testing.T, w *weirtest.WeirProcess) {
	t.Helper()
	config, err := os.ReadFile(w.File)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`(?m)([\w-]+): *{ address: .*forwarding: kernel`).FindAllStringSubmatch(string(config), -1) {
		weirtest.Await(t, soon, func() string {
			if len(s.forwarded(t, m[1])) == 0 {
				return "the kernel does not forward from " + m[1]
			}
			return ""
		})
	}
}

// forwarded returns the servers to which the kernel forwards new connections from an entrypoint.
func (s *lan) forwarded(t *testing.T, entrypoint string) (servers []string) {
	t.Helper()
	rules := weirtest.Run(s.balancer.T(t), "nft", "list", "ruleset")
	_, rules, _ = strings.Cut(rules, "map servers_ip4_"+strings.ReplaceAll(entrypoint, "-", "_2d")+" {")
	rules, _, _ = strings.Cut(rules, "\n\t}")
	for _, m := range regexp.MustCompile(`([\d.]+) \. (\d+)`).FindAllStringSubmatch(rules, -1) {
		servers = append(servers, m[1]+":"+m[2])
	}
	return servers
}

// left waits until an entrypoint leads to other servers than one that has ended. The kernel cannot try another one meanwhile, as the relay does.
func (s *lan) left(t *testing.T, by forwarding, entrypoint, server string) {
	t.Helper()
	if by == "kernel" {
		weirtest.Await(t, soon, func() string {
			if all := strings.Join(s.forwarded(t, entrypoint), " "); strings.Contains(all+" ", server+" ") {
				return "the kernel forwards to " + all
			}
			return ""
		})
	}
}
