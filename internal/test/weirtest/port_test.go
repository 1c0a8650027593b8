package weirtest

import "testing"

// TestFreePortIsReserved checks that no other test gets a port before its server listens there.
func TestFreePortIsReserved(t *testing.T) {
	port := 0
	t.Run("first", func(t *testing.T) {
		if port = FreePort(t); reserve(t, port, 1) {
			t.Errorf("port %d is given twice", port)
		}
	})
	if !reserve(t, port, 1) {
		t.Errorf("port %d is not free after its test", port)
	}
}
