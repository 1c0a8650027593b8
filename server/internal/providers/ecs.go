//go:build !slim

package providers

import (
	"context"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/aws"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/ecs"
)

func ecsPlan(c *config.ECSProvider, unreadyLast, needsLabel bool) providerPlan {
	labels := provider.Options{
		UnreadyLast:     unreadyLast,
		NeedsLabel:      needsLabel,
		HiddenByDefault: !c.ExposedByDefault,
		DefaultRule:     func(o provider.Object) (string, error) { return c.RuleOf(o.Base, o.Labels) },
	}
	if c.Constraints != "" {
		labels.Constraint, _ = provider.ParseConstraint(c.Constraints) // config has validated it
	}
	o := ecs.Options{
		AWS:      aws.Options{Region: c.Region, AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey},
		Clusters: c.Clusters, AllClusters: c.AutoDiscoverClusters, HealthyOnly: c.HealthyTasksOnly,
		Anywhere: c.ECSAnywhere, Every: time.Duration(c.RefreshSeconds) * time.Second,
	}
	endpoint := strings.Join(c.Clusters, ", ")
	if c.AutoDiscoverClusters {
		endpoint = "all clusters"
	}
	p := labelsPlan("ecs", endpoint, c, labels, func(ctx context.Context, emit objectsFunc) { ecs.Follow(ctx, o, emit) })
	p.exact = true
	return p
}
