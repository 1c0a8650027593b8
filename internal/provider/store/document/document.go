// Package document reads a whole configuration from a URL.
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

	"github.com/weirlb/weir/internal/httpclient/fetch"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/store"
)

// Options say how the document is read.
type Options struct {
	Interval time.Duration               // between two requests, varied by 10 %
	Timeout  time.Duration               // of a request
	Headers  http.Header                 // Host sets that of the requests
	MaxBytes int64                       // of the document
	TLS      func() (*tls.Config, error) // for https; nil = the system's certificate authorities
	// Parse returns what the text means. The name is for messages.
	Parse func(name string, text []byte) (map[string]any, error)
}

// document is a URL that is polled.
type document struct {
	Options
	name    string
	fetcher *fetch.Fetcher
	text    []byte
	content *store.Content // what text means
}

// Open prepares reading from a URL.
func Open(endpoint string, o Options) (store.System, error) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return nil, errors.New("the endpoint is not a URL")
	}
	var encryption *tls.Config
	if o.TLS != nil {
		if encryption, err = o.TLS(); err != nil {
			return nil, err
		}
	}
	return &document{Options: o, name: fetch.Name(u), fetcher: fetch.New(fetch.Options{
		URL: u, Content: "a configuration", Headers: o.Headers, TLS: encryption, MaxBytes: o.MaxBytes, Idle: 2 * o.Interval,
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
			return fmt.Errorf(`%s: not a configuration: it has neither http.routers nor similar keys. If there is nothing to serve, it must say so: {"http": {"routers": {}}}`, d.name)
		}
		d.text, d.content = text, &store.Content{Document: parsed}
		return nil
	})
	return d.content, err
}

func (d *document) Wait(ctx context.Context) error {
	const jitter = 0.1 // so that nodes do not send requests at the same time
	return store.Pause(ctx, time.Duration((1+jitter*(2*rand.Float64()-1))*float64(d.Interval)))
}

func (d *document) Close() { d.fetcher.Close() }
