package acme

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"time"

	lego "github.com/go-acme/lego/v5/acme"
)

// responseInfo holds the status code and Retry-After header of the CA's last response.
type responseInfo struct {
	status     int
	retryAfter time.Duration // zero if absent
}

type responseInfoKey struct{}

// withResponseInfo returns a context whose requests update a responseInfo. The requests must not run concurrently.
func withResponseInfo(ctx context.Context) (context.Context, *responseInfo) {
	info := new(responseInfo)
	return context.WithValue(ctx, responseInfoKey{}, info), info
}

// recordingTransport updates the responseInfo of each request. lego itself exposes Retry-After only for some errors.
//
// It returns a rate limit or a server error as an error. Given the response, lego would wait for its Retry-After and
// repeat the request, while the scheduler could neither report the failure nor save the delay.
type recordingTransport struct{ next http.RoundTripper }

func (t recordingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(r)
	if info, ok := r.Context().Value(responseInfoKey{}).(*responseInfo); ok {
		*info = responseInfo{}
		if err == nil {
			*info = responseInfo{resp.StatusCode, parseRetryAfter(resp.Header.Get("Retry-After"), time.Now())}
		}
	}
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode >= http.StatusInternalServerError {
		return nil, readProblem(resp)
	}
	return resp, nil
}

// readProblem returns the problem document of a response, or only its status if it has none. It closes the body.
func readProblem(resp *http.Response) *lego.ProblemDetails {
	const maxSize = 64 << 10
	defer resp.Body.Close()
	p := &lego.ProblemDetails{Detail: http.StatusText(resp.StatusCode)}
	_ = json.NewDecoder(io.LimitReader(resp.Body, maxSize)).Decode(p)
	p.HTTPStatus = resp.StatusCode
	return p
}

// parseRetryAfter parses a Retry-After header (RFC 9110, section 10.2.3). It returns zero if invalid or in the past.
func parseRetryAfter(value string, now time.Time) time.Duration {
	const limit = 366 * oneDay
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil {
		return min(time.Duration(seconds)*time.Second, limit)
	}
	if at, err := http.ParseTime(value); err == nil {
		return min(max(at.Sub(now), 0), limit)
	}
	return 0
}
