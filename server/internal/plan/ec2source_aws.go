//go:build !slim

package plan

import (
	"context"
	"net/netip"
	"time"

	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/internal/aws"
	"github.com/weirlb/weir/upstream"
)

// ec2PollTimeout limits one poll, including its retries.
const ec2PollTimeout = 25 * time.Second

// NewProvider returns a provider that polls EC2. It looks for credentials only when it runs.
func (s *ec2Source) NewProvider() (discovery.Provider, error) {
	list := aws.InstanceLister(aws.Options{Region: s.Region}, s.filters())
	return discovery.NewPoller(s.Name(), s.Interval, func(ctx context.Context) (all []upstream.Endpoint, err error) {
		ctx, cancel := context.WithTimeout(ctx, ec2PollTimeout)
		defer cancel()
		instances, err := list(ctx)
		for _, i := range instances {
			ip := map[string]netip.Addr{"private": i.Private, "public": i.Public, "ipv6": i.IPv6}[s.Address]
			if ip.IsValid() {
				all = append(all, upstream.Endpoint{Addr: netip.AddrPortFrom(ip, s.Port), Weight: 1, Zone: i.Zone})
			}
		}
		return all, err
	}), nil
}
