package admin

import (
	"context"
	"net/http"
	"time"
)

// ConfirmSources removes the servers that the latest discovery results omit, and returns their number.
func (c *Client) ConfirmSources(ctx context.Context, want ConfirmSources) (removed int, err error) {
	var got ConfirmedSources
	err = c.do(ctx, http.MethodPost, "/api/v1/sources/confirm", want, &got)
	return got.Removed, err
}

// Hold holds the new clients of a service on all nodes or, if For is 0, releases them.
func (c *Client) Hold(ctx context.Context, h Hold) (*Held, error) {
	var done Held
	path, body := "/api/v1/release", any(ReleaseRequest{Service: h.Service, Protocol: h.Protocol, By: h.By})
	if h.For > 0 {
		path, body = "/api/v1/hold", HoldRequest{ReleaseRequest{Service: h.Service, Protocol: h.Protocol, By: h.By}, h.For.String()}
	}
	if err := c.do(ctx, http.MethodPost, path, body, &done); err != nil {
		return nil, err
	}
	return &done, nil
}

// Holds fetches the services that are held.
func (c *Client) Holds(ctx context.Context) ([]Held, error) {
	return get[[]Held](ctx, c, "/api/v1/holds")
}

// Move moves a virtual address of the cluster to another node.
func (c *Client) Move(ctx context.Context, m Move) error {
	return c.do(ctx, http.MethodPost, "/api/v1/move", m, &m)
}

// Forget makes all nodes forget a node that has failed or left.
func (c *Client) Forget(ctx context.Context, f Forget) (*Forgotten, error) {
	var done Forgotten
	if err := c.do(ctx, http.MethodPost, "/api/v1/forget", f, &done); err != nil {
		return nil, err
	}
	return &done, nil
}

// SetPrimary makes a server the primary of a service on all nodes. It returns an *APIError with status 404 if there is
// no such service or server, and 422 if the server does not accept writes.
func (c *Client) SetPrimary(ctx context.Context, want SetPrimary) (*Ordered, error) {
	var done Ordered
	if err := c.do(ctx, http.MethodPost, "/api/v1/primary", want, &done); err != nil {
		return nil, err
	}
	return &done, nil
}

// Upgrade replaces the running process by a new one and waits until it serves. After an *APIError, the old process
// keeps serving.
func (c *Client) Upgrade(ctx context.Context, timeout, probation time.Duration) (*Upgraded, error) {
	var done Upgraded
	limit, watch := timeout.Seconds(), probation.Seconds()
	err := c.do(ctx, http.MethodPost, "/api/v1/upgrade", Upgrade{&limit, &watch}, &done)
	return &done, err
}
