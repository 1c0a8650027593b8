package main

import (
	"net/netip"
	"testing"
)

// Names and addresses differ between processes, and names fit into the kernel's 15 bytes.
func TestLinkAddrs(t *testing.T) {
	base := netip.MustParsePrefix("198.18.0.0/15")
	seen := make(map[any]bool)
	for _, pid := range []int{1, 2, 16_383, 4_194_304} {
		for _, l := range linkAddrs(pid) {
			for _, part := range []any{l.name, l.here, l.there} {
				if seen[part] {
					t.Errorf("%v is there twice", part)
				}
				seen[part] = true
			}
			apart := l.here.Masked() != l.there.Masked()
			if len(l.name) > 15 || apart || !base.Contains(l.here.Addr()) || !base.Contains(l.there.Addr()) {
				t.Errorf("process %d: %+v", pid, l)
			}
		}
	}
}
