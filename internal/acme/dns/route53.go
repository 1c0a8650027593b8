//go:build !slim

package dns

import (
	"cmp"
	"context"
	"os"
	"strings"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	api "github.com/aws/aws-sdk-go-v2/service/route53"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/go-acme/lego/v5/challenge"
	"github.com/go-acme/lego/v5/providers/dns/route53"

	"github.com/weirlb/weir/internal/aws"
)

// openRoute53 adds a default region, keys in files and AWS_WEB_IDENTITY_TOKEN to lego's provider.
func openRoute53(ctx context.Context) (challenge.Provider, error) {
	var env environment
	c := route53.NewDefaultConfig()
	c.HostedZoneID = strings.TrimPrefix(env.get("AWS_HOSTED_ZONE_ID"), "/hostedzone/")
	o := aws.Options{
		DefaultRegion: "us-east-1", AccessKeyID: env.get("AWS_ACCESS_KEY_ID"),
		SecretAccessKey: env.get("AWS_SECRET_ACCESS_KEY"), SessionToken: env.get("AWS_SESSION_TOKEN"),
	}
	if env.err != nil {
		return nil, env.err
	}
	account, err := aws.Load(ctx, o)
	if err != nil {
		return nil, err
	}
	account.RetryMaxAttempts = c.MaxRetries
	session := cmp.Or(os.Getenv("AWS_ROLE_SESSION_NAME"), "weir")
	role, token := os.Getenv("AWS_ROLE_ARN"), identityToken(os.Getenv("AWS_WEB_IDENTITY_TOKEN"))
	if role != "" && token != "" && o.AccessKeyID == "" {
		account.Credentials = sdk.NewCredentialsCache(stscreds.NewWebIdentityRoleProvider(sts.NewFromConfig(account),
			role, token, func(o *stscreds.WebIdentityRoleOptions) { o.RoleSessionName = session }))
	}
	if c.AssumeRoleArn != "" {
		account.Credentials = sdk.NewCredentialsCache(stscreds.NewAssumeRoleProvider(sts.NewFromConfig(account),
			c.AssumeRoleArn, func(o *stscreds.AssumeRoleOptions) {
				o.RoleSessionName = session
				if c.ExternalID != "" {
					o.ExternalID = &c.ExternalID
				}
			}))
	}
	c.Client = api.NewFromConfig(account)
	p, err := route53.NewDNSProviderConfig(c)
	return route53Methods{p.Present, p.CleanUp, p.Timeout}, err
}

// route53Methods hides lego's provider behind function values. If the SDK's client were reachable from an interface
// value, the linker would keep all operations of Route 53, which take megabytes.
type route53Methods struct {
	present, cleanUp func(ctx context.Context, domain, token, keyAuth string) error
	timeout          func() (timeout, interval time.Duration)
}

func (m route53Methods) Present(ctx context.Context, domain, token, keyAuth string) error {
	return m.present(ctx, domain, token, keyAuth)
}

func (m route53Methods) CleanUp(ctx context.Context, domain, token, keyAuth string) error {
	return m.cleanUp(ctx, domain, token, keyAuth)
}

func (m route53Methods) Timeout() (timeout, interval time.Duration) { return m.timeout() }

type identityToken string

func (t identityToken) GetIdentityToken() ([]byte, error) { return []byte(t), nil }
