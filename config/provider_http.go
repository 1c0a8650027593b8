package config

import (
	"time"

	"github.com/weirlb/weir/config/internal/tree"
)

// HTTPProvider reads a whole configuration from a URL. The keys are those of Traefik.
type HTTPProvider struct {
	Endpoint            string            `yaml:"endpoint" need:"true" secret:"url" doc:"http:// or https:// URL of the configuration, in YAML or JSON."`
	PollInterval        Duration          `yaml:"pollInterval" min:"100ms" doc:"Time between two requests."`
	PollTimeout         Duration          `yaml:"pollTimeout" min:"1ms" max:"30s" doc:"Deadline of one request."`
	Headers             map[string]string `yaml:"headers" secret:"all" doc:"Additional request headers; Host sets the host of the requests."`
	MaxResponseBodySize int               `yaml:"maxResponseBodySize" min:"-1" doc:"Maximum size of the configuration in bytes; -1 means 16 MiB, which is the limit of files, too."`
	TLS                 *ProviderTLS      `yaml:"tls" doc:"TLS settings; only for an https URL."`
}

func (p *HTTPProvider) setDefaults() {
	*p = HTTPProvider{PollInterval: Duration(5 * time.Second), PollTimeout: Duration(5 * time.Second), MaxResponseBodySize: -1}
}

// MaxBytes returns the maximum size of the configuration.
func (p *HTTPProvider) MaxBytes() int64 {
	if p.MaxResponseBodySize < 0 {
		return tree.MaxSize
	}
	return min(int64(p.MaxResponseBodySize), tree.MaxSize)
}

func (p *HTTPProvider) check(c *checker, at string) {
	c.headers(at+".headers", p.Headers)
	p.TLS.check(c, at)
	if p.Endpoint == "" {
		return // reported as missing
	}
	u, wrong := parseListURL(p.Endpoint)
	switch {
	case wrong != nil:
		c.fail(at+".endpoint", wrong.message, wrong.hint)
	case u.Scheme != "https" && p.TLS != nil:
		c.fail(at+".tls", "has no effect for an http URL", "write https:// or remove the key")
	}
}
