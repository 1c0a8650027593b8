package server

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// httpEntry is an entrypoint with its own router and service.
type httpEntry struct{ name, addr, middleware string }

func httpEntries(server string, entries ...httpEntry) string {
	var entrypoints, routers, services string
	for _, e := range entries {
		entrypoints += fmt.Sprintf("%s: { address: %q }, ", e.name, e.addr)
		routers += fmt.Sprintf("%[1]s: { rule: \"PathPrefix(`/`)\", entryPoints: [%[1]s], service: %[1]s, middlewares: [%s] }, ",
			e.name, e.middleware)
		services += fmt.Sprintf(`%s: { loadBalancer: { servers: [ { url: "http://%s" } ]%s } }, `, e.name, server, weirtest.LongTimeouts(""))
	}
	return fmt.Sprintf("entryPoints: { %s}\nhttp: { routers: { %s}, services: { %s}, ", entrypoints, routers, services) +
		"middlewares: { deny: { ipAllowList: { sourceRange: [ 192.0.2.0/24 ] } } } }\n"
}

func TestMergeAndSplitKeepWebSockets(t *testing.T) {
	t.Parallel()
	server, port := weirtest.Serve(t, echoAfterUpgrade).Addr, fmt.Sprint(":", weirtest.FreePort(t))
	one, two, all := httpEntry{"one", "127.0.0.1" + port, ""}, httpEntry{"two", "127.0.0.2" + port, ""}, httpEntry{"all", port, ""}
	r := start(t, httpEntries(server, one, two))
	clients := []*lineClient{dial(t, one.addr), dial(t, two.addr)}
	for _, c := range clients {
		fmt.Fprint(c, "GET / HTTP/1.1\r\nHost: app\r\n"+upgradeHeaders)
		if status, _ := c.answer(); status != http.StatusSwitchingProtocols {
			t.Fatalf("status %d, want 101", status)
		}
	}
	const frame = "\x81\x03hi" // say adds the third byte
	for _, entries := range [][]httpEntry{{all}, {one, two}, {all}} {
		r.mustReload(httpEntries(server, entries...))
		r.endDraining()
		for _, c := range clients {
			if got := c.say(frame); got != frame {
				t.Fatalf("got %q, want %q", got, frame)
			}
		}
		for _, e := range entries {
			if got, want := r.serverOf(e.name, server).Active, int64(2/len(entries)); got != want {
				t.Errorf("the server of %s has %d connections, want %d", e.name, got, want)
			}
		}
	}
	two.middleware = "deny"
	r.mustReload(httpEntries(server, one, two))
	r.endDraining()
	clients[1].waitClosed()
}

func TestMergeKeepsEventStreams(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"http://", "h2c://"} {
		merged := make(chan struct{})
		app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			w.(http.Flusher).Flush()
			select {
			case <-merged:
				fmt.Fprint(w, "event")
			case <-req.Context().Done():
			}
		}))
		app.Config.Protocols = new(http.Protocols)
		app.Config.Protocols.SetHTTP1(true)
		app.Config.Protocols.SetUnencryptedHTTP2(true)
		app.Start()
		t.Cleanup(app.Close)
		config := func(entries ...httpEntry) string {
			return strings.ReplaceAll(httpEntries(app.Listener.Addr().String(), entries...), "http://", scheme)
		}
		port := fmt.Sprint(":", weirtest.FreePort(t))
		r := start(t, config(httpEntry{"one", "127.0.0.1" + port, ""}, httpEntry{"two", "127.0.0.2" + port, ""}))
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		res, err := client.Get("http://127.0.0.2" + port)
		if err != nil {
			t.Fatal(err)
		}
		r.mustReload(config(httpEntry{"one", port, ""}))
		r.endDraining()
		close(merged)
		if got, err := io.ReadAll(res.Body); string(got) != "event" || err != nil {
			t.Errorf("%s: got %q and %v, want the event", scheme, got, err)
		}
		res.Body.Close()
	}
}

func TestMovedHTTPConnectionsUseTheirNewRouters(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer app.Close()
	for _, h2 := range []bool{false, true} {
		server, port := app.Listener.Addr().String(), fmt.Sprint(":", weirtest.FreePort(t))
		merged := httpEntries(server, httpEntry{"all", port, ""})
		r := start(t, merged)
		transport := &http.Transport{Protocols: new(http.Protocols)}
		transport.Protocols.SetHTTP1(!h2)
		transport.Protocols.SetUnencryptedHTTP2(h2)
		conn, err := transport.NewClientConn(t.Context(), "http", "127.0.0.2"+port)
		if err != nil {
			t.Fatal(err)
		}
		expect := func(status int) {
			t.Helper()
			r.endDraining()
			req, _ := http.NewRequest(http.MethodGet, "http://app/", nil)
			res, err := conn.RoundTrip(req)
			if err != nil || res.StatusCode != status {
				t.Fatalf("HTTP/2 %t: got %v and %v, want status %d", h2, res, err, status)
			}
			_, _ = io.Copy(io.Discard, res.Body)
			res.Body.Close()
		}
		expect(http.StatusOK)
		r.mustReload(httpEntries(server, httpEntry{"one", "127.0.0.1" + port, ""}, httpEntry{"two", "127.0.0.2" + port, "deny"}))
		expect(http.StatusForbidden)
		r.mustReload(merged)
		expect(http.StatusOK)
		conn.Close()
	}
}
