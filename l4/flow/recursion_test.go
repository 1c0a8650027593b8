package flow

import (
	"net/netip"
	"testing"
)

func TestIsPublicRecursion(t *testing.T) {
	const recursive, missing, authoritative, refused, referral = 0x8180, 0x8183, 0x8580, 0x8185, 0x8100
	for client, public := range map[string]bool{
		"198.51.100.1": true, "2001:db8::1": true,
		"10.0.0.1": false, "::ffff:100.64.0.1": false, "127.0.0.1": false, "fd00::1": false, "fe80::1": false,
	} {
		for flags, want := range map[int]bool{recursive: public, missing: public, authoritative: false, refused: false, referral: false} {
			if got := isPublicRecursion([]byte{0, 0, byte(flags >> 8), byte(flags)}, netip.MustParseAddr(client)); got != want {
				t.Errorf("flags %x for %s: got %v, want %v", flags, client, got, want)
			}
		}
	}
}
