package l4

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// IPAllowList admits only clients from the given networks.
type IPAllowList struct {
	ranges     ipset.Set
	complement bool // of a deny list
}

// NewIPAllowList returns an allow list. A single address is a prefix of full length.
func NewIPAllowList(ranges []netip.Prefix) *IPAllowList {
	return &IPAllowList{ranges: ipset.New(ranges)}
}

// NewIPDenyList is NewIPAllowList for the networks that a deny list leaves. Their clients get no DNS recursion by that.
func NewIPDenyList(remaining []netip.Prefix) *IPAllowList {
	return &IPAllowList{ranges: ipset.New(remaining), complement: true}
}

// Admit implements Middleware.
func (l *IPAllowList) Admit(client netip.Addr, _ time.Time) accesslog.Reason {
	if l.ranges.Contains(client.Unmap().WithZone("")) {
		return accesslog.Unknown
	}
	return accesslog.Denied
}
