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
	apiTimeout     = 30 * time.Second // of one request to a DNS provider
	maxAPIAttempts = 4                // while the provider is busy
	maxAPIResponse = 1 << 20
)

// Network is how DNS servers and DNS providers are reached.
type Network struct {
	Dial  func(ctx context.Context, network, address string) (net.Conn, error)
	Proxy func(*http.Request) (*url.URL, error) // for HTTP; nil = none

	roots *x509.CertPool // CAs of the DNS providers, for tests; nil = those of the system
}

// withoutProxy returns a network without a proxy.
func (n Network) withoutProxy() Network {
	n.Proxy = nil
	return n
}

// apiError is an answer of a DNS provider that says that a request has failed.
type apiError struct {
	url, status string
	code        int
	body        string
}

func (e *apiError) Error() string {
	return fmt.Sprintf("%s answers %s: %s", e.url, e.status, e.body[:min(len(e.body), 500)])
}

// hasStatus reports whether an error is an answer with one of some statuses.
func hasStatus(err error, codes ...int) bool {
	var e *apiError
	return errors.As(err, &e) && slices.Contains(codes, e.code)
}

// isThrottled reports whether a provider asks for a pause. Route 53 says so by the status 400.
func isThrottled(err error) bool {
	var e *apiError
	return errors.As(err, &e) && (e.code == http.StatusTooManyRequests || e.code == http.StatusServiceUnavailable ||
		strings.Contains(e.body, "<Code>Throttling</Code>") || strings.Contains(e.body, "<Code>PriorRequestNotComplete</Code>"))
}

// request sends a request to a DNS provider, again if that is busy, and returns the body of the answer.
func (n Network) request(ctx context.Context, method, url string, header http.Header, body []byte) ([]byte, error) {
	for try := 1; ; try++ {
		data, err := n.requestOnce(ctx, method, url, header, body)
		if try == maxAPIAttempts || !isThrottled(err) || backoff.Sleep(ctx, backoff.Delay(try, 2*time.Second, 8*time.Second)) != nil {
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
		req.URL.RawQuery = "" // it may have a secret
		err = &apiError{req.URL.Redacted(), resp.Status, resp.StatusCode, strings.TrimSpace(string(data))}
	}
	return data, err
}

// requestJSON sends a value, unless it is nil, and decodes the answer into another one, unless that is nil.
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

// getToken sends a form to an OAuth 2.0 server.
func (n Network) getToken(ctx context.Context, address string, form url.Values) (t accessToken, err error) {
	data, err := n.request(ctx, http.MethodPost, address, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, []byte(form.Encode()))
	if err == nil {
		err = json.Unmarshal(data, &t)
	}
	return t, err
}
