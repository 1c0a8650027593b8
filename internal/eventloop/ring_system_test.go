//go:build system

package eventloop

import "testing"

// Without io_uring, all other tests would cover only the plain system calls.
func TestRingIsAvailable(t *testing.T) {
	r, err := openRing()
	if err != nil {
		t.Fatalf("the system tests need Linux 6.6 with io_uring enabled: %v", err)
	}
	r.close()
}
