package plan

import (
	"slices"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// Middlewares that read or change bodies.

type bufferingPlan struct{ options middleware.BufferingOptions }

func bufferingPlanOf(b *config.Buffering) bufferingPlan {
	o := middleware.BufferingOptions{
		MaxRequest: int64(b.MaxRequestBodyBytes), MemRequest: int64(b.MemRequestBodyBytes),
		MaxResponse: int64(b.MaxResponseBodyBytes), MemResponse: int64(b.MemResponseBodyBytes), RetryExpression: b.RetryExpression,
	}
	if b.RequestsOnly {
		o.MemResponse = 0
	}
	return bufferingPlan{o}
}

func (p bufferingPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.Buffering(name, p.options)
}

type compressPlan struct{ options middleware.CompressOptions }

func compressPlanOf(c *config.Compress) compressPlan {
	return compressPlan{middleware.CompressOptions{
		Excluded: slices.Clone(c.ExcludedContentTypes), Included: slices.Clone(c.IncludedContentTypes), MinBytes: int64(c.MinResponseBodyBytes),
		Encodings: slices.Clone(c.Encodings), Default: c.DefaultEncoding,
	}}
}

func (p compressPlan) Build(name string, b MiddlewareBuild) (*exchange.Middleware, error) {
	return b.Encoders.Compress(name, p.options), nil
}

type contentTypePlan struct{ detect bool }

func (p contentTypePlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	if !p.detect {
		return &exchange.Middleware{Name: name}, nil // as in Traefik, autoDetect: false turns the middleware off
	}
	return middleware.ContentType(name), nil
}

type grpcWebPlan struct{ origins []string }

func grpcWebPlanOf(g *config.GRPCWeb) grpcWebPlan { return grpcWebPlan{slices.Clone(g.AllowOrigins)} }

func (p grpcWebPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.GRPCWeb(name, p.origins), nil
}
