//go:build system

package e2e_test

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// saying is the response body of /said, with nginx variables.
const saying = `"$request_method|$request_uri|$http_content_length|$http_x_test|$http_host|$http_x_forwarded_for|$http_x_forwarded_proto"`

// nodeApp is the same application in Node.
const nodeApp = `
const http = require('http');
const [host, port] = process.argv[2].split(':');
const streams = new Set();
http.createServer((req, res) => {
  const h = req.headers;
  switch (req.url.split('?')[0]) {
  case '/said':
    req.resume();
    req.on('end', () => res.end([req.method, req.url, h['content-length'] || '', h['x-test'] || '', h.host,
      h['x-forwarded-for'], h['x-forwarded-proto']].join('|')));
    break;
  case '/body':
    res.flushHeaders();
    req.pipe(res);
    break;
  case '/events':
    let sent = 0;
    const next = () => res.write('data: ' + sent++ + '\n\n');
    res.writeHead(200, {'Content-Type': 'text/event-stream'});
    streams.add(next);
    res.on('close', () => streams.delete(next));
    next();
    break;
  case '/next':
    for (const next of streams) next();
    res.end();
    break;
  case '/half':
    res.writeHead(200, req.url.endsWith('length') ? {'Content-Length': 1000} : {});
    res.write('half of it');
    break;
  }
}).listen(port, host);
`

// nginxApp is the same application in nginx. It proxies the streaming parts to another server and stores uploads under
// /files.
func nginxApp(t *testing.T, behind string) string {
	t.Helper()
	files, err := os.MkdirTemp("", "weir-e2e-")
	if err == nil {
		err = os.Chmod(files, 0o777) // the worker may run as another user, without access to t.TempDir
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(files) })
	addr := weirtest.FreeAddr(t)
	weirtest.Nginx(t, weirtest.NginxOptions{Listen: []string{addr}, HTTP: fmt.Sprintf(`
client_max_body_size 0;
server {
  listen %s;
  location /said { return 200 %s; }
  location /files { root %s; dav_methods PUT DELETE; create_full_put_path on; }
  location / { proxy_pass http://%s; proxy_http_version 1.1; proxy_buffering off; proxy_request_buffering off; proxy_set_header Connection ""; }
}`, addr, saying, files, behind)})
	return addr
}

// TestBackends sends the same requests through one weir to three different servers.
func TestBackends(t *testing.T) {
	t.Parallel()
	inGo := goApp(t)
	inNode := weirtest.Node(t, nodeApp).Addr
	inNginx := nginxApp(t, inGo)
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers:
    go:    { rule: "Host(%[1]sgo.test%[1]s)", service: go }
    node:  { rule: "Host(%[1]snode.test%[1]s)", service: node }
    nginx: { rule: "Host(%[1]snginx.test%[1]s)", service: nginx }
  services:
    go:    { loadBalancer: { servers: [ %[2]s ] } }
    node:  { loadBalancer: { servers: [ %[3]s ] } }
    nginx: { loadBalancer: { servers: [ %[4]s ] } }
`, "`", urls(inGo), urls(inNode), urls(inNginx)))
	addr := addressOf(t, w, "web")
	for _, name := range []string{"go", "node", "nginx"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			host := name + ".test"
			t.Run("methods and headers", func(t *testing.T) { checkMethods(t, addr, host) })
			t.Run("bodies", func(t *testing.T) { checkBodies(t, addr, host, name == "nginx") })
			t.Run("events", func(t *testing.T) { checkEvents(t, addr, host) })
			if name != "nginx" { // nginx answers only after it has read the request
				t.Run("both ways at once", func(t *testing.T) { checkDuplex(t, addr, host) })
			}
		})
	}
	t.Cleanup(func() { // after the parallel subtests
		for _, name := range []string{"go", "node", "nginx"} {
			if n := answered(t, w, name, "5xx"); n != 0 {
				t.Errorf("%v answers of %s were errors", n, name)
			}
		}
	})
}

func checkMethods(t *testing.T, addr, host string) {
	c := browser(t)
	for _, method := range []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "PROPFIND"} {
		var body io.Reader
		length := ""
		if method == "POST" || method == "PUT" || method == "PATCH" {
			body, length = strings.NewReader("12345"), "5"
		}
		req := request(t, method, addr, host, "/said?a=%20b&c", body)
		req.Header.Set("X-Test", "one, two")
		req.Header.Set("X-Forwarded-For", "192.0.2.7") // must not be trusted
		resp, got := do(t, c, req)
		want := strings.Join([]string{method, "/said?a=%20b&c", length, "one, two", host, "127.0.0.1", "http"}, "|")
		if method == "HEAD" {
			want = ""
		}
		// net/http removes Content-Length from the header.
		if got = strings.Replace(got, "c||one", "c|"+length+"|one", 1); resp.StatusCode != 200 || got != want {
			t.Errorf("%s: status %d, %q, want %q", method, resp.StatusCode, got, want)
		}
	}
}

// checkBodies sends bodies of many sizes, with Content-Length and chunked, and compares what comes back.
func checkBodies(t *testing.T, addr, host string, keeps bool) {
	c := browser(t)
	for _, size := range []int{0, 1, 4096, 65535, 65537, 3 << 20} {
		load := make([]byte, size)
		_, _ = rand.Read(load) // never fails
		for name, body := range map[string]io.Reader{"length": bytes.NewReader(load), "chunked": io.MultiReader(bytes.NewReader(load))} {
			resp, got := do(t, c, request(t, "POST", addr, host, "/body", body))
			if resp.StatusCode != 200 || got != string(load) {
				t.Errorf("%s: of %d bytes come back %d, status %d", name, size, len(got), resp.StatusCode)
			}
		}
		if !keeps {
			continue
		}
		target := fmt.Sprint("/files/", size)
		if resp, body := do(t, c, request(t, "PUT", addr, host, target, bytes.NewReader(load))); resp.StatusCode/100 != 2 {
			t.Fatalf("PUT: status %d, %s", resp.StatusCode, body)
		}
		if resp, got := do(t, c, request(t, "GET", addr, host, target, nil)); resp.StatusCode != 200 || got != string(load) {
			t.Errorf("of a file of %d bytes come back %d, status %d", size, len(got), resp.StatusCode)
		}
		ranged := request(t, "GET", addr, host, target, nil)
		ranged.Header.Set("Range", "bytes=0-0")
		if resp, got := do(t, c, ranged); size > 0 && (resp.StatusCode != 206 || got != string(load[:1])) {
			t.Errorf("the first byte: status %d, %q", resp.StatusCode, got)
		}
		if resp, _ := do(t, c, request(t, "DELETE", addr, host, target, nil)); resp.StatusCode != 204 {
			t.Errorf("DELETE: status %d", resp.StatusCode)
		}
	}
}

// checkEvents triggers each event only after the previous one has arrived, so it fails if anything is buffered.
func checkEvents(t *testing.T, addr, host string) {
	c := browser(t)
	resp, err := c.Do(request(t, "GET", addr, host, "/events", nil))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	in := bufio.NewReader(resp.Body)
	for i := range 5 {
		for _, want := range []string{fmt.Sprintf("data: %d\n", i), "\n"} {
			if line, err := in.ReadString('\n'); err != nil || line != want {
				t.Fatalf("event %d: %q, %v", i, line, err)
			}
		}
		if next, _ := do(t, c, request(t, "POST", addr, host, "/next", nil)); next.StatusCode != 200 {
			t.Fatalf("next: status %d", next.StatusCode)
		}
	}
}

// checkDuplex sends each part of a body only after the previous one has come back.
func checkDuplex(t *testing.T, addr, host string) {
	body, pieces := io.Pipe()
	defer pieces.Close()
	started := make(chan *http.Response, 1)
	failed := make(chan error, 1)
	c := browser(t)
	req := request(t, "POST", addr, host, "/body", body)
	go func() {
		resp, err := c.Do(req)
		if err != nil {
			failed <- err
			return
		}
		started <- resp
	}()
	if _, err := io.WriteString(pieces, "piece 0\n"); err != nil {
		t.Fatal(err)
	}
	var resp *http.Response
	select {
	case resp = <-started:
	case err := <-failed:
		t.Fatal(err)
	}
	defer resp.Body.Close()
	in := bufio.NewReader(resp.Body)
	for i := range 5 {
		if line, err := in.ReadString('\n'); err != nil || line != fmt.Sprintf("piece %d\n", i) {
			t.Fatalf("piece %d: %q, %v", i, line, err)
		}
		if _, err := fmt.Fprintf(pieces, "piece %d\n", i+1); err != nil {
			t.Fatal(err)
		}
	}
	pieces.Close()
	if rest, err := io.ReadAll(in); err != nil || string(rest) != "piece 5\n" {
		t.Errorf("the rest is %q, %v", rest, err)
	}
}
