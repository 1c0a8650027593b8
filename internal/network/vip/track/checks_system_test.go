//go:build system

package track

import (
	"context"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestChecks(t *testing.T) {
	network := weirtest.NewNetwork(t)
	here, there := network.Host(), network.Host()
	hosts := []string{there.Addr.String(), there.Serve(80, weirtest.Discard).Addr}
	reach := func(address string, limit time.Duration) (err error) {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		here.Do(func() { err = Host(ctx, address) })
		return err
	}
	isUp := func() (up bool) {
		here.Do(func() { up = Interface("eth0") == nil })
		return up
	}
	weirtest.Eventually(t, time.Minute, isUp, "the interface is up")
	for _, address := range append(hosts, "::1") {
		weirtest.Eventually(t, time.Minute, func() bool { return reach(address, time.Second) == nil }, address)
	}
	network.SetPort(here.Port, false)
	weirtest.Eventually(t, time.Minute, func() bool { return !isUp() }, "the interface has lost its carrier")
	for _, address := range hosts {
		if reach(address, 50*time.Millisecond) == nil {
			t.Errorf("%s is reachable without a link", address)
		}
	}
}
