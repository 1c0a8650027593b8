package dns

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/httpclient"
)

const (
	apiTimeout      = 30 * time.Second // per request to a DNS provider
	metadataTimeout = 5 * time.Second  // per lookup in a cloud's metadata service
	maxAPIAttempts  = 4                // for throttled requests
	maxAPIResponse  = 1 << 20
)

// Network provides connections to DNS servers and DNS providers.
type Network struct {
	Dial  func(ctx context.Context, network, address string) (net.Conn, error)
	Proxy func(*http.Request) (*url.URL, error) // nil means no HTTP proxy

	roots *x509.CertPool // replaces the system's roots in tests
}

func (n Network) withoutProxy() Network {
	n.Proxy = nil
	return n
}

// apiError is an error response from a DNS provider.
type apiError struct {
	url, status string
	code        int
	body        string
}

func (e *apiError) Error() string {
	return fmt.Sprintf("%s returned %s: %s", e.url, e.status, e.body[:min(len(e.body), 500)])
}

// hasStatus reports whether err is an apiError with one of the status codes.
func hasStatus(err error, codes ...int) bool {
	var e *apiError
	return errors.As(err, &e) && slices.Contains(codes, e.code)
}

// isThrottled reports whether a request should be retried later. Route 53 throttles with status 400.
func isThrottled(err error) bool {
	var e *apiError
	return errors.As(err, &e) && (e.code == http.StatusTooManyRequests || e.code == http.StatusServiceUnavailable ||
		strings.Contains(e.body, "<Code>Throttling</Code>") ||
		strings.Contains(e.body, "<Code>PriorRequestNotComplete</Code>"))
}

// request sends a request to a DNS provider, retries it while throttled, and returns the response body.
func (n Network) request(ctx context.Context, method, url string, header http.Header, body []byte) ([]byte, error) {
	for try := 1; ; try++ {
		data, err := n.requestOnce(ctx, method, url, header, body)
		delay := backoff.Delay(try, 2*time.Second, 8*time.Second)
		if try == maxAPIAttempts || !isThrottled(err) || backoff.Sleep(ctx, delay) != nil {
			return data, err
		}
	}
}

func (n Network) requestOnce(ctx context.Context, method, url string, header http.Header, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = header
	client := httpclient.FollowingRedirects(&http.Transport{
		Proxy: n.Proxy, DialContext: n.Dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: n.roots},
	})
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxAPIResponse))
	if err == nil && resp.StatusCode >= 300 {
		req.URL.RawQuery = "" // the query may contain a secret
		err = &apiError{req.URL.Redacted(), resp.Status, resp.StatusCode, strings.TrimSpace(string(data))}
	}
	return data, err
}

// requestJSON sends in as JSON and decodes the response into out. Either may be nil.
func (n Network) requestJSON(ctx context.Context, method, url string, header http.Header, in, out any) error {
	var body []byte
	if in != nil {
		var err error
		if body, err = json.Marshal(in); err != nil {
			return err
		}
		header.Set("Content-Type", "application/json")
	}
	data, err := n.request(ctx, method, url, header, body)
	if err != nil || out == nil {
		return err
	}
	return json.Unmarshal(data, out)
}
