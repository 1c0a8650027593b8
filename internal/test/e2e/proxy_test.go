package e2e_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// startReady starts weir with additional environment variables, and returns its admin address once it is ready.
func startReady(t *testing.T, env []string, args ...string) (admin string) {
	t.Helper()
	admin = weirtest.FreeAddr(t)
	args = slices.Concat([]string{"-c", `exec env "$@"`, "sh", "TMPDIR=" + t.TempDir()}, env,
		[]string{weirtest.Binary(t)}, args, []string{"--admin.address", admin})
	p := weirtest.Start(t, "sh", args, func() bool { return weir(t, "health", "--admin", admin).code == 0 })
	t.Cleanup(p.Kill) // a graceful stop would wait for UDP flows
	return admin
}

// namedSite starts an HTTP server that responds with its name.
func namedSite(t *testing.T, name string) *httptest.Server {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, name) }))
	t.Cleanup(s.Close)
	return s
}

// fetchLocally requests a URL from 127.0.0.1, whichever host it names, and follows redirects.
func fetchLocally(config *tls.Config, url string) (*http.Response, string, error) {
	client := &http.Client{Timeout: soon, Transport: &http.Transport{
		TLSClientConfig: config, DisableKeepAlives: true,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(address)
			return new(net.Dialer).DialContext(ctx, network, "127.0.0.1:"+port)
		},
	}}
	resp, err := client.Get(url)
	if err != nil {
		return nil, "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp, string(body), err
}

// TestProxyHTTPS runs the same checks on weir proxy and on the configuration that it prints.
func TestProxyHTTPS(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"proxy", "printed"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			env := []string{"STATE_DIRECTORY=" + t.TempDir(), "SUDO_USER="}
			output := func(args ...string) string {
				cmd := exec.Command(weirtest.Binary(t), args...)
				cmd.Env = env
				return resultOf(t, cmd).stdout
			}
			blue, green := namedSite(t, "blue"), namedSite(t, "green")
			host, plain := fmt.Sprint("app.localhost:", weirtest.FreePort(t)), fmt.Sprint(weirtest.FreePort(t))
			args := []string{"proxy", "--from", host, "--http-port", plain, "--to", blue.URL, "--to", green.URL}
			if mode == "printed" {
				args = []string{"run", writeConfig(t, output(append(args, "--print")...))}
			}
			admin := startReady(t, env, args...)
			trusted := &tls.Config{RootCAs: x509.NewCertPool()}
			trusted.RootCAs.AppendCertsFromPEM([]byte(output("trust", "--print")))
			get := func(url string) string {
				resp, body, err := fetchLocally(trusted, url)
				if err != nil || resp.TLS == nil || resp.StatusCode != http.StatusOK {
					t.Fatalf("%s: %v, %+v", url, err, resp)
				}
				return body
			}
			seen := map[string]bool{}
			weirtest.Eventually(t, soon, func() bool {
				seen[get("https://"+host)] = true
				return seen["blue"] && seen["green"]
			}, "both servers respond")
			green.Close()
			for _, url := range []string{"https://" + host, "http://" + host, "http://app.localhost:" + plain} {
				if got := get(url) + get(url); got != "blueblue" {
					t.Errorf("%s with a failed server: %s", url, got)
				}
			}
			weirtest.Eventually(t, soon, func() bool {
				first := `^Problems:\n +down +server ` + green.Listener.Addr().String() + ` of app: .*connection refused`
				return regexp.MustCompile(first).MatchString(weir(t, "status", "--admin", admin).stdout)
			}, "weir status begins with the failed server")
		})
	}
}

func TestProxyPlain(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T, scheme string, servers ...string) string {
		t.Parallel()
		address := weirtest.FreeAddr(t)
		args := []string{"proxy", "--from", scheme + "://" + address}
		for _, server := range servers {
			args = append(args, "--to", server)
		}
		startReady(t, []string{"STATE_DIRECTORY=" + t.TempDir()}, args...)
		return address
	}
	t.Run("http", func(t *testing.T) {
		address := start(t, "http", weirtest.Refused(t), namedSite(t, "blue").URL)
		if _, body, err := fetchLocally(nil, "http://"+address); body != "blue" {
			t.Errorf("%q, %v", body, err)
		}
	})
	t.Run("tcp", func(t *testing.T) {
		conn := dial(t, start(t, "tcp", weirtest.Refused(t), weirtest.Serve(t, weirtest.Echo).Addr))
		if got := ask(t, conn, "hello"); got != "hello" {
			t.Errorf("got %q", got)
		}
	})
	t.Run("udp", func(t *testing.T) {
		conn, err := net.Dial("udp", start(t, "udp", weirtest.RefusedUDP(t), weirtest.EchoUDP(t).Addr))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		weirtest.Eventually(t, soon, func() bool { // a datagram to the closed port is lost
			_ = conn.SetDeadline(time.Now().Add(200 * time.Millisecond))
			_, _ = io.WriteString(conn, "hello") // a failure shows as a missing response
			response := make([]byte, 64)
			n, _ := conn.Read(response)
			return string(response[:n]) == "hello"
		}, "the flow reaches the working server")
	})
}
