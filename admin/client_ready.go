package admin

import (
	"context"
	"net/http"
	"strings"
)

// Ready asks /readyz and returns the reasons why weir is not ready; there are none if it is. A client without read
// access gets a single reason that says so.
func (c *Client) Ready(ctx context.Context) (reasons []string, err error) {
	status, text, err := c.getText(ctx, "/readyz")
	switch {
	case err != nil || status == http.StatusOK:
		return nil, err
	case status != http.StatusServiceUnavailable:
		return nil, c.apiError(status, text)
	}
	status, text, err = c.getText(ctx, "/readyz?verbose")
	if err != nil || status == http.StatusOK {
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		if reason, ok := strings.CutPrefix(line, "- "); ok {
			reasons = append(reasons, strings.TrimSpace(reason))
		}
	}
	if reasons == nil {
		reasons = []string{"the reasons are shown only to clients with read access"}
	}
	return reasons, nil
}

// Live returns an error unless /livez reports that the process responds.
func (c *Client) Live(ctx context.Context) error {
	status, text, err := c.getText(ctx, "/livez")
	if err != nil || status == http.StatusOK {
		return err
	}
	return c.apiError(status, text)
}

func (c *Client) getText(ctx context.Context, path string) (status int, text []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base+path, nil)
	if err != nil {
		return 0, nil, err
	}
	resp, text, err := c.send(req)
	if err != nil {
		return 0, nil, err
	}
	return resp.StatusCode, text, nil
}
