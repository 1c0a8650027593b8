package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
)

// Certificates fetches the certificates for clients, sorted by expiry.
func (c *Client) Certificates(ctx context.Context) ([]Certificate, error) {
	return get[[]Certificate](ctx, c, "/api/v1/certificates")
}

// RenewCertificates starts to renew ACME certificates, and returns them as they were before. It does not wait: a
// renewal has ended when Certificates shows another Fingerprint or a later FailedAt.
func (c *Client) RenewCertificates(ctx context.Context, want RenewCertificates) (list []Certificate, err error) {
	err = c.do(ctx, http.MethodPost, "/api/v1/certificates/renew", want, &list)
	return list, err
}

// Apply applies a configuration on all nodes, after one has tried it. After an *APIError, no node has it.
func (c *Client) Apply(ctx context.Context, a Apply) (*Applied, error) {
	var done Applied
	err := c.do(ctx, http.MethodPost, applyPath, a, &done)
	return &done, err
}

// History fetches the recently active configurations, newest first.
func (c *Client) History(ctx context.Context) ([]ConfigRecord, error) {
	return get[[]ConfigRecord](ctx, c, "/api/v1/config/history")
}

// RecordedConfig is like Config, for a configuration with a number from History.
func (c *Client) RecordedConfig(ctx context.Context, number int) (json.RawMessage, error) {
	return get[json.RawMessage](ctx, c, "/api/v1/config/recorded?number="+strconv.Itoa(number))
}

// PreviewReload returns what a reload would change. If the files are invalid, it returns an *APIError.
func (c *Client) PreviewReload(ctx context.Context) (*Applied, error) {
	var preview Applied
	err := c.do(ctx, http.MethodPost, "/api/v1/reload/preview", nil, &preview)
	return &preview, err
}

// Rollback activates an earlier configuration on all nodes.
func (c *Client) Rollback(ctx context.Context, r Rollback) (*Applied, error) {
	var done Applied
	err := c.do(ctx, http.MethodPost, "/api/v1/rollback", r, &done)
	return &done, err
}

// Reload reloads the configuration and returns the current generation. If the new configuration is invalid, it returns
// an *APIError and the old one stays in effect.
func (c *Client) Reload(ctx context.Context) (uint64, error) {
	return c.ReloadBy(ctx, ReloadOptions{})
}

// ReloadBy is like Reload, but with options.
func (c *Client) ReloadBy(ctx context.Context, o ReloadOptions) (uint64, error) {
	got, err := c.ReloadResult(ctx, o)
	return got.Generation, err
}

// ReloadResult is like ReloadBy, but returns the whole response.
func (c *Client) ReloadResult(ctx context.Context, o ReloadOptions) (Reloaded, error) {
	path := "/api/v1/reload"
	if o.Confirmed {
		path += "?confirm=true"
	}
	var got Reloaded
	err := c.do(ctx, http.MethodPost, path, nil, &got)
	return got, err
}
