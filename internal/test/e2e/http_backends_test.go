package e2e_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// goApp starts the test application in Go. /said describes the request, /body returns the request body as it arrives, and
// /events sends a server-sent event for each POST to /next.
func goApp(t *testing.T) string {
	t.Helper()
	next := make(chan struct{})
	mux := http.NewServeMux()
	mux.HandleFunc("/said", func(w http.ResponseWriter, r *http.Request) {
		h := r.Header
		fmt.Fprintf(w, "%s|%s|%s|%s|%s|%s|%s", r.Method, r.RequestURI, h.Get("Content-Length"), h.Get("X-Test"), r.Host,
			h.Get("X-Forwarded-For"), h.Get("X-Forwarded-Proto"))
	})
	mux.HandleFunc("/body", sendBack)
	mux.HandleFunc("/events", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		for i := 0; ; i++ {
			fmt.Fprintf(w, "data: %d\n\n", i)
			_ = http.NewResponseController(w).Flush()
			select {
			case <-next:
			case <-r.Context().Done():
				return
			}
		}
	})
	mux.HandleFunc("/next", func(w http.ResponseWriter, r *http.Request) {
		select {
		case next <- struct{}{}:
		case <-r.Context().Done():
		}
	})
	return serveHTTP(t, mux.ServeHTTP)
}

// sendBack returns the request body as it arrives.
func sendBack(w http.ResponseWriter, r *http.Request) {
	out := http.NewResponseController(w)
	_ = out.EnableFullDuplex()
	b := make([]byte, 1<<16)
	for {
		n, err := r.Body.Read(b)
		_, _ = w.Write(b[:n])
		_ = out.Flush()
		if err != nil {
			return
		}
	}
}

// request returns a request to addr for another host.
func request(t *testing.T, method, addr, host, target string, body io.Reader) *http.Request {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+addr+target, body)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = host
	return req
}

// do sends a request and returns the complete response.
func do(t *testing.T, c *http.Client, req *http.Request) (*http.Response, string) {
	t.Helper()
	resp, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatalf("%s %s: %v", req.Method, req.URL, err)
	}
	return resp, string(body)
}

// TestTrailersAndRepeatedFields checks that repeated header fields, chunk extensions and trailers arrive byte for byte, in
// order and with unchanged case.
func TestTrailersAndRepeatedFields(t *testing.T) {
	t.Parallel()
	const (
		body   = "3\r\none\r\n3;a=b\r\ntwo\r\n0\r\nX-Sum: 6\r\n\r\n"
		fields = "X-a: 1\r\nCOOKIE: a=1\r\nx-A: 2\r\nCookie: b=2\r\nX-A:   3\r\n"
		answer = "HTTP/1.1 200 Fine\r\nDate: Fri, 18 Dec 2026 12:00:00 GMT\r\nset-cookie: a=1\r\nX-Between: yes\r\nSet-Cookie: b=2\r\nTrailer: X-Sum\r\nTransfer-Encoding: chunked\r\n\r\n"
	)
	got := make(chan string, 1)
	server := weirtest.Serve(t, func(conn net.Conn) {
		in := bufio.NewReader(conn)
		var text strings.Builder
		for !strings.HasSuffix(text.String(), "X-Sum: 6\r\n\r\n") {
			b, err := in.ReadByte()
			if err != nil {
				break
			}
			text.WriteByte(b)
		}
		got <- text.String()
		_, _ = io.WriteString(conn, answer+body)
	})
	w := weirtest.Weir(t, site("", "", server.Addr))
	const begin = "POST /x HTTP/1.1\r\nHost: A.test:80\r\n" + fields
	back := rawHTTP(t, addressOf(t, w, "web"), begin+"Trailer: X-Sum\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n"+body)
	there := within(t, got, "the request arrives")
	// The client's fields are together and unchanged; weir's own follow.
	if !strings.HasPrefix(there, begin) || !strings.HasSuffix(there, "\r\n\r\n"+body) || strings.Contains(there, "Connection") {
		t.Errorf("the server got\n%s", there)
	}
	if want := strings.TrimSuffix(answer, "\r\n") + "Connection: close\r\n\r\n" + body; back != want {
		t.Errorf("the client got\n%q, want\n%q", back, want)
	}
}
