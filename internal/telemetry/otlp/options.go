package otlp

import (
	"crypto/tls"
	"time"
)

// Options says where spans are sent. Do not change it after Start.
type Options struct {
	URL      string // the URL for spans; with GRPC, only the scheme, host and port
	GRPC     bool
	Headers  map[string]string // sent with each request
	TLS      *tls.Config       // for https; nil means Go's defaults
	Resource map[string]string // resource attributes
	Version  string            // version of weir

	batchWait, firstDelay time.Duration // for tests; zero means the constant of the same name
}
