// Package ec2 discovers servers among the instances of Amazon EC2.
package ec2

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/internal/aws"
	"github.com/weirlb/weir/upstream"
)

// pollTimeout limits one poll, including its retries.
const pollTimeout = 25 * time.Second

// Source selects the instances that are the servers of a service.
type Source struct {
	Region   string
	Tags     map[string]string
	Group    string // name of an Auto Scaling group; may be empty
	Address  string // private, public or ipv6
	Port     uint16
	Interval time.Duration
}

func (s *Source) filters() aws.Filters {
	all := make(aws.Filters)
	for name, value := range s.Tags {
		all["tag:"+name] = []string{value}
	}
	if s.Group != "" {
		all["tag:aws:autoscaling:groupName"] = []string{s.Group}
	}
	return all
}

// Name returns a text such as "ec2 eu-west-1 role=web private:8080".
func (s *Source) Name() string {
	text, filters := strings.TrimSpace("ec2 "+s.Region), s.filters()
	for _, name := range slices.Sorted(maps.Keys(filters)) {
		text += " " + strings.TrimPrefix(name, "tag:") + "=" + filters[name][0]
	}
	return fmt.Sprintf("%s %s:%d", text, s.Address, s.Port)
}

// NewProvider returns a provider that polls EC2. It looks for credentials only when it runs.
func (s *Source) NewProvider() discovery.Provider {
	list := aws.InstanceLister(aws.Options{Region: s.Region}, s.filters())
	return discovery.NewPoller(s.Name(), s.Interval, func(ctx context.Context) (all []upstream.Endpoint, err error) {
		ctx, cancel := context.WithTimeout(ctx, pollTimeout)
		defer cancel()
		instances, err := list(ctx)
		for _, i := range instances {
			ip := map[string]netip.Addr{"private": i.Private, "public": i.Public, "ipv6": i.IPv6}[s.Address]
			if ip.IsValid() {
				all = append(all, upstream.Endpoint{Addr: netip.AddrPortFrom(ip, s.Port), Weight: 1})
			}
		}
		return all, err
	})
}
