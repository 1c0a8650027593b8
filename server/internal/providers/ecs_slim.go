//go:build slim

package providers

import (
	"context"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/flavor"
)

func ecsPlan(c *config.ECSProvider, _, _ bool) providerPlan {
	watch := func(_ context.Context, emit emitFunc) { emit(nil, nil, flavor.Missing("the AWS SDK")) }
	return providerPlan{name: "ecs", config: c, watch: watch}
}
