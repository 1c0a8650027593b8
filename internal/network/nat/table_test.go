package nat

import (
	"net/netip"
)

func addr(text string) netip.AddrPort { return netip.MustParseAddrPort(text) }
