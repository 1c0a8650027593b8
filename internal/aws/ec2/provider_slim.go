//go:build slim

package ec2

import (
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/internal/flavor"
)

// NewProvider fails in the slim build.
func (*Source) NewProvider() (discovery.Provider, error) { return nil, flavor.Missing("the AWS SDK") }
