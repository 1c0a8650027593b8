//go:build system

package e2e_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// splitScene has the servers a and b, and a TCP and a UDP session for each call of openBoth.
type splitScene struct {
	addressScene
	first    string            // the balancer's other address
	addrs    map[string]string // of the servers: a, b, audp and budp
	sessions []func() error
}

func newSplitScene(t *testing.T) *splitScene {
	t.Helper()
	s := &splitScene{addressScene: addressScene{lan: newLAN(t, 1), t: t}, addrs: make(map[string]string)}
	s.first = s.balancer.Addr.String()
	weirtest.Run(s.balancer.T(t), "ip", "address", "add", secondAddress+"/32", "dev", "eth0")
	sender := func(from netip.AddrPort, _ []byte) [][]byte { return [][]byte{fmt.Appendln(nil, from)} }
	for _, name := range []string{"a", "b"} {
		s.addrs[name] = s.servers[0].Serve(0, sendsWhenAsked(name)).Addr
		s.addrs[name+"udp"] = weirtest.ServeUDP(s.servers[0].T(t), sender).Addr
	}
	return s
}

// entry returns a TCP and a UDP entry. Only the first server gets new sessions.
func (s *splitScene) entry(name, ip string, servers ...string) string {
	var tcp, udp string
	for i, server := range servers {
		tcp += fmt.Sprintf("{ address: %q, priority: %d },", s.addrs[server], i)
		udp += fmt.Sprintf("{ address: %q, priority: %d },", s.addrs[server+"udp"], i)
	}
	return fmt.Sprintf(`
  %[1]s: { address: "%[2]s:7000", servers: [ %[3]s ], healthCheck: { type: tcp, timeout: 1m }, %[5]s }
  %[1]sudp: { address: "%[2]s:7000/udp", servers: [ %[4]s ], %[5]s }`,
		name, ip, tcp, udp, "forwarding: kernel, transport: { lifeCycle: { graceTimeOut: 1ms } }")
}

const splitConfig = "rollout: { allowRemoval: true }\nlisten:"

func (s *splitScene) start(entries string) {
	s.t.Helper()
	s.process = s.balancer.WeirToUpgrade(splitConfig + entries).WeirProcess
	s.awaitKernel(s.t, s.process)
}

func (s *splitScene) reload(entries string) {
	s.t.Helper()
	s.process.Reload(splitConfig + entries)
	s.awaitKernel(s.t, s.process)
}

func (s *splitScene) openBoth(ip string) {
	s.t.Helper()
	s.sessions = append(s.sessions, s.open("tcp", ip), s.open("udp", ip))
}

func (s *splitScene) run(args ...string) {
	s.t.Helper()
	if r := (&path{lan: s.lan}).command(s.t, append(args, "--admin", s.process.Admin)...); r.code != 0 {
		s.t.Fatalf("weir %v: %+v", args, r)
	}
}

// awaitCounts waits until the TCP and UDP entries count some sessions. All sessions must continue meanwhile.
func (s *splitScene) awaitCounts(want map[string]int64) {
	s.t.Helper()
	weirtest.Await(s.t, soon, func() string {
		var all []admin.Entrypoint
		s.process.JSON("/api/v1/entrypoints", &all)
		for i, check := range s.sessions {
			if err := check(); err != nil {
				s.t.Fatalf("session %d: %v", i, err)
			}
		}
		for _, e := range all {
			if n := want[strings.TrimSuffix(e.Name, "udp")]; e.Active != n {
				return fmt.Sprintf("%s has %d sessions, want %d", e.Name, e.Active, n)
			}
		}
		return ""
	})
}

func (s *splitScene) awaitEnd(session func() error) {
	s.t.Helper()
	weirtest.Eventually(s.t, soon, func() bool { return session() != nil }, "the session ends")
}

func TestKernelFlowsFollowTheirAddress(t *testing.T) {
	t.Parallel()
	s := newSplitScene(t)
	s.start(s.entry("one", s.first, "a") + s.entry("two", secondAddress, "b"))
	s.openBoth(s.first)
	s.openBoth(secondAddress)
	s.openBoth(secondAddress)
	for _, names := range [][]string{
		{"two", "one"}, {"one"}, {"one", "two"}, {"all"}, {"x", "y"}, {"y", "z"}, {"all"}, {"z", "all"},
	} {
		t.Log(names)
		if len(names) == 1 {
			s.reload(s.entry(names[0], "", "a", "b"))
			s.awaitCounts(map[string]int64{names[0]: 3})
			continue
		}
		s.reload(s.entry(names[0], s.first, "a") + s.entry(names[1], secondAddress, "b"))
		s.awaitCounts(map[string]int64{names[0]: 1, names[1]: 2})
	}
}

func TestKernelSplitGivesEachPartItsFlows(t *testing.T) {
	t.Parallel()
	for name, split := range map[string]func(s *splitScene, entries string){
		"reload": (*splitScene).reload,
		"reload and upgrade": func(s *splitScene, entries string) {
			s.reload(entries)
			s.run("upgrade", "--probation", "0s")
		},
		"reload and crash": func(s *splitScene, entries string) {
			s.reload(entries)
			s.process.Kill()
			s.process.Start()
		},
		"relayed part and upgrade": func(s *splitScene, entries string) {
			one, two, _ := strings.Cut(entries, "two:")
			s.reload(one + "two:" + strings.ReplaceAll(two, "forwarding: kernel", "forwarding: relay"))
			s.awaitCounts(map[string]int64{"one": 1, "two": 1})
			s.run("upgrade", "--probation", "0s")
		},
		"auto": func(s *splitScene, entries string) {
			s.reload(strings.ReplaceAll(entries, "forwarding: kernel", "forwarding: auto"))
		},
		"restart": func(s *splitScene, entries string) {
			s.process.Kill()
			s.process.Write(splitConfig + entries)
			s.process.Start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSplitScene(t)
			s.start(s.entry("all", "", "a", "b"))
			s.openBoth(s.first)
			s.openBoth(secondAddress)
			split(s, s.entry("one", s.first, "a", "b")+s.entry("two", secondAddress, "a", "b"))
			s.awaitCounts(map[string]int64{"one": 1, "two": 1})

			s.run("drain", "two", s.addrs["a"], "--over", "100ms")
			s.run("drain", "twoudp", s.addrs["audp"], "--over", "100ms")
			s.sessions = s.sessions[:2]
			s.awaitCounts(map[string]int64{"one": 1})
		})
	}
}

func TestKernelMergeEndsSessionsThatTheEntryRefuses(t *testing.T) {
	t.Parallel()
	for name, key := range map[string]string{"standby": "activeStandby: true", "denied": "allow: [ 192.0.2.1 ]"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSplitScene(t)
			strict := func(ip string) string {
				return strings.Replace(s.entry("one", ip, "a", "b"), "servers:", key+", servers:", 1)
			}
			s.start(strict(s.first) + s.entry("two", secondAddress, "b"))
			session := s.open("tcp", secondAddress)
			s.reload(strict(""))
			s.awaitEnd(session)
		})
	}
}

// As in the relay, a connection stays with its former service if its new entry lacks its server.
func TestKernelSplitKeepsConnectionToServerOfOtherPart(t *testing.T) {
	t.Parallel()
	s := newSplitScene(t)
	s.start(s.entry("all", "", "a"))
	s.sessions = append(s.sessions, s.open("tcp", secondAddress))
	udp := s.open("udp", secondAddress)
	s.openBoth(s.first)
	s.sessions = append(s.sessions, s.open("udp", s.first))
	s.reload(s.entry("one", s.first, "a") + s.entry("a2", secondAddress, "b"))
	s.awaitCounts(map[string]int64{"one": 2})
	s.awaitEnd(udp)
}

// The restarted process finds the server down in one part before it can move any connection.
func TestKernelSplitClosesOnlyConnectionsOfUnhealthyPart(t *testing.T) {
	t.Parallel()
	s := newSplitScene(t)
	s.start(s.entry("one", "", "a"))
	s.openBoth(s.first)
	session := s.open("tcp", secondAddress)
	two := strings.Replace(s.entry("two", secondAddress, "a"), "healthCheck: { type: tcp",
		"onUnhealthy: close, healthCheck: { type: http, path: /", 1)
	s.process.Kill()
	s.process.Write(splitConfig + s.entry("one", s.first, "a") + two)
	s.process.Start()
	s.awaitEnd(session)
	s.awaitCounts(map[string]int64{"one": 1})
}
