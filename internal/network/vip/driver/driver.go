// Package driver moves virtual IPs with a command, a webhook or the API of a cloud.
package driver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"

	"github.com/weirlb/weir/internal/command"
	"github.com/weirlb/weir/internal/httpclient"
)

// Action is what a driver is to do with an address.
type Action string

// The actions, as commands and webhooks receive them.
const (
	Acquire Action = "acquire"
	Release Action = "release"
)

// Request is one call of a driver, and the body of a webhook request.
type Request struct {
	Action  Action     `json:"action"`
	Address netip.Addr `json:"address"`
	Node    string     `json:"node"`
}

// Func carries out a request once. It must be safe to repeat, and need not be safe for concurrent use.
type Func func(context.Context, Request) error

// Command returns a driver that runs a program.
func Command(args []string) Func {
	return func(ctx context.Context, r Request) error {
		return command.Run(ctx, args,
			"WEIR_ACTION="+string(r.Action), "WEIR_ADDRESS="+r.Address.String(), "WEIR_NODE="+r.Node)
	}
}

// Webhook returns a driver that posts to a URL.
func Webhook(address string, headers map[string]string) Func {
	client := newClient(http.ProxyFromEnvironment)
	return func(ctx context.Context, r Request) error {
		body, _ := json.Marshal(r) // all its fields can be encoded
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
		if err != nil {
			return errors.New("the webhook's URL is invalid")
		}
		req.Header.Set("Content-Type", "application/json")
		for name, value := range headers {
			req.Header.Set(name, value)
		}
		req.Host = req.Header.Get("Host")
		resp, err := client.Do(req)
		if err != nil { // the rest of the URL may be a secret
			return fmt.Errorf("webhook at %s: %w", req.URL.Host, errors.Unwrap(err))
		}
		defer resp.Body.Close()
		if resp.StatusCode/100 != 2 {
			return fmt.Errorf("webhook at %s: status %d", req.URL.Host, resp.StatusCode)
		}
		return nil
	}
}

// Cloud returns a driver for an API that takes an address away from its previous owner. The driver releases nothing,
// because that could undo the next owner's change.
func Cloud(assign func(context.Context, netip.Addr) error) Func {
	return func(ctx context.Context, r Request) error {
		if r.Action == Release {
			return nil
		}
		return assign(ctx, r.Address)
	}
}

// newClient returns a client without idle connections, which the network fault behind a failover may have broken.
func newClient(proxy func(*http.Request) (*url.URL, error)) *http.Client {
	return httpclient.New(&http.Transport{Proxy: proxy, DisableKeepAlives: true})
}
