package nat

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/xt"
)

// familyNames has the keywords of nft(8).
var familyNames = map[nftables.TableFamily]string{
	nftables.TableFamilyIPv4: "ip", nftables.TableFamilyIPv6: "ip6", nftables.TableFamilyINet: "inet",
}

var cannotProbe = Problem{
	"weir cannot probe whether forwarded packets are filtered, so it does not fall back to the relay if they are",
	"run weir on Linux 5.12 or later, with CAP_NET_ADMIN, CAP_NET_RAW and the address family AF_PACKET",
}

// firewalldReloadTable exists while firewalld reloads. It drops all new connections, even relayed ones.
const firewalldReloadTable = "firewalld_policy_drop"

func firewalldIsReloading() bool {
	conn, err := dialNftables()
	if err != nil {
		return false
	}
	_, err = conn.ListTableOfFamily(firewalldReloadTable, nftables.TableFamilyINet)
	return err == nil
}

// forwardChain is a chain of another program that may drop forwarded packets.
type forwardChain struct {
	*nftables.Chain
	siblings []*nftables.Chain // of the same table
}

func (c forwardChain) dropsByDefault() bool {
	return c.Policy != nil && *c.Policy == nftables.ChainPolicyDrop
}

// forwardChains returns a family's forward chains that have rules or a drop policy, or nil without permission.
func forwardChains(conn *nftables.Conn, f family) (all []forwardChain) {
	chains, _ := conn.ListChains()
	tables, _ := conn.ListTables()
	for _, t := range tables {
		const dormant = 0x01000000 | 1 // the library does not convert the byte order
		if t.Flags&dormant != 0 || strings.HasPrefix(t.Name, "weir_") || t.Name == firewalldReloadTable ||
			(t.Family != nftables.TableFamilyINet && t.Family != f.table("").Family) {
			continue
		}
		siblings := slices.DeleteFunc(slices.Clone(chains), func(c *nftables.Chain) bool {
			return c.Table.Name != t.Name || c.Table.Family != t.Family
		})
		for _, chain := range siblings {
			if chain.Hooknum == nil || *chain.Hooknum != *nftables.ChainHookForward {
				continue
			}
			c := forwardChain{chain, siblings}
			rules, err := conn.GetRules(t, chain)
			if mangles := t.Name == "mangle"; c.dropsByDefault() || (!mangles && (err != nil || len(rules) > 0)) {
				all = append(all, c)
			}
		}
	}
	return all
}

// fixCommands returns shell commands that open every suspect chain, because a probe does not show which one dropped it.
func fixCommands(s Service, b blockage) string {
	f, legacy := familyOf(b.server.Addr()), false
	path := "/proc/thread-self/net/" + [...]string{"ip", "ip6"}[f.index()] + "_tables_names"
	if names, err := os.ReadFile(path); err == nil {
		legacy = slices.Contains(strings.Fields(string(names)), "filter")
	}
	var commands []string
	if conn, err := dialNftables(); err == nil {
		for _, c := range forwardChains(conn, f) {
			if _, err := exec.LookPath("firewall-cmd"); err == nil && c.Table.Name == "firewalld" && !b.newFlows {
				commands = append(commands, firewalldPolicy(s, f)...)
				continue
			}
			commands = append(commands, c.acceptCommands(f, s.canFailOver(), legacy)...)
		}
	}
	if legacy || len(commands) == 0 { // only root may read the names
		commands = append(commands, iptablesAccept(f.iptables()+"-legacy -I FORWARD", s.canFailOver())...)
	}
	return strings.Join(commands, " && ")
}

func (f family) iptables() string { return [...]string{"iptables", "ip6tables"}[f.index()] }

// acceptCommands returns the commands that make the chain accept forwarded flows. Failover needs a second rule, because
// a flow in which the server sends first has no DNAT status.
func (c forwardChain) acceptCommands(f family, failover, legacy bool) []string {
	if c.Name != "FORWARD" || c.Table.Family == nftables.TableFamilyINet ||
		!slices.Contains([]string{"filter", "mangle", "security"}, c.Table.Name) {
		insert := fmt.Sprintf("nft insert rule %s %s %s", familyNames[c.Table.Family], c.Table.Name, c.Name)
		commands := []string{insert + " ct status dnat accept"}
		if failover {
			commands = append(commands,
				fmt.Sprintf("%s ct mark and %#x == %#x accept", insert, uint32(ownerMask), markOwner))
		}
		return commands
	}
	program, chain := f.iptables(), c.Name
	if legacy {
		program += "-nft"
	}
	if c.Table.Name != "filter" {
		program += " -t " + c.Table.Name
	}
	if slices.ContainsFunc(c.siblings, func(other *nftables.Chain) bool { return other.Name == "DOCKER-USER" }) {
		chain = "DOCKER-USER"
	}
	return iptablesAccept(program+" -I "+chain, failover)
}

func iptablesAccept(insert string, failover bool) []string {
	commands := []string{insert + " -m conntrack --ctstate DNAT -j ACCEPT"}
	if failover {
		commands = append(commands,
			fmt.Sprintf("%s -m connmark --mark %#x/%#x -j ACCEPT", insert, markOwner, uint32(ownerMask)))
	}
	return commands
}

// firewalldPolicy returns the commands that let a service's servers send first. firewalld accepts DNAT flows by
// default, cannot match marks, and may own its table.
func firewalldPolicy(s Service, f family) []string {
	const policy = "firewall-cmd --permanent --policy weir"
	at, _ := s.addressFor(f)
	rules := policy
	for _, server := range s.probedServers(f) {
		port := fmt.Sprint(s.destination(Target{Addr: server}, at).Port())
		if s.KeepPort && len(s.Addrs) > 1 {
			port += fmt.Sprintf("-%d", s.Addrs[len(s.Addrs)-1].Port())
		}
		const rule = " --add-rich-rule 'rule family=%s source address=%v source-port port=%s protocol=%s accept'"
		rules += fmt.Sprintf(rule, [...]string{"ipv4", "ipv6"}[f.index()], server.Addr(), port, s.Network)
	}
	return []string{
		"{ firewall-cmd --permanent --new-policy weir || true; }", policy + " --add-ingress-zone ANY",
		policy + " --add-egress-zone ANY", rules, "firewall-cmd --reload",
	}
}

// inspectRuleset reports forward chains with a drop policy and no rule for DNAT flows. It is the fallback for hosts
// that cannot be probed, and does not recognize rules that accept by address.
func inspectRuleset(services []Service) (all []Problem) {
	conn, err := dialNftables()
	if err != nil {
		return nil
	}
	for _, f := range families {
		if !slices.ContainsFunc(services, func(s Service) bool { return len(s.probedServers(f)) > 0 }) {
			continue
		}
		for _, c := range forwardChains(conn, f) {
			problem := Problem{
				fmt.Sprintf("the firewall drops forwarded packets by default, in the chain %s of the table %s %s",
					c.Name, familyNames[c.Table.Family], c.Table.Name),
				strings.Join(c.acceptCommands(f, slices.ContainsFunc(services, Service.canFailOver), false), " && "),
			}
			if c.dropsByDefault() && !slices.Contains(all, problem) && !hasDNATMatch(conn, c.Table, c.siblings) {
				all = append(all, problem)
			}
		}
	}
	return all
}

func hasDNATMatch(conn *nftables.Conn, t *nftables.Table, chains []*nftables.Chain) bool {
	for _, c := range chains {
		if *c.Table != *t {
			continue
		}
		rules, err := conn.GetRules(t, c)
		matches := func(r *nftables.Rule) bool { return slices.ContainsFunc(r.Exprs, matchesDNAT) }
		if err == nil && slices.ContainsFunc(rules, matches) {
			return true
		}
	}
	return false
}

func matchesDNAT(e expr.Any) bool {
	const dnat = 1 << 7 // XT_CONNTRACK_STATE_DNAT
	switch e := e.(type) {
	case *expr.Ct:
		return e.Key == expr.CtKeySTATUS
	case *expr.Match:
		switch info := (*e).Info.(type) {
		case *xt.ConntrackMtinfo1:
			return info.StateMask&dnat != 0
		case *xt.ConntrackMtinfo2:
			return info.StateMask&dnat != 0
		case *xt.ConntrackMtinfo3:
			return info.StateMask&dnat != 0
		}
	}
	return false
}
