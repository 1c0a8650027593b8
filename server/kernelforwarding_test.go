package server

import (
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/network/nat"
)

// TestPinMessagesShareTheDatagrams checks that the cluster carries messages about pins, and that the code which gets them on a node of an older
// release ignores them.
func TestPinMessagesShareTheDatagrams(t *testing.T) {
	message := slices.Concat([]byte{'f', 1}, make([]byte, 15), []byte{4, 0, 0, 0, 60, 192, 0, 2, 9, 1, 0, 192, 0, 2, 1, 0, 80, 10, 0, 0, 2, 0, 80})
	if err := nat.New("weir_test", nil).ReceivePins(message); err != nil || !nat.IsPinMessage(message) || nat.MaxPinMessage > cluster.MaxDatagram {
		t.Fatalf("the message is not valid, or may be too large: %v", err)
	}
	if err := limit.NewCluster(cluster.MaxDatagram).Receive(message, time.Unix(1e9, 0)); err != nil {
		t.Error(err)
	}
}
