package kubernetes

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/panics"
)

const (
	pingInterval  = 15 * time.Second // an HTTP/2 connection gets a ping after this much silence, and as long to respond
	headerTimeout = 40 * time.Second
)

// connection sends requests with one set of credentials.
type connection struct {
	http      *http.Client
	transport *http.Transport
	server    string
	tokenFile string // read for each request, because tokens are rotated; may be empty
}

// do sends a request. It returns when the request's context ends, even if a credential plugin hangs.
func (c *connection) do(req *http.Request) (*http.Response, error) {
	if c.tokenFile != "" {
		text, err := textfile.Read(c.tokenFile, textfile.MaxSize)
		if err != nil {
			return nil, err
		}
		if token := strings.TrimSpace(string(text)); token != "" {
			req.Header.Set("Authorization", "Bearer "+token)
		}
	}
	var resp *http.Response
	ctx, done := req.Context(), make(chan error, 1)
	go panics.Guard(ctx, func() {
		var err error
		resp, err = c.http.Do(req)
		done <- err
	})()
	select {
	case err := <-done:
		return resp, err
	case <-ctx.Done(): // this also releases a late response
		return nil, context.Cause(ctx)
	}
}
