// Package etcd reads keys from etcd through its JSON gateway, which requires version 3.4 or later.
package etcd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/weirlb/weir/internal/httpclient"
	"github.com/weirlb/weir/internal/provider/store"
)

// Options configure [Open].
type Options struct {
	Root               string // the root key
	Username, Password string
	TLS                func() (*tls.Config, error) // nil means no TLS, unless the endpoint is an https URL
}

const maxResponse = 256 << 20 // bytes of JSON, in which base64 makes keys and values a third longer

// client is a connection to one member of the cluster.
type client struct {
	options  Options
	http     *http.Client
	base     string
	token    string // valid until the server restarts or the user's permissions change
	revision int64  // of the last Read
}

// prefix selects all keys below the root.
type prefix struct {
	Key      []byte `json:"key"`
	RangeEnd []byte `json:"range_end"`
}

func (c *client) prefix() prefix {
	return prefix{[]byte(c.options.Root + "/"), []byte(c.options.Root + "0")} // '0' is the byte after '/'
}

type header struct {
	Revision int64 `json:"revision,string"`
}

// Open returns a client for HOST:PORT or the URL of a member. It does not connect yet.
func Open(endpoint string, o Options) (store.System, error) {
	transport := &http.Transport{
		DialContext: (&net.Dialer{Timeout: store.DialTimeout}).DialContext, TLSHandshakeTimeout: store.DialTimeout,
		IdleConnTimeout: 2 * store.ResyncInterval,
	}
	if o.TLS != nil {
		tlsConfig, err := o.TLS()
		if err != nil {
			return nil, err
		}
		transport.TLSClientConfig = tlsConfig
	}
	o.Root = strings.TrimRight(o.Root, "/")
	base := store.BaseURL(endpoint, o.TLS != nil)
	return &client{options: o, http: httpclient.FollowingRedirects(transport), base: base}, nil
}

func (c *client) login(ctx context.Context) error {
	if c.options.Username == "" || c.token != "" {
		return nil
	}
	var response struct{ Token string }
	err := c.call(ctx, "auth/authenticate",
		map[string]string{"name": c.options.Username, "password": c.options.Password}, &response)
	if c.token = response.Token; err != nil && strings.Contains(err.Error(), "authentication is not enabled") {
		return nil // the keys are readable without a token
	}
	return err
}

func (c *client) Close() { c.http.CloseIdleConnections() }

// post sends a request and returns the response body, which the caller must close.
func (c *client) post(ctx context.Context, path string, request any) (io.ReadCloser, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.base+"/v3/"+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		req.Header.Set("Authorization", c.token)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		if wrapped, ok := errors.AsType[*url.Error](err); ok {
			err = wrapped.Err
		}
		return nil, fmt.Errorf("%s: %w", c.base, err)
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		return nil, fmt.Errorf("%s answers %s: %s", c.base, resp.Status, reason(resp))
	}
	return resp.Body, nil
}

// reason returns the server's reason for rejecting a request.
func reason(resp *http.Response) string {
	if resp.StatusCode == http.StatusNotFound {
		return "its API has no JSON form: weir needs etcd 3.4 or later, without --enable-grpc-gateway=false"
	}
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 1000))
	var status struct{ Message, Error string }
	if json.Unmarshal(text, &status) == nil {
		return cmp.Or(status.Message, status.Error)
	}
	return strings.TrimSpace(string(text))
}

func (c *client) call(ctx context.Context, path string, request, response any) error {
	body, err := c.post(ctx, path, request)
	if err != nil {
		return err
	}
	defer body.Close()
	if err := json.NewDecoder(io.LimitReader(body, maxResponse)).Decode(response); err != nil {
		return fmt.Errorf("%s: the answer is not valid: %w", c.base, err)
	}
	return nil
}

func (c *client) Read(ctx context.Context) (*store.Content, error) {
	if err := c.login(ctx); err != nil {
		return nil, err
	}
	var response struct {
		Header header
		Kvs    []struct{ Key, Value []byte }
	}
	if err := c.call(ctx, "kv/range", c.prefix(), &response); err != nil {
		return nil, err
	}
	if response.Header.Revision == 0 {
		return nil, fmt.Errorf("%s: the answer is not that of etcd", c.base)
	}
	c.revision = response.Header.Revision
	content := new(store.Content)
	for _, pair := range response.Kvs {
		key := strings.TrimPrefix(string(pair.Key), c.options.Root+"/")
		if err := content.Put(key, string(pair.Value)); err != nil {
			return nil, fmt.Errorf("%s: %w", c.base, err)
		}
	}
	return content, nil
}

// Wait watches from the revision after the last Read, so it misses no change. It returns at once after a compaction.
func (c *client) Wait(ctx context.Context) error {
	within, cancel := context.WithTimeout(ctx, store.ResyncInterval)
	defer cancel()
	type create struct {
		prefix
		Start int64 `json:"start_revision,string"`
	}
	body, err := c.post(within, "watch", map[string]create{"create_request": {c.prefix(), c.revision + 1}})
	if err == nil {
		defer body.Close()
		err = changed(json.NewDecoder(body))
	}
	if within.Err() != nil {
		return ctx.Err()
	}
	return err
}

// changed reads the responses of a watch until one reports a change.
func changed(responses *json.Decoder) error {
	for {
		var response struct {
			Result struct {
				Events    []struct{}
				Canceled  bool
				Compacted string `json:"compact_revision"`
				Reason    string `json:"cancel_reason"`
			}
			Error *struct{ Message string }
		}
		switch err := responses.Decode(&response); {
		case err != nil:
			return err
		case response.Error != nil:
			return errors.New(response.Error.Message)
		case len(response.Result.Events) > 0, response.Result.Compacted != "":
			return nil
		case response.Result.Canceled:
			return errors.New(response.Result.Reason)
		}
	}
}
