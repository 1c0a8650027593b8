package l7test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// loginConn is the state of a connection.
type loginConn struct {
	challenged bool
	user       string
}

type loginKey struct{}

// loginHandler authenticates connections as NTLM does: "hello" gets a challenge, and "proof-NAME" on the same connection logs NAME in for
// all further requests. Other requests get the name, or 401.
func loginHandler(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	c := r.Context().Value(loginKey{}).(*loginConn)
	scheme, said, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	user, proof := strings.CutPrefix(said, "proof-")
	switch {
	case said == "hello":
		c.user, c.challenged = "", true
		w.Header().Set("WWW-Authenticate", scheme+" challenge")
		w.WriteHeader(401)
		return
	case proof && c.challenged:
		c.user, c.challenged = user, false
	case proof:
		w.WriteHeader(400)
		return
	}
	if c.user == "" {
		w.Header().Add("WWW-Authenticate", `Basic realm="a, b"`)
		w.Header().Add("WWW-Authenticate", "Negotiate, NTLM")
		w.WriteHeader(401)
		return
	}
	_, _ = io.WriteString(w, c.user)
}

// LoginServer starts a server with loginHandler. It skips a PROXY header.
func LoginServer(t testing.TB, secure bool) *weirtest.Backend {
	t.Helper()
	s := httptest.NewUnstartedServer(http.HandlerFunc(loginHandler))
	s.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, loginKey{}, new(loginConn))
	}
	s.EnableHTTP2 = secure
	if secure {
		s.StartTLS()
	} else {
		s.Start()
	}
	t.Cleanup(s.Close)
	inner := s.Listener.Addr().String()
	return weirtest.Serve(t, func(c net.Conn) {
		r := bufio.NewReader(c)
		if b, _ := r.Peek(5); bytes.Equal(b, []byte("PROXY")) {
			_, _ = r.ReadString('\n')
		}
		to, err := net.Dial("tcp", inner)
		if err != nil {
			return
		}
		defer to.Close()
		go func() {
			_, _ = io.Copy(to, r)
			_ = to.(*net.TCPConn).CloseWrite()
		}()
		_, _ = io.Copy(c, to)
	})
}

// Ask sends a request with credentials, which may be empty, and returns the status and the body.
func Ask(t testing.TB, c *http.Client, method, url, credentials string) string {
	t.Helper()
	var body io.Reader
	if method == "POST" {
		body = strings.NewReader("content")
	}
	req, err := http.NewRequest(method, url, body)
	if err != nil {
		t.Fatal(err)
	}
	if credentials != "" {
		req.Header.Set("Authorization", credentials)
	}
	resp, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	said, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(fmt.Sprintf("%d %s", resp.StatusCode, said))
}
