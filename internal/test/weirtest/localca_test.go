package weirtest

import "testing"

// The rule itself is tested, not the dialer: if it were wrong, the dialer would connect.
func TestRealCAsAreNotLocal(t *testing.T) {
	for address, want := range map[string]bool{
		"127.0.0.1:14000": true, "[::1]:443": true,
		"acme-v02.api.letsencrypt.org:443": false, "localhost:443": false, "192.0.2.1:443": false, "[2001:db8::1]:443": false, "": false,
	} {
		if got := isLoopback(address); got != want {
			t.Errorf("%q: %v", address, got)
		}
	}
}
