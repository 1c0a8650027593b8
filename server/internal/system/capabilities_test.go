package system

import "testing"

func TestAddressRights(t *testing.T) {
	const bare = "LoadState=loaded\nUser=weir\nAmbientCapabilities=cap_net_bind_service\nCapabilityBoundingSet=cap_net_bind_service\nRestrictAddressFamilies=AF_INET AF_NETLINK\n"
	const granted = "User=weir\nAmbientCapabilities=cap_net_bind_service cap_net_admin cap_net_raw\nCapabilityBoundingSet=cap_net_bind_service cap_net_admin cap_net_raw\n"
	for _, tt := range []struct {
		name, unit string
		addresses  int // findings for virtual addresses
		kernel     int // and for a kernel that forwards
	}{
		{"as it comes", bare, 1, 1},
		{"granted", granted + "RestrictAddressFamilies=AF_PACKET AF_INET\n", 0, 0},
		{"all families", granted + "RestrictAddressFamilies=\n", 0, 0},
		{"all but some families", granted + "RestrictAddressFamilies=~AF_NETLINK\n", 0, 0},
		{"without ARP", granted + "RestrictAddressFamilies=AF_INET\n", 1, 0},
		{"root with all", "User=\nAmbientCapabilities=\nCapabilityBoundingSet=cap_chown cap_net_admin cap_net_raw\nRestrictAddressFamilies=\n", 0, 0},
	} {
		if addresses, kernel := missingInUnit(parseUnit(tt.unit), true), missingInUnit(parseUnit(tt.unit), false); len(addresses) != tt.addresses || len(kernel) != tt.kernel {
			t.Errorf("%s: %v, %v", tt.name, addresses, kernel)
		}
	}
	for status, want := range map[string][2]int{"Name:\tweir\nCapEff:\t0000000000003400\n": {0, 0}, "CapEff:\t0000000000000400\n": {1, 1}, "CapEff:\t0000000000001400\n": {1, 0}} {
		if addresses, kernel := missingInProcess(status, true), missingInProcess(status, false); len(addresses) != want[0] || len(kernel) != want[1] {
			t.Errorf("%q: %v, %v", status, addresses, kernel)
		}
	}
}
