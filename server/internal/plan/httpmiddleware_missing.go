package plan

import (
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// missingPlan stands for a middleware that its provider has not defined yet.
type missingPlan struct{}

func (missingPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.Missing(name), nil
}
