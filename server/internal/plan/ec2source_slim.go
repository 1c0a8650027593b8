//go:build slim

package plan

import (
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/internal/flavor"
)

// NewProvider fails in the slim build.
func (*ec2Source) NewProvider() (discovery.Provider, error) {
	return nil, flavor.Missing("the AWS SDK")
}
