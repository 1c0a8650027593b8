package admin

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin/internal/peer"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// connected returns both ends of a TCP connection on loopback.
func connected(t *testing.T, address string) (client, server *net.TCPConn) {
	t.Helper()
	ln, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	c, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	s, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = c.Close(), s.Close() })
	return c.(*net.TCPConn), s.(*net.TCPConn)
}

// requestOn returns a request as net/http makes it for an accepted connection.
func requestOn(t *testing.T, accepted net.Conn) *http.Request {
	ctx := context.WithValue(withPeer(t.Context(), accepted), http.LocalAddrContextKey, accepted.LocalAddr())
	r := httptest.NewRequestWithContext(ctx, "GET", "/", nil)
	r.RemoteAddr = accepted.RemoteAddr().String()
	return r
}

func markTest(t *testing.T) { t.Cleanup(MarkProcess(slog.New(slog.DiscardHandler))) }

func TestLocalUserIsPrivileged(t *testing.T) {
	for header, want := range map[string]bool{"Accept": true, "X-Forwarded-For": false, "Forwarded": false} {
		_, server := connected(t, "127.0.0.1:0")
		r := requestOn(t, server)
		r.Header.Set(header, "x")
		if u, err := anonymous(r); err != nil || u.role != RoleFull || u.privileged != want {
			t.Errorf("with %s: %+v, %v", header, u, err)
		}
	}
}

// A request can outlive the socket that sent it. The kernel then reports root as the owner, or no socket at all.
func TestClosedPeerHasNoPermissions(t *testing.T) {
	check := func(name string, server net.Conn) {
		t.Helper()
		_ = server.SetReadDeadline(time.Now().Add(time.Minute))
		_, _ = server.Read(make([]byte, 1)) // until the end has arrived
		if u, err := anonymous(requestOn(t, server)); !errors.Is(err, peer.ErrClosed) {
			t.Errorf("%s: %+v, %v", name, u, err)
		}
	}
	client, server := connected(t, "127.0.0.1:0")
	_ = client.Close()
	check("closed", server)

	client, server = connected(t, "127.0.0.1:0")
	weirtest.Reset(client)
	check("reset", server)

	ln, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	c, err := net.Dial("unix", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
	s, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	check("Unix socket", s)
}

func TestHalfClosedPeerKeepsPermissions(t *testing.T) {
	client, server := connected(t, "127.0.0.1:0")
	_ = client.CloseWrite()
	if u, err := anonymous(requestOn(t, server)); err != nil || !u.privileged {
		t.Errorf("%+v, %v", u, err)
	}
}

func TestLocalAddressWithoutSocketHasNoPermissions(t *testing.T) {
	_, server := connected(t, "127.0.0.1:0")
	r := requestOn(t, server)
	r.RemoteAddr = "127.0.0.1:1"
	if u, err := anonymous(r); !errors.Is(err, peer.ErrNoSocket) {
		t.Errorf("%+v, %v", u, err)
	}
}

// Every route that is not public refuses a connection of this process, unless it has a credential.
func TestOwnConnectionsNeedALoginOnEveryRoute(t *testing.T) {
	markTest(t)
	access := threeTokens()
	access.Login = false
	for _, address := range []string{"127.0.0.1:0", "[::1]:0", "unix:" + filepath.Join(t.TempDir(), "s")} {
		o := Options{Weir: &fixed{state: busy()}, Access: access, Pprof: true}
		at := serve(t, address, o).Addr().String()
		if strings.HasPrefix(address, "unix:") {
			at = address
		}
		c, err := NewClient(at)
		if err != nil {
			t.Fatal(err)
		}
		defer c.http.CloseIdleConnections()
		status := func(method, path string, header ...string) int {
			r, _ := http.NewRequest(method, c.base+path, nil)
			if header != nil {
				r.Header.Set(header[0], header[1])
			}
			resp, err := c.http.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			return resp.StatusCode
		}
		for _, r := range append(New(o).routes(), profileRoutes...) {
			public := r.right == rightPage || r.right == rightProbe
			if got := status(r.method, strings.TrimSuffix(r.path, "{$}")); (got == http.StatusForbidden) == public {
				t.Errorf("%s: %s %s: status %d", address, r.method, r.path, got)
			}
		}
		for _, tt := range []struct {
			method, path string
			header       []string
			want         int
		}{
			{"GET", "/readyz?verbose", nil, 403},
			{"GET", "/version", bearer(viewToken), 200},
			{"POST", "/api/v1/reload", bearer(viewToken), 403},
			{"GET", "/version", bearer("wrong"), 401},
			{"GET", "/version", []string{processSecretHeader, "wrong"}, 403},
		} {
			if got := status(tt.method, tt.path, tt.header...); got != tt.want {
				t.Errorf("%s: %s with %q: status %d, want %d", address, tt.path, tt.header, got, tt.want)
			}
		}
		if _, err := c.Status(t.Context()); err != nil {
			t.Errorf("%s: a Client in this process: %v", address, err)
		}
	}
}
