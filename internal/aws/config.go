// Package aws loads the configuration of the AWS SDK, looks up instances, and moves addresses in EC2.
package aws

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	sdkhttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"

	"github.com/weirlb/weir/internal/httpclient"
)

const (
	requestTimeout  = 30 * time.Second // for one attempt
	defaultAttempts = 5                // for a request that is throttled or fails temporarily
)

// Options override what the SDK finds in the environment, its shared files and the metadata services.
type Options struct {
	Region        string
	DefaultRegion string // used if no region is configured; empty means the region of this EC2 instance

	AccessKeyID, SecretAccessKey, SessionToken string
}

// Load returns the SDK's configuration. Credentials are retrieved at the first request, and renewed when they expire.
func Load(ctx context.Context, o Options) (sdk.Config, error) {
	client := sdkhttp.NewBuildableClient().WithTimeout(requestTimeout).WithTransportOptions(func(t *http.Transport) {
		t.Proxy = proxyFor
		httpclient.RefuseRedirects(t, func(*http.Request) bool { return true })
	})
	load := func(region string) (sdk.Config, error) {
		return config.LoadDefaultConfig(ctx, func(l *config.LoadOptions) error {
			l.Region, l.DefaultRegion, l.HTTPClient = region, o.DefaultRegion, client
			if o.AccessKeyID != "" && o.SecretAccessKey != "" {
				l.Credentials = credentials.NewStaticCredentialsProvider(o.AccessKeyID, o.SecretAccessKey, o.SessionToken)
			}
			return nil
		})
	}
	c, err := load(o.Region)
	if err == nil && c.Region == "" {
		var own *imds.GetRegionOutput
		if own, err = imds.NewFromConfig(c).GetRegion(ctx, nil); err != nil {
			return c, fmt.Errorf("the AWS region is unknown: set region or AWS_REGION (instance metadata: %w)", err)
		}
		c, err = load(own.Region) // a profile with a role needs the region for its credentials
	}
	if err != nil {
		return c, fmt.Errorf("load the AWS configuration: %w", err)
	}
	c.RetryMaxAttempts = cmp.Or(c.RetryMaxAttempts, defaultAttempts)
	return c, nil
}

// proxyFor exempts the metadata services from HTTP_PROXY. A proxy would return the credentials of its own machine.
func proxyFor(r *http.Request) (*url.URL, error) {
	if ip, err := netip.ParseAddr(r.URL.Hostname()); err == nil && (ip.IsLinkLocalUnicast() || metadataIPv6.Contains(ip)) {
		return nil, nil
	}
	return http.ProxyFromEnvironment(r)
}

var metadataIPv6 = netip.MustParsePrefix("fd00:ec2::/32")
