//go:build system

package nat

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/nft"
	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestSavedRulesetLoads(t *testing.T) {
	t.Parallel()
	network, r := weirtest.NewNetwork(t), random.New(t)
	node, rebooted := network.Host(), network.Host()
	loadsIPv6Maps := nftLoadsIPv6Maps(t)
	var services []Service
	for i := range 32 { // both families and protocols, with and without each of three features
		s := randomService(r, i)
		s.Direct = i&4 != 0 && (s.Network == "udp" || s.Addrs[0].Addr().Is4() || loadsIPv6Maps)
		s.KeepClient = i&8 != 0
		s.Floating = true
		s.NoEvents = i&16 != 0
		s.Withheld = r.IntN(4) == 0
		s.addedAt = time.Now()
		services = append(services, s)
	}
	closingServers{}.setContinuing(services)
	rules := ruleset{marks: newMarks("weir_test"), loaded: []Service{}}
	rules.assignMarks(services)
	l := newLoader("weir_test", nil)
	defer l.host.Close()
	load := func(prefix string, fill func(*nft.Contents)) error {
		table, err := l.host.ProcessTable(prefix, nil)
		if err != nil {
			return err
		}
		return table.Load(fill)
	}
	replies := replyRules{forwards: true, foreign: []foreignMark{{families[0], 1, 0xff}}}
	knowsWildcards := weirtest.KernelAtLeast(t, 5, 12)
	var err error
	node.Do(func() {
		err = errors.Join(
			l.load(services, rules.marks, sources{addr("10.0.0.1:1").Addr(): node.Addr}),
			load("weir_pins", (&pinTable{direct: true}).addRules),
			load(probeTablePrefix, (&prober{secret: [8]byte{1, 2, 3, 4, 5, 6, 7, 8}}).addRules),
			load(replyTablePrefix, func(c *nft.Contents) { (&batch{Contents: c}).markReplies(replies, knowsWildcards) }))
	})
	if err != nil {
		t.Fatal(err)
	}
	weirtest.CopyRuleset(t, node, rebooted)
	weirtest.ReloadRuleset(t, node)

	next := newLoader("weir_test", nil)
	defer next.host.Close()
	rebooted.Do(func() { err = next.load(services, rules.marks, nil) })
	if err != nil {
		t.Fatalf("replace the copy: %v", err)
	}
}

// No process listens here, so a connection succeeds only if the kernel forwards it.
func TestConnectionsSurviveReloadOfSavedRuleset(t *testing.T) {
	t.Parallel()
	for _, a := range tierFamilies {
		s := newTier(t)
		service := a.service(SourcePort)
		service.KeepClient = false
		f := s.load(service)
		ends := s.connections(a, 1)[0]
		serveEcho(t, s.server, ":80")
		weirtest.ReloadRuleset(t, s.balancer)
		passes(t, ends[0], ends[1])
		passes(t, ends[1], ends[0])
		weirtest.Eventually(t, time.Minute, func() bool {
			s.balancer.Do(func() { f.step(time.Now()) })
			conn, err := s.client.Dial(t.Context(), "tcp", a.virtual.String())
			return err == nil && conn.Close() == nil
		}, "the kernel forwards new connections again")
	}
}

func TestLinksOfRunningProberStay(t *testing.T) {
	t.Parallel()
	s := newTier(t)
	var p *prober
	var err error
	s.balancer.Do(func() { p, err = openProber() })
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	s.balancer.Do(removeProbeLinks)
	s.sh(s.balancer, "ip link show "+p.out.Attrs().Name)
}

// nftLoadsIPv6Maps reports whether nft can load the rules of TCP with direct server return over IPv6. nft 1.0.6 aborts
// on a rule that updates a map whose key has another field after an IPv6 address.
func nftLoadsIPv6Maps(t *testing.T) bool {
	return !strings.Contains(weirtest.Run(t, "nft", "--version"), " v1.0.")
}
