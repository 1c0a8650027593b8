//go:build system && !race

package clustertest

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"
)

const sameServer = "clients keep their server"

func init() { dimensions["stickTable"] = drawStickTable }

// drawStickTable makes the TCP and UDP stand-ins share a table. The database has its own table, which must never
// override the roles.
func drawStickTable(c *tier, _ *rand.Rand) *feature {
	if c.forwarding != "relay" {
		return nil
	}
	c.strategy = "wrr" // a hash would keep clients on their servers without the table
	return &feature{
		configureNode: func(_ *node, cfg object) { cfg["stickTables"] = object{"clients": object{}, "db": object{}} },
		configureService: func(s *service, lb object) {
			lb["stickTable"] = "clients"
			if s == c.db {
				lb["stickTable"] = "db"
			}
		},
		check: func() { checkSameServer(c) },
	}
}

// checkSameServer reports clients whose new connections reach another host than before, without a reason. Until the
// first reason, their UDP flows must reach that host too.
func checkSameServer(c *tier) {
	var attempts []attempt
	var entries []entry
	c.record(func() { attempts, entries = slices.Clone(c.attempts), slices.Clone(c.entries) })
	reasons := reasonsToMove(c, entries)
	slices.SortFunc(attempts, func(a, b attempt) int { return a.start.Compare(b.start) })
	previous := make(map[netip.Addr]attempt)
	for _, a := range attempts {
		if a.err != nil || a.inSession || a.service == c.db {
			continue
		}
		client := netip.MustParseAddrPort(a.client).Addr()
		before, known := previous[client]
		since := c.began
		if a.service == c.app {
			previous[client], since = a, before.start
		}
		excused := slices.ContainsFunc(reasons, func(w *window) bool { return w.covers(nil, since, a.end) })
		if known && !excused && a.server.addr.Addr() != before.server.addr.Addr() {
			c.record(func() {
				text := a.String() + " reached " + a.server.name + " after " + before.server.name
				c.violations = append(c.violations, violation{sameServer, entry{a.start, text}})
			})
		}
	}
}

// reasonsToMove returns the steps in which a server is unusable for some node, or in which the only table is lost.
func reasonsToMove(c *tier, entries []entry) (reasons []*window) {
	const down = "backend is down"
	for _, e := range c.logs() { // for example, the first checks after a power failure can time out
		if strings.Contains(e.text, down) && !strings.Contains(e.text, "service:db") {
			entries = append(entries, e)
		}
		if strings.Contains(e.text, "server is ejected") && !strings.Contains(e.text, "service:db") {
			reasons = append(reasons, ejectionAfterFault(c, e)...)
		}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return a.at.Compare(b.at) })
	causes := []string{down, "server crash", "server hang", "drain", "cut off from the servers", "has stalled", "at the machine of"}
	for _, e := range c.features.events() {
		if e.class == serverFault {
			causes = append(causes, e.name)
		}
	}
	if c.size == 1 {
		causes = append(causes, "kill", "quick restart", "power failure", "freeze")
	}
	if c.bgp { // a new client can reach two nodes at once
		reasons = append(reasons, &window{from: c.began, to: c.began.Add(time.Second + slack)})
	}
	for i, e := range entries {
		if !slices.ContainsFunc(causes, func(cause string) bool { return strings.Contains(e.text, cause) }) {
			continue
		}
		w := &window{from: e.at.Add(-slack), to: forever}
		if end := slices.IndexFunc(entries[i:], func(e entry) bool { return e.text == "settled" }); end >= 0 {
			w.to = entries[i+end].at.Add(stickRepairTime + slack)
		}
		reasons = append(reasons, w)
	}
	return reasons
}

// stickRepairTime is how long the nodes take to agree if they have missed each other's changes.
const stickRepairTime = 5 * time.Second

// ejectionAfterFault returns the time of a logged ejection, if connections were allowed to fail when it began. The tier
// can settle before an ejection ends.
func ejectionAfterFault(c *tier, logged entry) (windows []*window) {
	_, text, _ := strings.Cut(logged.text, "until:")
	text, _, _ = strings.Cut(text, ",")
	until, err := time.Parse(time.RFC3339Nano, text)
	c.record(func() {
		if err == nil && c.within(outageWindow, c.app, logged.at, 0) {
			windows = append(windows, &window{from: logged.at, to: until.Add(slack)})
		}
	})
	return windows
}
