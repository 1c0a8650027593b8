package httpclient

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestClients(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/redirect":
			http.Redirect(w, r, "/", http.StatusFound)
		case "/large":
			w.Header().Set("X-Large", strings.Repeat("x", maxHeaderBytes))
		}
	}))
	defer server.Close()
	for _, tt := range []struct {
		name, path string
		client     *http.Client
		want       int // 0 = an error
	}{
		{"redirect returned", "/redirect", New(&http.Transport{}), 302},
		{"redirect followed", "/redirect", FollowingRedirects(&http.Transport{}), 200},
		{"default header limit", "/large", New(&http.Transport{}), 0},
		{"own header limit", "/large", New(&http.Transport{MaxResponseHeaderBytes: 2 * maxHeaderBytes}), 200},
	} {
		got := 0
		resp, err := tt.client.Get(server.URL + tt.path)
		if err == nil {
			got = resp.StatusCode
			resp.Body.Close()
		}
		if got != tt.want {
			t.Errorf("%s: status %d, error %v, want status %d", tt.name, got, err, tt.want)
		}
		tt.client.CloseIdleConnections()
	}
}
