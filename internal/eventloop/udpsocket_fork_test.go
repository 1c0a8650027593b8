package eventloop

import (
	"net/netip"
	"os/exec"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A reload can check a port while another goroutine starts a command.
func TestCheckUDPFreeDuringFork(t *testing.T) {
	addr := netip.MustParseAddrPort(weirtest.FreeAddr(t))
	var done atomic.Bool
	var commands sync.WaitGroup
	defer commands.Wait()
	commands.Go(func() {
		defer done.Store(true)
		for range 100 {
			if err := exec.Command("true").Run(); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for !done.Load() {
		if err := CheckUDPFree(addr, false); err != nil {
			t.Fatalf("the previous check left the port bound: %v", err)
		}
	}
}
