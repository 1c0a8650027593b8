package announce

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/internal/network/vip/driver"
)

// newDriver returns the driver for an address and its secondary addresses, or nil if c is nil.
func newDriver(c *config.AddressDriver, a vip.Address, node string) *vip.Driver {
	if c == nil {
		return nil
	}
	run := driverFunc(c)
	forAll := func(action driver.Action) func(context.Context) error {
		return withTimeout(c.Timeout, func(ctx context.Context) error {
			for _, ip := range append([]netip.Addr{a.IP}, a.Secondary...) {
				if err := run(ctx, driver.Request{Action: action, Address: ip, Node: node}); err != nil {
					return fmt.Errorf("%s %s: %w", action, ip, err)
				}
			}
			return nil
		})
	}
	return &vip.Driver{
		Acquire: forAll(driver.Acquire), Release: forAll(driver.Release), Interval: time.Duration(c.Interval),
	}
}

func driverFunc(c *config.AddressDriver) driver.Func {
	switch {
	case c.Webhook != nil:
		return driver.Webhook(c.Webhook.URL, c.Webhook.Headers)
	case c.Hetzner != nil:
		return driver.Hetzner(c.Hetzner.TokenFile, int64(c.Hetzner.Server))
	case c.AWS != nil:
		return awsDriver(c.AWS)
	}
	return driver.Command(c.Command)
}

// checkDriver tests as much of a driver, which may be nil, as is possible without moving its address.
func checkDriver(c *config.AddressDriver) (err error) {
	switch {
	case c == nil:
	case c.Hetzner != nil:
		_, err = textfile.Read(c.Hetzner.TokenFile, textfile.MaxSize)
	case len(c.Command) > 0:
		_, err = exec.LookPath(c.Command[0])
	}
	return err
}

func withTimeout(limit config.Duration, f func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Duration(limit))
		defer cancel()
		err := f(ctx)
		if err != nil && ctx.Err() != nil {
			return fmt.Errorf("timed out after %v: %w", limit, err)
		}
		return err
	}
}
