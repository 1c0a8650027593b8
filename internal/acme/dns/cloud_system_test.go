//go:build system

package dns

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestClouds checks against a stand-in that the variables reach the vendors' libraries: each provider must log in with
// the secret and then send the record. HTTPS_PROXY leads all requests to the stand-in.
func TestClouds(t *testing.T) {
	if !weirtest.Isolated(t) {
		return
	}
	var written atomic.Bool
	ca := weirtest.CA(t)
	api := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { serveClouds(w, r, &written) }))
	api.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Server("*.googleapis.com", "login.microsoftonline.com", "management.azure.com", "*.eu.ovhcloud.com", "*.ca.ovhcloud.com").TLS}}
	api.StartTLS()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		client, _, _ := http.NewResponseController(w).Hijack()
		defer client.Close()
		if server, err := net.Dial("tcp", api.Listener.Addr().String()); err == nil {
			fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
			go io.Copy(server, client)
			_, _ = io.Copy(client, server)
		}
	}))
	setenv(t, "HTTPS_PROXY", proxy.URL, "SSL_CERT_FILE", ca.File, "HOME", t.TempDir(), "GCE_METADATA_HOST", weirtest.Refused(t), "AZURE_TENANT_ID", "tenant", "AZURE_CLIENT_ID", "id")
	secret, user := filepath.Join(t.TempDir(), "secret"), filepath.Join(t.TempDir(), "user.json")
	writeFile(t, secret, "\ufeffsesame\r\n")
	writeFile(t, user, "\ufeff"+`{"type":"authorized_user","client_id":"id","client_secret":"x","refresh_token":"sesame","quota_project_id":"shop"}`)
	for _, tt := range [][]string{
		{"azure", "AZURE_CLIENT_SECRET_FILE", secret},
		{"azuredns", "AZURE_FEDERATED_TOKEN", "sesame", "AZURE_ZONE_NAME", "example."},
		{"azuredns", "AZURE_OIDC_TOKEN_FILE_PATH", secret, "AZURE_AUTH_METHOD", "oidc"},
		{"gcloud", "GOOGLE_APPLICATION_CREDENTIALS", user},
		{"gcloud", "GCE_IMPERSONATE_SERVICE_ACCOUNT", "dns", "GCE_SERVICE_ACCOUNT_FILE", user},
		{"gcloud", "GCE_ACCESS_TOKEN", "granted", "GCE_PROJECT", "shop"},
		{"ovh", "OVH_ACCESS_TOKEN", "granted"},
		{"ovh", "OVH_CLIENT_SECRET_FILE", secret, "OVH_CLIENT_ID", "id"},
		{"ovh", "OVH_ENDPOINT", "https://eu.api.ovh.com/1.0", "OVH_CLIENT_ID", "id", "OVH_CLIENT_SECRET", "sesame"},
		{"ovh", "OVH_ENDPOINT", "https://ca.api.ovh.com/1.0/", "OVH_CLIENT_ID", "id", "OVH_CLIENT_SECRET", "sesame"},
		{"ovh", "OVH_CONSUMER_KEY_FILE", secret, "OVH_APPLICATION_KEY", "key", "OVH_APPLICATION_SECRET", "x"},
	} {
		t.Run(tt[1], func(t *testing.T) {
			written.Store(false)
			if _, err := newTestSolver(t, tt[0], tt[1:]...).Present(t.Context(), "a.example", "t.p"); err != nil || !written.Load() {
				t.Errorf("the record was not written: %v", err)
			}
		})
	}
}

func serveClouds(w http.ResponseWriter, r *http.Request, written *atomic.Bool) {
	const login = "https://login.microsoftonline.com/tenant"
	w.Header().Set("Content-Type", "application/json")
	body, _ := io.ReadAll(r.Body)
	switch at := func(suffix string) bool { return strings.HasSuffix(r.URL.Path, suffix) }; {
	case at("/discovery/instance"), at("/openid-configuration"):
		fmt.Fprintf(w, `{"tenant_discovery_endpoint":"%[1]s/openid-configuration","token_endpoint":"%[1]s/token","authorization_endpoint":"%[1]s/authorize","issuer":"%[1]s/v2.0"}`, login)
	case at("/auth/time"):
		fmt.Fprint(w, 1)
	case at("/token") && strings.Contains(string(body)+"&", "=sesame&"):
		fmt.Fprint(w, `{"access_token":"granted","token_type":"Bearer","expires_in":3600}`)
	case r.Header.Get("Authorization") != "Bearer granted" && r.Header.Get("X-Ovh-Consumer") != "sesame":
		http.Error(w, "{}", http.StatusForbidden)
	case at("/dns:generateAccessToken"):
		fmt.Fprint(w, `{"accessToken":"granted","expireTime":"2099-01-01T00:00:00Z"}`)
	case at("/projects/shop/managedZones"):
		fmt.Fprint(w, `{"managedZones":[{"name":"zone"}]}`)
	case at("/resources"):
		fmt.Fprint(w, `{"totalRecords":1,"data":[{"subscriptionId":"s","resourceGroup":"g","name":"example"}]}`)
	case strings.Contains(string(body), testValue):
		written.Store(true)
		fallthrough
	default:
		fmt.Fprint(w, `{"status":"done"}`)
	}
}
