package nat

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// inputMonitor knows which services the host's input rules restrict.
type inputMonitor struct {
	results atomic.Pointer[map[string]inputResult] // by service; nil before the first update

	// Owned by the caller of update.
	reader  nftReader
	legacy  [2]legacyTable // by family
	chains  [2][]inputChain
	version int // grows when any nftables rule or the legacy filter table may have changed
}

type inputResult struct {
	service Service
	chains  [2]string // by family: the chain that restricts the service, or ""
}

// covers reports whether the result applies to a service.
func (r inputResult) covers(s Service) bool {
	return r.service.Network == s.Network && slices.Equal(r.service.Addrs, s.Addrs) && r.service.Allowed.equal(s.Allowed)
}

// problem describes the restriction, if the service has servers of that family.
func (r inputResult) problem() Problem {
	s := r.service
	for i, f := range families {
		inFamily := func(a netip.AddrPort) bool { return f.has(a.Addr()) }
		if r.chains[i] == "" || (len(f.targets(s.Targets)) == 0 && !slices.ContainsFunc(s.Inactive, inFamily)) {
			continue
		}
		effect := "but do not apply to the clients that the kernel forwards"
		if s.ObeysInput {
			effect = "so weir relays its clients"
		}
		return Problem{
			fmt.Sprintf("the firewall's input rules (%s) may restrict the entrypoint %s, %s", r.chains[i], s.Name, effect),
			"forwarding: relay or offload at the entrypoint; or accept its port in the input rules, and use " +
				"forwarding: kernel with an ipAllowList",
		}
	}
	return Problem{}
}

func (m *inputMonitor) current() map[string]inputResult {
	if results := m.results.Load(); results != nil {
		return *results
	}
	return nil
}

// update examines the services, and reports whether a result has changed.
func (m *inputMonitor) update(all []Service, log *slog.Logger) (changed bool) {
	before, results := m.current(), m.examine(all)
	m.results.Store(&results)
	for name, r := range results {
		changed = changed || !before[name].covers(r.service) || before[name].chains != r.chains
		if p := r.problem(); p.Text != "" && p != before[name].problem() {
			log.Warn(p.Text, "mend", p.Fix)
		}
	}
	return changed
}

// examine reuses the current results unless the rules have changed. It starts over if they change meanwhile.
func (m *inputMonitor) examine(all []Service) map[string]inputResult {
	if len(all) == 0 {
		return nil
	}
	known, results := m.current(), make(map[string]inputResult, len(all))
	for attempt := range 3 {
		if m.refresh() {
			known = nil
		} else if attempt > 0 {
			break
		}
		for _, s := range all {
			r := known[s.Name]
			if !r.covers(s) {
				r.chains = m.restrictingChains(s)
			}
			r.service = s
			results[s.Name] = r
		}
		if known != nil {
			break
		}
	}
	return results
}

// refresh reports whether the rules may have changed since the last call.
func (m *inputMonitor) refresh() bool {
	changed := m.reader.refresh()
	for i, f := range families {
		table, err := readLegacyTable(f)
		m.reader.err = cmp.Or(m.reader.err, err)
		changed = changed || err != nil || !bytes.Equal(table.entries, m.legacy[i].entries)
		m.legacy[i] = table
	}
	if changed {
		m.version++
		for i, f := range families {
			m.chains[i] = append(m.reader.inputChains(f), m.legacy[i].inputChains(f)...)
		}
	}
	return changed
}

func (m *inputMonitor) restrictingChains(s Service) (names [2]string) {
	for i, f := range families {
		names[i] = restrictingChain(m.chains[i], s, f)
		if err := m.reader.err; err != nil && !errors.Is(err, unix.EPERM) { // EPERM also prevents forwarding
			names[i] = "which weir cannot read: " + err.Error()
		}
	}
	return names
}

// blocks reports whether a service's clients of a family must pass the input rules, or may have to.
func (r inputResult) blocks(s Service, family int) bool {
	return s.ObeysInput && len(s.Addrs) > 0 && (!r.covers(s) || r.chains[family] != "")
}

// BypassedRules describes the input rules that forwarded clients bypass, by service.
func (f *Forwarder) BypassedRules() map[string]string {
	all := make(map[string]string)
	for name, r := range f.firewall.input.current() {
		if p := r.problem(); p.Text != "" && !r.service.ObeysInput {
			all[name] = p.Text
		}
	}
	return all
}

// CheckInputRules returns the services' conflicts with the host's input rules.
func CheckInputRules(all []Service) (problems []Problem) {
	results := new(inputMonitor).examine(all)
	for _, s := range all {
		if p := results[s.Name].problem(); p.Text != "" {
			problems = append(problems, p)
		}
	}
	return problems
}
