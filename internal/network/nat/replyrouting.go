package nat

import (
	"errors"
	"fmt"
	"math"
	"net"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/nft"
)

const (
	replyTablePrefix = "weir_replies"
	replyMark        = 0x58000000 // packet mark
	replyRoutes      = 5757       // routing table
	replyPriority    = 57         // of the first routing rule; early, to precede rules for uplinks and tunnels
	loopbackIndex    = 1
)

// ReplyRouting delivers packets that belong to a transparent socket to this host, although they are addressed to
// clients. A relay that keeps client addresses needs this for the servers' replies. A process-owned table marks the
// packets, and routing rules, shared by all weir processes on the host, send them to a local default route. The zero
// value has installed nothing. It is not safe for concurrent use.
type ReplyRouting struct {
	host  nft.Host
	table *nft.Table // nil unless installed
	rules replyRules // currently loaded in table
}

// replyRules holds the inputs of the table's rules.
type replyRules struct {
	forwards bool
	foreign  []foreignMark
}

// foreignMark is a packet mark that another program's routing rule delivers to this host.
type foreignMark struct {
	family     family
	mark, mask uint32
}

// Installed reports whether Install has loaded the table, and Remove has not been called since.
func (r *ReplyRouting) Installed() bool { return r.table != nil }

// Install adds what is missing. Call it regularly, because network managers delete routing rules. Set forwards if the
// kernel also forwards flows on this host: their packets are then exempted, which requires conntrack.
func (r *ReplyRouting) Install(forwards bool) error {
	h, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	defer h.Close()
	want, existing := replyRules{forwards: forwards}, make([][]netlink.Rule, len(families))
	for i, f := range families {
		existing[i], _ = h.RuleList(f.domain()) // routeReplies reports a family that lacks rules
		want.foreign = append(want.foreign, foreignMarks(h, f, existing[i])...)
	}
	// The table comes first, because a stopping process keeps the routing rules only if it sees the table.
	if r.table == nil || want.forwards != r.rules.forwards || !slices.Equal(want.foreign, r.rules.foreign) {
		if err := r.load(want); err != nil {
			return fmt.Errorf("%w%s", err, errorHint(err))
		}
	}
	for i, f := range families {
		err := routeReplies(h, f, existing[i])
		// the file is missing without IPv6
		if err != nil && (f.protocol == unix.NFPROTO_IPV4 || sysctlOff("net/ipv6/conf/lo/disable_ipv6")) {
			return fmt.Errorf("add the routing table %d and its rules: %w", replyRoutes, err)
		}
	}
	return nil
}

func (r *ReplyRouting) load(want replyRules) (err error) {
	t := r.table
	if t == nil {
		if t, err = r.host.ProcessTable(replyTablePrefix, nil); err != nil {
			return err
		}
	}
	if err := t.Load(func(c *nft.Contents) { (&batch{Contents: c}).markReplies(want, t.Owned()) }); err != nil {
		return fmt.Errorf("mark replies: %w", err)
	}
	r.table, r.rules = t, want
	return nil
}

// markReplies marks packets as late as possible: after other chains have restored marks, applied NAT and checked the
// reverse path. Kernels with owned tables can also exempt the wildcard listeners of other transparent proxies.
func (b *batch) markReplies(want replyRules, knowsWildcards bool) {
	socket := func(key expr.SocketKey) []expr.Any { return equals(&expr.Socket{Key: key, Register: reg0}, 1) }
	prerouting := b.filterChainAt("arriving", nftables.ChainHookPrerouting, math.MaxInt32-1)
	replies := b.Chain("replies")
	if want.forwards {
		b.Rule(prerouting, isForwarded(), verdict(expr.VerdictAccept))
	}
	b.Rule(prerouting, socket(expr.SocketKeyTransparent), goTo(replies))
	if knowsWildcards {
		b.Rule(replies, socket(expr.SocketKeyWildcard), verdict(expr.VerdictAccept))
	}
	for _, m := range want.foreign {
		marked := masked(&expr.Meta{Key: expr.MetaKeyMARK, Register: reg0}, m.mask, expr.CmpOpEq, m.mark&m.mask)
		b.Rule(replies, m.family.match(), marked, verdict(expr.VerdictAccept))
	}
	b.Rule(replies, []expr.Any{
		&expr.Immediate{Register: reg0, Data: native32(replyMark)},
		&expr.Meta{Key: expr.MetaKeyMARK, Register: reg0, SourceRegister: true},
	})
}

// foreignMarks returns the marks that are already routed to this host. Packets with such a mark keep it.
func foreignMarks(h *netlink.Handle, f family, rules []netlink.Rule) (all []foreignMark) {
	if f.protocol == unix.NFPROTO_IPV4 && sysctlOn("net/ipv4/conf/all/src_valid_mark") {
		return nil // the reverse path check drops packets with those marks
	}
	for _, r := range rules {
		if r.Mark == 0 || r.Mark == replyMark || r.Invert {
			continue
		}
		routes, err := h.RouteGetWithOptions(f.remoteAddr().AsSlice(), &netlink.RouteGetOptions{Mark: r.Mark})
		if err != nil || len(routes) == 0 || routes[0].Type != unix.RTN_LOCAL {
			continue
		}
		m := foreignMark{f, r.Mark, math.MaxUint32}
		if r.Mask != nil {
			m.mask = *r.Mask
		}
		all = append(all, m)
	}
	return all
}

// replyRouting returns a family's route and rules. They use the protocol "kernel", or systemd-networkd deletes them.
func (f family) replyRouting() (*netlink.Route, []*netlink.Rule) {
	rule := func(priority, table int, iif string) *netlink.Rule {
		r := netlink.NewRule()
		r.Family, r.Priority, r.Table, r.IifName = f.domain(), priority, table, iif
		r.Mark, r.Protocol = replyMark, unix.RTPROT_KERNEL
		return r
	}
	rules := []*netlink.Rule{rule(replyPriority+1, replyRoutes, "")}
	if f.protocol == unix.NFPROTO_IPV4 {
		// With src_valid_mark, which WireGuard and Tailscale set, the reverse path lookup uses the mark too. It must
		// not find the local route.
		rules = append(rules, rule(replyPriority, unix.RT_TABLE_MAIN, "lo"))
	}
	return &netlink.Route{
		Table: replyRoutes, Type: unix.RTN_LOCAL, Scope: netlink.SCOPE_HOST, Protocol: unix.RTPROT_KERNEL,
		LinkIndex: loopbackIndex, Dst: f.defaultPrefix(),
	}, rules
}

func (f family) defaultPrefix() *net.IPNet {
	return &net.IPNet{IP: make(net.IP, f.addrBytes), Mask: make(net.IPMask, f.addrBytes)}
}

func routeReplies(h *netlink.Handle, f family, existing []netlink.Rule) error {
	route, rules := f.replyRouting()
	if err := h.RouteAdd(route); err != nil && !errors.Is(err, unix.EEXIST) {
		return err
	}
	for _, r := range rules {
		if hasRule(existing, r) {
			continue
		}
		if err := h.RuleAdd(r); err != nil && !errors.Is(err, unix.EEXIST) {
			return err
		}
	}
	return nil
}

func hasRule(all []netlink.Rule, r *netlink.Rule) bool {
	return slices.ContainsFunc(all, func(e netlink.Rule) bool {
		return e.Priority == r.Priority && e.Mark == r.Mark && e.Table == r.Table
	})
}

// Remove deletes this process's table, and the routing rules, even a killed process's, unless another needs them.
func (r *ReplyRouting) Remove() error {
	if r.table != nil {
		_ = r.table.Remove() // otherwise the kernel or nft.ProcessTables deletes it
	}
	r.host.Close()
	r.table = nil
	h, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	defer h.Close()
	var errs []error
	for _, f := range families {
		existing, _ := h.RuleList(f.domain()) // a family that lacks rules has none to delete
		route, rules := f.replyRouting()
		rules = slices.DeleteFunc(rules, func(r *netlink.Rule) bool { return !hasRule(existing, r) })
		if len(rules) == 0 {
			continue
		}
		if users, err := nft.ProcessTables(replyTablePrefix); err != nil || len(users) > 0 {
			return err
		}
		for _, r := range rules {
			errs = append(errs, h.RuleDel(r))
		}
		errs = append(errs, h.RouteDel(route))
	}
	isGone := func(err error) bool { return errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ESRCH) }
	return errors.Join(slices.DeleteFunc(errs, isGone)...)
}
