//go:build !slim

package driver

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"
	"github.com/hetznercloud/hcloud-go/v2/hcloud/metadata"
)

var request = Request{Acquire, netip.MustParseAddr("192.0.2.10"), "lb-1"}

func TestCommand(t *testing.T) {
	err := Command([]string{"sh", "-c", "echo $WEIR_ACTION $WEIR_ADDRESS $WEIR_NODE; false"})(t.Context(), request)
	if !strings.Contains(fmt.Sprint(err), "acquire 192.0.2.10 lb-1") {
		t.Error(err)
	}
}

// record starts a server that has responses for some URLs. requests returns the requests since its last call.
func record(t *testing.T, responses map[string]string) (url string, requests func() []string) {
	seen := make(chan string, 100)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		seen <- fmt.Sprintln(r.Method, r.URL, r.Header["Authorization"], r.Header["Content-Type"], string(body))
		w.Header().Set("Content-Type", "application/json")
		response, ok := responses[r.URL.String()]
		if !ok {
			w.WriteHeader(http.StatusLocked)
			response = `{"error": {"code": "locked", "message": "busy"}}`
		}
		fmt.Fprint(w, response)
	}))
	t.Cleanup(s.Close)
	return s.URL, func() (all []string) {
		for len(seen) > 0 {
			all = append(all, <-seen)
		}
		return all
	}
}

func TestWebhook(t *testing.T) {
	url, requests := record(t, map[string]string{"/move": ""})
	err := Webhook(url+"/move", map[string]string{"authorization": "key"})(t.Context(), request)
	want := `POST /move [key] [application/json] {"action":"acquire","address":"192.0.2.10","node":"lb-1"}` + "\n"
	if got := requests(); err != nil || !slices.Equal(got, []string{want}) {
		t.Errorf("%q, %v", got, err)
	}
	if err := Webhook(url+"/secret", nil)(t.Context(), request); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("error %v, want one without the path", err)
	}
}

func TestHetzner(t *testing.T) {
	url, requests := record(t, map[string]string{
		"/instance-id": "42",
		"/floating_ips?page=1&per_page=50": `{"meta": {"pagination": {"next_page": 2}}, "floating_ips": [
			{"id": 1, "ip": "192.0.2.1", "server": 42}, {"id": 2, "ip": "192.0.2.2"}, {"id": 3, "ip": "192.0.2.3"}]}`,
		"/floating_ips?page=2&per_page=50": `{"floating_ips": [
			{"id": 4, "type": "ipv6", "ip": "2001:db8::/64", "server": 7}]}`,
		"/floating_ips/3/actions/assign": `{"action": {"id": 8, "status": "error", "error": {"code": "broken"}}}`,
		"/floating_ips/4/actions/assign": `{"action": {"id": 9, "status": "running"}}`,
		"/actions/9":                     `{"action": {"id": 9, "status": "success"}}`,
	})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	h := &hetzner{api: url, metadata: url, tokenFile: filepath.Join(t.TempDir(), "token")}
	must(os.WriteFile(h.tokenFile, []byte("token\r\n"), 0o600))
	must(h.assign(t.Context(), netip.MustParseAddr("2001:db8::1")))
	got := requests()

	id, err := metadata.NewClient(metadata.WithEndpoint(url)).InstanceIDWithContext(t.Context())
	must(err)
	client := hcloud.NewClient(hcloud.WithEndpoint(url), hcloud.WithToken("token"))
	all, err := client.FloatingIP.All(t.Context())
	must(err)
	action, _, err := client.FloatingIP.Assign(t.Context(), all[3], &hcloud.Server{ID: id})
	must(err)
	_, _, err = client.Action.GetByID(t.Context(), action.ID)
	must(err)
	if want := requests(); !slices.Equal(got, want) {
		t.Errorf("requests:\n%s\nHetzner's client sends:\n%s", got, want)
	}
	if hetznerAPI != hcloud.Endpoint || hetznerMetadata != metadata.Endpoint {
		t.Error("Hetzner's client has other default URLs")
	}

	for ip, want := range map[string]string{
		"192.0.2.1": "<nil>", "192.0.2.2": "locked", "192.0.2.3": "broken", "192.0.2.9": "not a floating IP",
	} {
		if err := h.assign(t.Context(), netip.MustParseAddr(ip)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", ip, err, want)
		}
	}
}
