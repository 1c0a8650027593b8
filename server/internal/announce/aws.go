//go:build !slim

package announce

import (
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/aws"
	"github.com/weirlb/weir/internal/network/vip/driver"
)

func awsDriver(c *config.AWSDriver) driver.Func {
	m := &aws.AddressMover{
		Region: c.Region, Interface: c.NetworkInterface, PrivateAddress: c.PrivateAddress, RouteTables: c.RouteTables,
	}
	switch c.Type {
	case "elasticIP":
		return driver.Cloud(m.ElasticIP)
	case "secondaryIP":
		return driver.Cloud(m.SecondaryIP)
	}
	return driver.Cloud(m.Route)
}
