//go:build system

package kubetest

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const (
	programs = "/opt/weir-test-deps/bin/"
	apiURL   = "https://10.99.0.1:6443"
	soon     = time.Minute

	kubeconfig = `
apiVersion: v1
kind: Config
clusters: [ { name: test, cluster: { server: "` + apiURL + `", insecure-skip-tls-verify: true } } ]
users: [ { name: admin, user: { token: admin } } ]
contexts: [ { name: test, context: { cluster: test, user: admin } } ]
current-context: test
`
)

// apiServer is a dual-stack API server with the namespaces shop and blog.
type apiServer struct {
	*weirtest.Process
	t      testing.TB
	cert   *weirtest.Certificate
	caFile string
	client *http.Client
}

func writeFile(t testing.TB, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func started(*weirtest.Process) bool { return true }

func startAPIServer(t testing.TB, h *weirtest.Host) *apiServer {
	ca := weirtest.CA(t)
	a := &apiServer{t: t, cert: ca.Server(h.Addr.String()), caFile: ca.File}
	a.client = &http.Client{Transport: &http.Transport{DialContext: h.Dial, TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}}}
	t.Cleanup(a.client.CloseIdleConnections)
	t.Cleanup(h.Start(programs+"etcd", []string{"--data-dir=etcd", "--unsafe-no-fsync"}, nil, started).Kill)
	a.Process = h.Start(programs+"kube-apiserver", []string{
		"--etcd-servers=http://127.0.0.1:2379", "--advertise-address=" + h.Addr.String(),
		"--tls-cert-file=" + a.cert.CertFile, "--tls-private-key-file=" + a.cert.KeyFile,
		"--service-account-key-file=" + a.cert.CertFile, "--service-account-signing-key-file=" + a.cert.KeyFile,
		"--service-account-issuer=https://weir.test", "--service-cluster-ip-range=10.96.0.0/16,fd00:96::/112",
		"--token-auth-file=" + writeFile(t, "tokens.csv", "admin,admin,1,system:masters\n"),
	}, []string{"GOGC=400"}, started)
	t.Cleanup(a.Kill)
	weirtest.Await(t, 5*soon, func() string {
		for _, path := range []string{"/readyz", "/api/v1/namespaces/default/services/kubernetes"} {
			if _, err := a.try(http.MethodGet, path, ""); err != nil {
				return err.Error()
			}
		}
		return ""
	})
	a.do(http.MethodPost, "/api/v1/namespaces", "metadata: { name: shop }")
	a.do(http.MethodPost, "/api/v1/namespaces", "metadata: { name: blog }")
	return a
}

// send sends an object, or a merge patch, that is written in YAML.
func (a *apiServer) send(ctx context.Context, method, path, object string) (*http.Response, error) {
	value := map[string]any{}
	if err := yaml.Unmarshal([]byte(object), &value); err != nil {
		return nil, err
	}
	body, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, method, apiURL+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer admin")
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}
	return a.client.Do(req)
}

func (a *apiServer) try(method, path, object string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), soon)
	defer cancel()
	resp, err := a.send(ctx, method, path, object)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s %s: %s", method, path, text)
	}
	return text, err
}

func (a *apiServer) do(method, path, object string) []byte {
	a.t.Helper()
	text, err := a.try(method, path, object)
	if err != nil {
		a.t.Fatal(err)
	}
	return text
}

// servicePath and the following functions take a key, NAMESPACE/NAME.
func servicePath(key string) string {
	return "/api/v1/namespaces/" + strings.Replace(key, "/", "/services/", 1)
}

func slicePath(key, family string) string {
	return "/apis/discovery.k8s.io/v1/namespaces/" + strings.Replace(key, "/", "/endpointslices/", 1) + "-" +
		strings.ToLower(family)
}

// createService creates a Service with the TCP and UDP port 80.
func (a *apiServer) createService(key, annotations, spec string) {
	a.t.Helper()
	a.do(http.MethodPost, filepath.Dir(servicePath(key)), fmt.Sprintf(`
metadata: { name: %s, annotations: { %s } }
spec: { type: LoadBalancer, loadBalancerClass: weir, ports: [ { name: tcp, port: 80 }, { name: udp, port: 80, protocol: UDP } ], %s }
`, filepath.Base(key), annotations, spec))
}

// createEndpoints creates a slice whose endpoints listen on podPort.
func (a *apiServer) createEndpoints(key, family string, endpoints ...string) {
	a.t.Helper()
	path := slicePath(key, family)
	a.do(http.MethodPost, filepath.Dir(path), fmt.Sprintf(`
metadata: { name: %s, labels: { kubernetes.io/service-name: %s } }
addressType: %s
endpoints: [ %s ]
ports: [ { name: tcp, port: %d }, { name: udp, port: %[5]d, protocol: UDP } ]
`, filepath.Base(path), filepath.Base(key), family, strings.Join(endpoints, ", "), podPort))
}

func (a *apiServer) setEndpoints(key string, endpoints ...string) {
	a.t.Helper()
	a.do(http.MethodPatch, slicePath(key, "IPv4"), "endpoints: [ "+strings.Join(endpoints, ", ")+" ]")
}

type service struct {
	Metadata struct{ UID, Namespace, Name, ResourceVersion string }
	Spec     struct {
		Type  string
		Ports []struct{ NodePort int }
	}
	Status struct {
		LoadBalancer struct{ Ingress []struct{ IP, IPMode string } }
		Conditions   []struct{ Status, Message string }
	}
}

func (s service) address() string {
	if len(s.Status.LoadBalancer.Ingress) == 0 {
		return ""
	}
	return s.Status.LoadBalancer.Ingress[0].IP
}

func (a *apiServer) service(key string) (s service) {
	a.t.Helper()
	if err := json.Unmarshal(a.do(http.MethodGet, servicePath(key), ""), &s); err != nil {
		a.t.Fatal(err)
	}
	return s
}

// await is like weirtest.Eventually for expensive conditions.
func await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	weirtest.Await(t, 2*soon, func() string {
		if holds() {
			return ""
		}
		return "waiting until " + what
	})
}

func (a *apiServer) awaitAddress(key string) (ip string) {
	a.t.Helper()
	await(a.t, key+" has an address", func() bool {
		ip = a.service(key).address()
		return ip != ""
	})
	return ip
}

func (a *apiServer) awaitEvent(key, text string) {
	a.t.Helper()
	path := "/api/v1/events?fieldSelector=involvedObject.uid=" + a.service(key).Metadata.UID
	await(a.t, key+" has an Event with "+text, func() bool {
		return bytes.Contains(a.do(http.MethodGet, path, ""), []byte(text))
	})
}
