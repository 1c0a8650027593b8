package server

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/httpclient/fetch"
	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/document"
)

func (s *Server) httpDocumentPlan(p *config.HTTPProvider) providerPlan {
	headers := make(http.Header, len(p.Headers))
	for name, value := range p.Headers {
		headers.Set(name, value)
	}
	options := document.Options{
		Interval: time.Duration(p.PollInterval), Timeout: time.Duration(p.PollTimeout), Headers: headers, MaxBytes: p.MaxBytes(),
		TLS: providerTLS(p.TLS), Parse: config.Document,
	}
	source := p.Endpoint
	if u, err := url.Parse(p.Endpoint); err == nil { // config has parsed it
		source = fetch.Name(u)
	}
	return s.storePlan("http", source, p, store.Options{
		Endpoints: []string{p.Endpoint}, Polled: true, From: func(...string) string { return source },
		Open: func(_ context.Context, endpoint string) (store.System, error) {
			return document.Open(endpoint, options)
		},
	})
}
