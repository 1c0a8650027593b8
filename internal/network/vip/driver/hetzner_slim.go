//go:build slim

package driver

import (
	"context"

	"github.com/weirlb/weir/internal/flavor"
)

// Hetzner returns a driver that always fails in the slim build.
func Hetzner(string, int64) Func {
	return func(context.Context, Request) error { return flavor.Missing("the Hetzner Cloud SDK") }
}
