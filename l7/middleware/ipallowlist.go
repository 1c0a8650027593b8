package middleware

import (
	"net/netip"

	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
)

// IPAllowList returns a middleware that admits only clients whose address is in one of the ranges. Others are answered
// with rejectStatus; 0 = 403.
func IPAllowList(name string, ranges []netip.Prefix, rejectStatus int) *exchange.Middleware {
	return IPAllowListBy(name, ranges, rejectStatus, IPStrategy{})
}

// IPAllowListBy is IPAllowList with an IPStrategy for the client's address. If the strategy finds none, the request is
// rejected.
func IPAllowListBy(name string, ranges []netip.Prefix, rejectStatus int, by IPStrategy) *exchange.Middleware {
	return ipList(name, ranges, rejectStatus, by, true)
}

// ipList returns a middleware that admits only listed clients if allow is true, else only clients that are not listed.
func ipList(name string, ranges []netip.Prefix, rejectStatus int, by IPStrategy, allow bool) *exchange.Middleware {
	listed := ipset.New(ranges)
	if rejectStatus == 0 {
		rejectStatus = 403
	}
	addresses := newAddressFinder(by)
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		if addr := addresses.client(x); addr.IsValid() && listed.Contains(addr) == allow {
			return exchange.Next
		}
		x.Reject(rejectStatus, accesslog.Denied)
		return exchange.Answered
	}}
}
