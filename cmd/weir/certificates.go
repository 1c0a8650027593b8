package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
)

const renewalPollInterval = 500 * time.Millisecond

func newCertificatesRenew() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "renew [NAME...]",
		Short: "Renew ACME certificates now",
		Long: `Renew the ACME certificates that cover the names, and wait for the result. The current certificates
stay in use until the new ones are issued, and weir retries a renewal that fails. In a cluster, run
the command on any one node.

Renewals may count against the CA's rate limits.`,
		Example: `  weir certificates renew shop.example.com
  weir certificates renew --all --wait 0`,
		Args: cobra.ArbitraryArgs,
	}
	addAdminFlags(cmd)
	all := cmd.Flags().Bool("all", false, "renew all ACME certificates")
	wait := cmd.Flags().Duration("wait", 5*time.Minute, "how long to wait for the result; 0 returns immediately")
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		if *all == (len(names) > 0) {
			return usage(cmd, errors.New("give either names or --all"))
		}
		return callWithin(cmd, max(*wait, 0)+callTimeout, func(ctx context.Context, c *admin.Client) error {
			list, err := c.RenewCertificates(ctx, admin.RenewCertificates{Names: names, All: *all})
			if err != nil {
				return err
			}
			if *wait <= 0 {
				return printResult(cmd, list, "renewing %s\n", count(len(list), "certificate"))
			}
			renewed, err := awaitRenewals(ctx, c, list, time.Now().Add(*wait))
			var text strings.Builder
			for _, cert := range renewed {
				fmt.Fprintf(&text, "renewed %s, valid until %s\n", strings.Join(cert.Names, " "),
					cert.NotAfter.UTC().Format(time.RFC3339))
			}
			return errors.Join(printResult(cmd, renewed, "%s", &text), err)
		})
	}
	return cmd
}

// awaitRenewals polls until each pending certificate is replaced or has a new failure, and returns the new ones.
func awaitRenewals(
	ctx context.Context, c *admin.Client, pending []admin.Certificate, deadline time.Time,
) ([]admin.Certificate, error) {
	renewed := []admin.Certificate{}
	var errs []error
	for {
		current, err := c.Certificates(ctx)
		if err != nil {
			return renewed, err
		}
		pending = slices.DeleteFunc(pending, func(old admin.Certificate) bool {
			now := sameCertificate(current, &old)
			switch {
			case now.Fingerprint != "" && now.Fingerprint != old.Fingerprint:
				renewed = append(renewed, now)
			case now.FailedAt.After(old.FailedAt):
				errs = append(errs, fmt.Errorf("cannot renew %s: %s", strings.Join(old.Names, " "), now.Error))
			default:
				return false
			}
			return true
		})
		if len(pending) == 0 || time.Now().After(deadline) || backoff.Sleep(ctx, renewalPollInterval) != nil {
			break
		}
	}
	for _, old := range pending {
		errs = append(errs, fmt.Errorf(`%s is not renewed yet; weir continues, see "weir certificates"`,
			strings.Join(old.Names, " ")))
	}
	return renewed, errors.Join(errs...)
}

// sameCertificate returns the certificate with the resolver and the names of old, or the zero value.
func sameCertificate(list []admin.Certificate, old *admin.Certificate) admin.Certificate {
	for _, c := range list {
		if c.Resolver == old.Resolver && slices.Equal(slices.Sorted(slices.Values(c.Names)), old.Names) {
			return c
		}
	}
	return admin.Certificate{}
}
