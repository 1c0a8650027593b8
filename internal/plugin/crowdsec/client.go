// Package crowdsec reads decisions from CrowdSec's Local API, and sends requests to its AppSec component.
package crowdsec

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/httpclient"
)

const userAgent = "weir/1" // CrowdSec expects NAME/VERSION

// Client is a client of the Local API or of the AppSec component.
type Client struct {
	url, key string
	http     *http.Client
}

// NewClient returns a client. key may be empty if config has a client certificate, and config may be nil.
func NewClient(address, key string, config *tls.Config) *Client {
	return &Client{address, key, httpclient.New(&http.Transport{TLSClientConfig: config, MaxIdleConnsPerHost: 32})}
}

// decision is an entry in a response of the Local API.
type decision struct {
	Scope, Type, Value, Duration string
	Simulated                    bool
}

// network returns the addresses that a decision applies to. ok is false for scopes such as user names.
func (d *decision) network() (p netip.Prefix, ok bool) {
	if d.Simulated || (!strings.EqualFold(d.Scope, "ip") && !strings.EqualFold(d.Scope, "range")) {
		return p, false
	}
	if a, err := netip.ParseAddr(d.Value); err == nil {
		return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()), true
	}
	p, err := netip.ParsePrefix(d.Value)
	return p.Masked(), err == nil
}

// remaining returns how long a decision lasts. An unreadable duration must not lift a ban.
func (d *decision) remaining() time.Duration {
	if left, err := time.ParseDuration(d.Duration); err == nil {
		return left
	}
	return 24 * time.Hour
}

// Banned returns how long an address is still banned, or zero.
func (c *Client) Banned(ctx context.Context, addr netip.Addr) (left time.Duration, err error) {
	var all []decision
	err = c.get(ctx, "/v1/decisions?ip="+url.QueryEscape(addr.String()), 1<<20,
		func(d *json.Decoder) error { return d.Decode(&all) })
	for _, d := range all {
		if !d.Simulated {
			left = max(left, d.remaining())
		}
	}
	return left, err
}

func (c *Client) get(ctx context.Context, path string, maxBytes int64, decode func(*json.Decoder) error) error {
	req, err := http.NewRequestWithContext(ctx, "GET", strings.TrimSuffix(c.url, "/")+path, nil)
	if err != nil {
		return err
	}
	if c.key != "" {
		req.Header.Set("X-Api-Key", c.key)
	}
	resp, err := c.do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
		return decode(json.NewDecoder(io.LimitReader(resp.Body, maxBytes)))
	case http.StatusUnauthorized, http.StatusForbidden:
		return errKey
	}
	return fmt.Errorf("the CrowdSec API responded with status %d", resp.StatusCode)
}

func (c *Client) do(req *http.Request) (*http.Response, error) {
	req.Header.Set("User-Agent", userAgent)
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, errors.Unwrap(err)) // without the URL
	}
	return resp, nil
}

// Errors that a configuration may choose to tolerate.
var (
	ErrUnreachable = errors.New("cannot reach CrowdSec")
	ErrAppSec      = errors.New("the AppSec component failed")
)

var errKey = errors.New("CrowdSec rejected the key; create one with: cscli bouncers add weir")

// Request is a client's request, for inspection.
type Request struct {
	Client               netip.Addr
	Method, Host, Target string
	Protocol             string      // such as HTTP/1.1
	Header               http.Header // Inspect modifies it
	Body                 []byte
}

// Inspect reports whether the AppSec component blocks a request.
func (c *Client) Inspect(ctx context.Context, r *Request) (blocked bool, err error) {
	const prefix = "X-Crowdsec-Appsec-"
	method := "GET"
	if len(r.Body) > 0 {
		method = "POST"
	}
	req, err := http.NewRequestWithContext(ctx, method, c.url, bytes.NewReader(r.Body))
	if err != nil {
		return false, err
	}
	req.Header = r.Header
	for name := range req.Header {
		if strings.HasPrefix(name, prefix) {
			delete(req.Header, name)
		}
	}
	for name, value := range map[string]string{
		"Ip": r.Client.String(), "Verb": r.Method, "Host": r.Host, "Uri": r.Target, "Api-Key": c.key,
		"User-Agent":   r.Header.Get("User-Agent"),
		"Http-Version": strings.ReplaceAll(strings.TrimPrefix(r.Protocol, "HTTP/"), ".", ""),
	} {
		req.Header.Set(prefix+name, value)
	}
	resp, err := c.do(req)
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, 4096) // so that the connection is reused
	switch {
	case resp.StatusCode == http.StatusUnauthorized:
		return false, errKey
	case resp.StatusCode >= 502 && resp.StatusCode <= 504: // from a proxy in front of the component
		return false, fmt.Errorf("%w: %w with status %d", ErrUnreachable, ErrAppSec, resp.StatusCode)
	case resp.StatusCode >= 500:
		return false, fmt.Errorf("%w with status %d", ErrAppSec, resp.StatusCode)
	}
	return resp.StatusCode != http.StatusOK, nil
}
