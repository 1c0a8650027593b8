//go:build !notracing

package otlp

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/weirlb/weir/internal/httpclient"
)

// maxResponse limits how much of a response is read, in bytes. It is normally empty or a short message.
const maxResponse = 64 << 10

// httpSender posts requests (https://opentelemetry.io/docs/specs/otlp/#otlphttp).
type httpSender struct {
	url     string
	headers map[string]string
	client  *http.Client
}

func newHTTPSender(o Options) *httpSender {
	return &httpSender{url: o.URL, headers: requestHeaders(o, "application/x-protobuf"), client: newClient(o, nil)}
}

// newClient returns a client that does not follow redirects, because the request's headers may contain credentials.
func newClient(o Options, protocols *http.Protocols) *http.Client {
	return httpclient.New(&http.Transport{
		TLSClientConfig: o.TLS, Protocols: protocols, ForceAttemptHTTP2: protocols == nil, DisableCompression: true,
	})
}

// requestHeaders returns the headers for each request. Configured headers can replace User-Agent, but not Content-Type.
func requestHeaders(o Options, contentType string) map[string]string {
	all := map[string]string{"User-Agent": "weir/" + o.Version}
	for name, value := range o.Headers {
		all[name] = value
	}
	all["Content-Type"] = contentType
	return all
}

// post sends a body and returns the response with its body and trailers.
func post(ctx context.Context, c *http.Client, url string, headers map[string]string,
	body []byte) (*http.Response, []byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return nil, nil, sendError{error: err, final: true}
	}
	for name, value := range headers {
		req.Header.Set(name, value)
	}
	resp, err := c.Do(req)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	return resp, text, err
}

func (s *httpSender) send(ctx context.Context, body []byte) (rejected int, err error) {
	resp, text, err := post(ctx, s.client, s.url, s.headers, body)
	if err != nil {
		return 0, err
	}
	if resp.StatusCode/100 != 2 {
		return 0, statusError(resp)
	}
	return rejectedSpans(text), nil
}

// retryableStatus holds the statuses after which OTLP allows a retry.
var retryableStatus = []int{
	http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
}

// statusError returns the error for a response with a status other than 2xx.
func statusError(resp *http.Response) sendError {
	return sendError{
		error: fmt.Errorf("the collector returned status %d", resp.StatusCode),
		final: !slices.Contains(retryableStatus, resp.StatusCode),
		delay: retryAfter(resp.Header.Get("Retry-After"), time.Now()),
	}
}

// retryAfter parses a Retry-After header, in seconds or as a date (RFC 9110, section 10.2.3). It returns 0 if invalid.
func retryAfter(value string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	date, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	return max(date.Sub(now), 0)
}
