package e2e_test

import (
	"bufio"
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestClientAborts closes client connections at every stage of a request. The server must notice, and the access log has the
// reason.
func TestClientAborts(t *testing.T) {
	t.Parallel()
	type visit struct{ path, end string }
	came, left := make(chan string, 8), make(chan visit, 8)
	app := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		came <- r.URL.Path
		switch r.URL.Path {
		case "/endless":
			for r.Context().Err() == nil {
				if _, err := w.Write(make([]byte, 1<<16)); err != nil {
					break
				}
			}
		case "/uploads":
			if _, err := io.Copy(io.Discard, r.Body); err != nil {
				left <- visit{r.URL.Path, "unexpected end"}
				return
			}
		default: // does not answer
			<-r.Context().Done()
		}
		left <- visit{r.URL.Path, "left"}
	})
	log := filepath.Join(t.TempDir(), "access.log")
	w := weirtest.Weir(t, "accessLog: { path: "+log+" }\n"+site("", "", app))
	addr := addressOf(t, w, "web")
	for _, tt := range []struct {
		name, send string
		read       int // bytes that the client reads before it closes
		end        string
		status     int // in the access log
	}{
		{"/silent", "GET /silent HTTP/1.1\r\nHost: a\r\n\r\n", 0, "left", 499},
		{"/endless", "GET /endless HTTP/1.1\r\nHost: a\r\n\r\n", 1 << 20, "left", 200},
		{"/uploads", "POST /uploads HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000\r\n\r\nbegun", 0, "unexpected end", 499},
		{"/uploads", "POST /uploads HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nbegun\r\n", 0, "unexpected end", 499},
	} {
		for _, how := range []string{"reset", "close"} {
			t.Run(how+tt.name, func(t *testing.T) {
				conn := dial(t, addr)
				send(t, conn, tt.send)
				within(t, came, "the request reaches the server")
				if _, err := io.CopyN(io.Discard, conn, int64(tt.read)); err != nil {
					t.Fatal(err)
				}
				before := len(readRequests(t, log))
				if how == "reset" {
					resetByClose(t, conn)
				} else {
					conn.Close()
				}
				if v := within(t, left, "the server notices the closed connection"); v != (visit{tt.name, tt.end}) {
					t.Errorf("the server sees %+v", v)
				}
				weirtest.Eventually(t, soon, func() bool { return len(readRequests(t, log)) > before }, "the request is in the access log")
				if r := readRequests(t, log)[before]; r.DownstreamStatus != tt.status || r.Reason != "client-abort" || r.EndedBy != "client" {
					t.Errorf("the log says %+v, want status %d", r, tt.status)
				}
			})
		}
	}
	awaitMetric(t, w, "weir_active_connections", 0)
	if b := backendAt(t, w, app); b.Active != 0 {
		t.Errorf("%d requests are still active on the server", b.Active)
	}
}

// TestEarlyAnswers checks that the client gets a response sent before the request was read completely.
func TestEarlyAnswers(t *testing.T) {
	t.Parallel()
	server := weirtest.Serve(t, weirtest.Answer("HTTP/1.1 403 Forbidden\r\nContent-Length: 3\r\nConnection: close\r\n\r\nno\n"))
	w := weirtest.Weir(t, site("", "", server.Addr))
	conn := dial(t, addressOf(t, w, "web"))
	send(t, conn, "POST /early HTTP/1.1\r\nHost: a\r\nContent-Length: 10000000\r\n\r\nbegun")
	resp, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: "POST"})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != 403 || string(body) != "no\n" {
		t.Errorf("status %d, %q, %v", resp.StatusCode, body, err)
	}
	// The rest of the body was not read, so the connection must be closed.
	if _, err := conn.Read(make([]byte, 1)); err == nil || (isTimeout(err) && !errors.Is(err, io.EOF)) {
		t.Errorf("the connection stays open: %v", err)
	}
}
