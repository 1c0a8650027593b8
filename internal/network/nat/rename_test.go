package nat

import (
	"net/netip"
	"testing"
)

// A blocked service relays its new clients, and loses its UDP flows.
func TestRenameKeepsFirewallResults(t *testing.T) {
	server := addr("10.0.0.1:53")
	old := Service{
		Name: "old", Network: "udp", Addrs: []netip.AddrPort{addr("10.0.1.1:53")}, Targets: []Target{{server, 1}},
		ObeysInput: true,
	}
	for name, tt := range map[string]struct {
		renamedTo, inputChain string
		wasBlocked, blocked   bool
	}{
		"rename":             {renamedTo: "new"},
		"another service":    {blocked: true},
		"restricted input":   {renamedTo: "new", inputChain: "inet filter input", blocked: true},
		"blocked by a probe": {renamedTo: "new", wasBlocked: true, blocked: true},
	} {
		m := firewallMonitor{running: true}
		result := inputResult{service: old}
		result.chains[0] = tt.inputChain
		m.input.results.Store(&map[string]inputResult{old.Name: result})
		loaded, renamed := old, old
		loaded.blocked[0] = tt.wasBlocked
		renamed.Name = "new"
		want := []Service{renamed, {Name: old.Name, Network: "udp", Inactive: []netip.AddrPort{server}, RenamedTo: tt.renamedTo}}
		m.apply(want, []Service{loaded})
		if got := want[0].blocked[0]; got != tt.blocked {
			t.Errorf("%s: blocked %t, want %t", name, got, tt.blocked)
		}
	}
}

func TestPendingFirewallResultsEndNoFlows(t *testing.T) {
	want := []Service{{
		Name: "new", Network: "udp", Addrs: []netip.AddrPort{addr("10.0.1.1:53")},
		Targets: []Target{{addr("10.0.0.1:53"), 1}}, ObeysInput: true,
	}}
	m, rules := firewallMonitor{running: true}, ruleset{loaded: []Service{}}
	m.apply(want, rules.loaded)
	if ended := rules.newlyBlocked(want); len(ended) > 0 {
		t.Errorf("the flows of %v end before the first result", ended)
	}
	rules.setLoaded(want)
	m.input.results.Store(&map[string]inputResult{"new": {service: want[0], chains: [2]string{"inet filter input"}}})
	m.apply(want, rules.loaded)
	if len(rules.newlyBlocked(want)) == 0 {
		t.Error("the flows continue although the input rules restrict them")
	}
}
