//go:build system

package migrate_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/migrate/internal/grammar"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// silentIP is routed to the lab's loopback interface, which drops its packets.
const silentIP = "198.51.100.1"

// TestEffects compares the keywords whose effect needs certain clients, servers or failures.
//
// A line of the grammar has a site, then =>, then the steps of a trial. The steps must have the same results with the
// original and its translation. They also run against a control, which is the original without the parts in backticks.
// Its results must differ, which proves that the steps observe these parts.
//
// @ is the site's address, S1 and S2 are its servers, and PORT is their port. SILENT never responds. DIR has the files.
func TestEffects(t *testing.T) {
	t.Parallel()
	var all weirtest.Subtests
	defer all.Wait()
	all.Run(t, "haproxy", func(t *testing.T) { compareEffects(t, "haproxy", grammar.HAProxy(), "effects") })
	all.Run(t, "global", func(t *testing.T) { compareEffects(t, "haproxy", grammar.HAProxy(), "global-effects") })
	all.Run(t, "nginx", func(t *testing.T) { compareEffects(t, "nginx", grammar.Nginx(), "effects") })
}

// stage is a lab with further hosts for s2 and for remote clients. The lab's host intercepts the replies between them.
type stage struct {
	*lab
	servers *lab
	clients *weirtest.Host
}

func newStage(t *testing.T) *stage {
	l := newLab(t, true)
	l.writeCertificates()
	l.write("list", "site.pem\n")
	l.write("deny.conf", "deny all;")
	servers := *l
	servers.host = l.network.Host()
	clients := l.network.Host()
	l.serveDNS(servers.host.Addr.AsSlice())
	ip := func(host *weirtest.Host, words ...any) {
		weirtest.Run(host.T(t), "ip", strings.Fields(fmt.Sprintln(words...))...)
	}
	ip(l.host, "route add", silentIP, "dev lo")
	ip(l.host, "route add local", clients.Addr, "dev lo table 77")
	ip(l.host, "rule add from", servers.host.Addr, "lookup 77")
	ip(servers.host, "route add", clients.Addr, "via", l.host.Addr)
	return &stage{l, &servers, clients}
}

func compareEffects(t *testing.T, program string, g grammar.Grammar, section string) {
	l := newStage(t)
	config, translations := l.prepareTrials(g, section, 1000, grammar.With)
	l.host.Weir(l.translation(program, config))
	config, originals := l.prepareTrials(g, section, 2000, grammar.WithEquivalents)
	l.startOriginal(program, config, originals)
	config, controls := l.prepareTrials(g, section, 3000, grammar.Without)
	l.startOriginal(program, config, controls)

	var sites sync.WaitGroup
	for i, line := range g[section] {
		sites.Go(func() {
			_, steps, _ := strings.Cut(line, " => ")
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			control := make(chan []string)
			go func() { control <- controls[i].run(ctx, steps) }()
			want := originals[i].run(ctx, steps)
			got := translations[i].run(ctx, steps)
			cancel() // the control waits for an event only as long as the others have needed
			if !slices.Equal(got, want) || slices.Contains(want, stillWaiting) {
				t.Errorf("%q:\ngot  %q\nwant %q", line, got, want)
			}
			if slices.Equal(<-control, want) && strings.Contains(g[section+"-start"][0]+line, "`") {
				t.Errorf("%q: got %q with and without the marked part", line, want)
			}
		})
	}
	sites.Wait()
}

// prepareTrials starts the servers for each site of a section, and returns one configuration with all sites.
func (l *stage) prepareTrials(g grammar.Grammar, section string, port int, variant func(string) string) (string, []*trial) {
	random := rand.New(rand.NewPCG(1, 2))
	config := variant(g.Expand(random, g[section+"-start"][0])) + "\n"
	var trials []*trial
	for i, line := range g[section] {
		r := l.newTrial(port + i)
		site, _, _ := strings.Cut(line, " => ")
		site = siteNumber.ReplaceAllString(variant(g.Expand(random, site)), fmt.Sprint("${1}", r.port))
		config += strings.NewReplacer("@", r.address(), " S1", " "+r.s1.address, " S2", " "+r.s2.address,
			"PORT", fmt.Sprint(r.port+serverPortOffset), "SILENT", silentIP+":1").Replace(site) + "\n"
		trials = append(trials, r)
	}
	return strings.ReplaceAll(config, "DIR", l.dir), trials
}

func (l *lab) startOriginal(program, config string, trials []*trial) {
	if program == "haproxy" {
		weirtest.HAProxy(l.host.T(l), config)
	} else {
		weirtest.Nginx(l.host.T(l), weirtest.NginxOptions{Stream: config})
	}
	weirtest.Eventually(l, time.Minute, func() bool {
		conn, err := l.host.Dial(l.Context(), "tcp", trials[len(trials)-1].address())
		return err == nil && conn.Close() == nil
	}, "the original listens")
}
