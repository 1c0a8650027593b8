package plan

import (
	"net/http"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// adminPagesPlan is the last middleware of routers to a service of the kind admin. It answers all requests, since that may block.
type adminPagesPlan struct{ admin.Routed }

func (p adminPagesPlan) Build(name string, b MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.Handler(name, middleware.HandlerOptions{
		MaxBody: admin.MaxRoutedBody, Timeout: admin.RoutedTimeout,
		Serve: func(w http.ResponseWriter, r *http.Request, user string) {
			b.Admin.Load().ServeRouted(w, r, p.Routed, user)
		},
	}), nil
}

// adminPagesName is the name of the middleware for a service. Configured names end before an @.
func adminPagesName(service string) string { return "service-" + service + "@weir" }

// adminPagesOf returns the middleware that answers for a service, none if the service does so itself.
func adminPagesOf(h *config.HTTP, service string) []string {
	if s := h.Services[service]; s == nil || s.Admin == nil {
		return nil
	}
	return []string{adminPagesName(service)}
}
