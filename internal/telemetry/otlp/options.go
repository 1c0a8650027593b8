package otlp

import (
	"crypto/tls"
	"time"
)

// Options says where spans are sent. Do not change it after Start.
type Options struct {
	URL      string // URL for spans; with GRPC http:// or https:// with the collector's host and port
	GRPC     bool
	Headers  map[string]string // sent with each request
	TLS      *tls.Config       // for https; nil = Go's defaults
	Resource map[string]string // resource attributes
	Version  string            // version of weir

	batchWait, firstDelay time.Duration // for tests; 0 = the constant of that name
}
