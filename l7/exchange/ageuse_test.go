package exchange

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/weirlb/weir/l7/internal/l7test"
)

// The end of connections by their age loses no request of clients that use them, not even a POST, which they must not repeat. Other
// proxies have lost some: envoyproxy/envoy#34356, istio/istio#58429, grpc/grpc-go#2767.
func TestAgeLosesNoRequests(t *testing.T) {
	b := NewTestServer(t, Setup{Front: EntrypointOptions{MaxAge: 200 * time.Millisecond}, Backends: []netip.AddrPort{
		Backend(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) }),
	}})
	for name, protocols := range map[string]func(*http.Protocols){
		"HTTP/1.1": func(p *http.Protocols) { p.SetHTTP1(true) }, "HTTP/2": func(p *http.Protocols) { p.SetUnencryptedHTTP2(true) },
	} {
		t.Run(name, func(t *testing.T) {
			transport := &http.Transport{Protocols: new(http.Protocols)}
			protocols(transport.Protocols)
			var conns atomic.Int32
			var last sync.Map
			dialer := net.Dialer{}
			transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
				conns.Add(1)
				began := time.Now().UnixNano()
				c, err := dialer.DialContext(ctx, network, addr)
				if err == nil {
					last.Store(c, began) // it may be idle before its first request, too
				}
				return c, err
			}
			defer transport.CloseIdleConnections()
			var clients sync.WaitGroup
			for range 4 {
				clients.Go(func() {
					for conns.Load() < 8 { // until clients have connected again a few times
						var body io.Reader = strings.NewReader("hello")
						if name != "HTTP/2" { // there, GOAWAY tells the client which requests it may repeat
							body = io.MultiReader(body)
						}
						idle, err := post(t, &http.Client{Transport: transport}, "http://"+b.Addr+"/", body, &last)
						// An old connection of HTTP/1.1 that is idle for longer may end while a request is on its way.
						if err != nil && (idle < minTick || name == "HTTP/2") {
							t.Errorf("on a connection that was idle for %v: %v", idle, err)
							return
						}
					}
				})
			}
			clients.Wait()
		})
	}
}

// post sends "hello", and returns how long its connection may have been idle for weir: since the request before, as the client may have been late
// to read that one's response. last has when each connection was used last.
func post(t *testing.T, client *http.Client, url string, body io.Reader, last *sync.Map) (idle time.Duration, err error) {
	var since, sent atomic.Int64
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
		GotConn: func(i httptrace.GotConnInfo) {
			now := time.Now().UnixNano()
			if before, used := last.Swap(i.Conn, now); used {
				now = before.(int64)
			}
			since.Store(now)
		},
		WroteRequest: func(httptrace.WroteRequestInfo) { sent.Store(time.Now().UnixNano()) },
	})
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, body)
	if err != nil {
		t.Error(err)
		return 0, nil
	}
	answer, err := client.Do(r)
	sent.CompareAndSwap(0, time.Now().UnixNano()) // the connection has ended meanwhile
	idle = time.Duration(sent.Load() - since.Load())
	if err != nil {
		return idle, err
	}
	defer answer.Body.Close()
	if got, err := io.ReadAll(answer.Body); string(got) != "hello" || err != nil {
		t.Errorf("%d %q, %v", answer.StatusCode, got, err)
	}
	return idle, nil
}
