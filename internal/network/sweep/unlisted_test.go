package sweep

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"
)

// The process is paused just after it has accepted a client, and closes the connection before any census lists it.
func TestUnlistedClientOfLostAddressIsReported(t *testing.T) {
	client := ClientEnd(netip.MustParseAddrPort("192.0.2.200:80"), netip.MustParseAddrPort("192.0.2.1:4000"))
	for _, afterPause := range []Presence{Owned, Elsewhere} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		s := New(Options{Broadcast: func([]byte) { cancel() }, Flows: func() Flows { return nil }})
		s.SetAddresses(map[netip.Addr]Presence{client.Via: afterPause})
		s.Accepted([]End{client})
		s.reportAccepted(ctx)
		cancel()
		for range 2 {
			s.census.due = time.Time{}
			_ = s.inspectHost(time.Now()) // the result does not depend on the list of sockets
			s.SetAddresses(map[netip.Addr]Presence{client.Via: Elsewhere})
		}
		if got := s.Export().Lost; !slices.Equal(got, []End{client}) {
			t.Errorf("presence %d after the pause: the lost ends are %v", afterPause, got)
		}
	}
}
