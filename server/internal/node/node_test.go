package node

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/server/internal/tlsstore"
)

func TestPeersRefuseBadPorts(t *testing.T) {
	if got, err := (peers{}).resolve(t.Context(), "host:no"); err == nil {
		t.Errorf("a port that is none: %v", got)
	}
}

func TestTicketKeysOfOtherNodes(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	key := func(id byte, age time.Duration) tlsstore.TicketKey {
		return tlsstore.TicketKey{Secret: append(make([]byte, 31), id), Created: now.Add(-age)}
	}
	keys := []tlsstore.TicketKey{key(1, 0), key(2, time.Hour), key(3, 2*time.Hour), key(4, 3*time.Hour), key(5, 4*time.Hour)}
	told := decodeTicketKeys(encodeTicketKeys(keys))
	if diff := cmp.Diff(keys[:sharedTicketKeys], told); diff != "" {
		t.Errorf("told (-want +got):\n%s", diff)
	}
	for _, b := range [][]byte{nil, {ticketFormat}, {ticketFormat + 1, 1}, append([]byte{ticketFormat}, make([]byte, 39)...)} {
		if got := decodeTicketKeys(b); len(got) > 0 {
			t.Errorf("%x: %v", b, got)
		}
	}
}
