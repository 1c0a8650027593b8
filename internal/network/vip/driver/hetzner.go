//go:build !slim

package driver

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud/schema"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/file/textfile"
)

// The client of hcloud-go is too large for the three operations that weir needs, so weir uses only the library's message
// types. A test compares the requests with the client's requests.

const (
	hetznerAPI      = "https://api.hetzner.cloud/v1"
	hetznerMetadata = "http://169.254.169.254/hetzner/v1/metadata"

	maxHetznerResponse = 4 << 20 // bytes
	maxHetznerPages    = 100
	actionPoll         = 500 * time.Millisecond
)

// Hetzner returns a driver for floating IPs in Hetzner Cloud. If server is 0, the metadata service supplies the ID.
func Hetzner(tokenFile string, server int64) Func {
	api := strings.TrimRight(cmp.Or(os.Getenv("HCLOUD_ENDPOINT"), hetznerAPI), "/")
	h := &hetzner{api: api, metadata: hetznerMetadata, tokenFile: tokenFile, server: server}
	return Cloud(h.assign)
}

type hetzner struct {
	api, metadata string // URLs
	tokenFile     string
	server        int64
}

// assign assigns a floating IP to this server, and waits until the change is complete.
func (h *hetzner) assign(ctx context.Context, ip netip.Addr) error {
	if err := h.identify(ctx); err != nil {
		return fmt.Errorf("the server's ID is unknown: set hetzner.server (metadata service: %w)", err)
	}
	floating, err := h.find(ctx, ip)
	if err != nil || (floating.Server != nil && *floating.Server == h.server) {
		return err
	}
	var result schema.ActionGetResponse
	body, _ := json.Marshal(schema.FloatingIPActionAssignRequest{Server: h.server}) // a number can be encoded
	err = h.call(ctx, http.MethodPost, fmt.Sprintf("/floating_ips/%d/actions/assign", floating.ID), body, &result)
	for err == nil && result.Action.Status == "running" {
		if err = backoff.Sleep(ctx, actionPoll); err == nil {
			err = h.call(ctx, http.MethodGet, fmt.Sprintf("/actions/%d", result.Action.ID), nil, &result)
		}
	}
	if err == nil && result.Action.Status != "success" {
		cause := cmp.Or(result.Action.Error, new(schema.ActionError))
		return fmt.Errorf("the assignment at Hetzner has failed: %.100q: %.500q", cause.Code, cause.Message)
	}
	return err
}

func (h *hetzner) identify(ctx context.Context) error {
	if h.server != 0 {
		return nil
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, h.metadata+"/instance-id", nil)
	if err != nil {
		return err
	}
	return hetznerRoundTrip(newClient(nil), req, &h.server) // a proxy would return its own ID
}

// find returns the floating IP that is ip or, with IPv6, the network that contains ip.
func (h *hetzner) find(ctx context.Context, ip netip.Addr) (*schema.FloatingIP, error) {
	for page, more := 1, true; more && page <= maxHetznerPages; page++ {
		var list struct {
			schema.FloatingIPListResponse
			schema.MetaResponse
		}
		path := fmt.Sprintf("/floating_ips?page=%d&per_page=50", page)
		if err := h.call(ctx, http.MethodGet, path, nil, &list); err != nil {
			return nil, err
		}
		for _, f := range list.FloatingIPs {
			if network, _ := netip.ParsePrefix(f.IP); f.IP == ip.String() || network.Contains(ip) {
				return &f, nil
			}
		}
		more = list.Meta.Pagination != nil && list.Meta.Pagination.NextPage != 0
	}
	return nil, fmt.Errorf("%s is not a floating IP in the token's Hetzner project", ip)
}

func (h *hetzner) call(ctx context.Context, method, path string, body []byte, result any) error {
	token, err := textfile.Read(h.tokenFile, textfile.MaxSize)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, method, h.api+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+string(bytes.TrimSpace(token)))
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	return hetznerRoundTrip(newClient(http.ProxyFromEnvironment), req, result)
}

func hetznerRoundTrip(client *http.Client, req *http.Request, result any) error {
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body := json.NewDecoder(io.LimitReader(resp.Body, maxHetznerResponse))
	if resp.StatusCode/100 == 2 {
		return body.Decode(result)
	}
	var failure struct{ Error schema.ActionError }
	_ = body.Decode(&failure) // the status is enough
	return fmt.Errorf("%s %s at Hetzner: status %d: %.100q: %.500q",
		req.Method, req.URL.Path, resp.StatusCode, failure.Error.Code, failure.Error.Message)
}
