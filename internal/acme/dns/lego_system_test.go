//go:build system

package dns

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A provider of lego's finds the zone at the configured DNS server, and adds and removes the record. Cloudflare's API is played by the test.
func TestCloudflare(t *testing.T) {
	dns := weirtest.Knot(t, weirtest.DNSZone{Origin: "example.test", Records: "www A 127.0.0.1"})
	var mu sync.Mutex
	var calls []string
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var sent struct{ Type, Name, Content string }
		_ = json.NewDecoder(r.Body).Decode(&sent) // only POST has a body
		mu.Lock()
		calls = append(calls, fmt.Sprintf("%s %s?%s %s %s %s", r.Method, r.URL.Path, r.URL.Query().Get("name"), sent.Type, sent.Name, sent.Content))
		mu.Unlock()
		w.Header().Set("Content-Type", "application/json")
		if r.Method == http.MethodGet {
			fmt.Fprint(w, `{"success":true,"result":[{"id":"zone-1","name":"example.test"}],"result_info":{"page":1,"per_page":50,"count":1,"total_count":1,"total_pages":1}}`)
			return
		}
		fmt.Fprint(w, `{"success":true,"result":{"id":"record-1"}}`)
	}))
	defer api.Close()
	t.Setenv("CLOUDFLARE_DNS_API_TOKEN", "secret")
	t.Setenv("CLOUDFLARE_BASE_URL", api.URL)
	s, err := NewSolver(t.Context(), &Challenge{Provider: "cloudflare", Resolvers: []string{dns.Addr}, SkipChecks: true}, weirtest.DialLocalCA)
	if err != nil {
		t.Fatal(err)
	}
	remove, err := s.Present(t.Context(), "www.example.test", "token.print")
	if err != nil {
		t.Fatal(err)
	}
	remove()
	sum := sha256.Sum256([]byte("token.print"))
	value := base64.RawURLEncoding.EncodeToString(sum[:])
	want := []string{
		"GET /zones?example.test   ",
		fmt.Sprintf("POST /zones/zone-1/dns_records? TXT _acme-challenge.www.example.test %q", value),
		"DELETE /zones/zone-1/dns_records/record-1?   ",
	}
	for _, call := range want {
		if !slices.Contains(calls, call) {
			t.Errorf("no %q in %q", call, calls)
		}
	}
}
