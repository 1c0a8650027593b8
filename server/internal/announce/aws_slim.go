//go:build slim

package announce

import (
	"context"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/flavor"
	"github.com/weirlb/weir/internal/network/vip/driver"
)

func awsDriver(*config.AWSDriver) driver.Func {
	return func(context.Context, driver.Request) error { return flavor.Missing("the AWS SDK") }
}
