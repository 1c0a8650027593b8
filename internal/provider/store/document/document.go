// Package document polls a URL for a whole configuration.
package document

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/httpclient/fetch"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/store"
)

// Options configure [Open].
type Options struct {
	Interval time.Duration               // polling interval, with 10% jitter
	Timeout  time.Duration               // per request
	Headers  http.Header                 // Host overrides the host of the URL
	MaxBytes int64                       // size limit of the document
	TLS      func() (*tls.Config, error) // for https; nil means the system's CAs
	// Parse parses the document. name is for error messages.
	Parse func(name string, text []byte) (map[string]any, error)
}

type document struct {
	Options
	name    string
	fetcher *fetch.Fetcher
	text    []byte
	content *store.Content // the parsed text
}

// Open returns a client for a URL. It does not connect yet.
func Open(endpoint string, o Options) (store.System, error) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return nil, errors.New("the endpoint is not a URL")
	}
	var tlsConfig *tls.Config
	if o.TLS != nil {
		if tlsConfig, err = o.TLS(); err != nil {
			return nil, err
		}
	}
	return &document{Options: o, name: fetch.Name(u), fetcher: fetch.New(fetch.Options{
		URL: u, Content: "a configuration", Headers: o.Headers, TLS: tlsConfig, MaxBytes: o.MaxBytes,
		Idle: 2 * o.Interval,
	})}, nil
}

func (d *document) Read(ctx context.Context) (*store.Content, error) {
	err := d.fetcher.Get(ctx, d.Timeout, func(text []byte) error {
		if d.content != nil && bytes.Equal(text, d.text) {
			return nil
		}
		if int64(len(text)) > d.MaxBytes {
			return fmt.Errorf("%s: longer than %d bytes", d.name, d.MaxBytes)
		}
		parsed, err := d.Parse(d.name, text)
		switch {
		case err != nil:
			return err
		case !provider.Configures(parsed):
			return fmt.Errorf(`%s: not a configuration: it has neither http.routers nor similar keys. `+
				`If there is nothing to serve, it must say so: {"http": {"routers": {}}}`, d.name)
		}
		d.text, d.content = text, &store.Content{Document: parsed}
		return nil
	})
	return d.content, err
}

func (d *document) Wait(ctx context.Context) error {
	const jitter = 0.1 // keeps nodes from polling at the same time
	return backoff.Sleep(ctx, time.Duration((1+jitter*(2*rand.Float64()-1))*float64(d.Interval)))
}

func (d *document) Close() { d.fetcher.Close() }
