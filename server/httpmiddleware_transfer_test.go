package server

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/exchange"
)

const transferSecret = "0123456789abcdef0123456789abcdef"

// transparentMiddlewares has options for every kind of middleware with which it passes a response on unchanged.
var transparentMiddlewares = map[string]string{
	"addPrefix":         "prefix: /a",
	"anyOf":             "middlewares: [ forwardAuth, ipAllowList ]",
	"basicAuth":         "users: [ 'ann:{SHA}PLzZCtxLGSqHpiWFC38jHK3fDrM=' ]",
	"blockPath":         "regex: [ ^/none ]",
	"buffering":         "maxResponseBodyBytes: 1000000",
	"chain":             "middlewares: [ plugin, compress, rewriteBody, retry, buffering ]",
	"circuitBreaker":    "expression: 'ResponseCodeRatio(418, 419, 0, 600) > 0.5'",
	"compress":          "",
	"contentType":       "",
	"crowdSec":          "mode: appsec, key: a, timeout: 1m, appSec: { url: BACKEND/allow }",
	"digestAuth":        "users: [ 'ann:traefik:" + transferSecret + "' ]",
	"encodedCharacters": "",
	"errors":            "status: [ 200 ], service: web",
	"forwardAuth":       "address: BACKEND/allow",
	"geoBlock":          "allowedCountries: [ DE ], allowPrivate: true, sourceHeader: A",
	"grpcWeb":           "",
	"headers":           "frameDeny: true",
	"inFlightReq":       "amount: 100",
	"ipAllowList":       "sourceRange: [ 127.0.0.1 ]",
	"ipDenyList":        "sourceRange: [ 192.0.2.1 ]",
	"jwt":               "header: Token, keys: [ { secret: " + transferSecret + " } ]",
	"passTLSClientCert": "pem: true",
	"plugin":            "pass: {}",
	"rateLimit":         "average: 1000, burst: 1000",
	"realIP":            "header: A",
	"redirectRegex":     "regex: ^none, replacement: /",
	"redirectScheme":    "scheme: https",
	"replacePath":       "path: /a",
	"replacePathRegex":  "regex: ^/r, replacement: /a",
	"requestID":         "",
	"retry":             "attempts: 2",
	"rewriteBody":       "rewrites: [ { regex: '(777)', replacement: $1 } ]",
	"rewriteHeaders":    "response: [ { header: A, regex: a } ]",
	"rules":             "response: [ { headers: { A: '{path}' } } ]",
	"stripPrefix":       "prefixes: [ /strip ]",
	"stripPrefixRegex":  "regex: [ ^/strip ]",
	"timeout":           "total: 1m",
}

// TestEveryMiddlewareDeliversWholeResponses sends concurrent requests with small windows, and cancels some of them.
func TestEveryMiddlewareDeliversWholeResponses(t *testing.T) {
	t.Parallel()
	var content []byte
	for i := 0; len(content) < 200_000; i++ {
		content = fmt.Appendln(content, i*i)
	}
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("sized") {
			w.Header().Set("Content-Length", fmt.Sprint(len(content)))
		}
		if r.URL.Path != "/allow" {
			_, _ = w.Write(content)
		}
	}))
	defer backend.Close()
	ca := weirtest.CA(t)
	r := launchWith(t, transferConfig(t, backend.URL, ca.Server("a.example")), map[string]MiddlewareFactory{
		"pass": func(name string, _ json.RawMessage) (*exchange.Middleware, error) {
			return exchange.Wrap(name, exchange.NextHandler()), nil
		},
	})
	<-r.Ready()
	token := weirtest.Token(t, "HS256", []byte(transferSecret), "", weirtest.Claims(nil))
	for version, transport := range narrowTransports(t, &tls.Config{RootCAs: ca.Pool(), ServerName: "a.example"}) {
		for kind := range transparentMiddlewares {
			var all sync.WaitGroup
			for _, query := range []string{"sized", "sized", "chunked", "sized&cancel", "chunked&cancel"} {
				all.Go(func() {
					got, err := readInPieces(transport, "https://"+r.addr("web")+"/"+kind+"?"+query, token)
					if err != nil || (got != nil && !bytes.Equal(got, content)) {
						t.Errorf("%s, %s, %s: got %d bytes with CRC %x, %v; want %d bytes with CRC %x", kind, version,
							query, len(got), crc32.ChecksumIEEE(got), err, len(content), crc32.ChecksumIEEE(content))
					}
				})
			}
			all.Wait()
		}
	}
}

func transferConfig(t *testing.T, backend string, own *weirtest.Certificate) string {
	routers, middlewares := "", "  middlewares:\n"
	for field := range reflect.TypeFor[config.HTTPMiddleware]().Fields() {
		kind := field.Tag.Get("yaml")
		options, ok := transparentMiddlewares[kind]
		if !ok {
			t.Fatalf("add %s to transparentMiddlewares", kind)
		}
		routers += fmt.Sprintf("%s: { rule: 'Path(`/%[1]s`)', tls: {}, middlewares: [ %[1]s ], service: web }, ", kind)
		middlewares += fmt.Sprintf("    %s: { %[1]s: { %s } }\n", kind, strings.ReplaceAll(options, "BACKEND", backend))
	}
	return strings.NewReplacer("routers: { ", "routers: { "+routers,
		backend+`" } ]`, backend+`" } ]`+weirtest.LongTimeouts("")).Replace(http3Config(t, backend, own, middlewares))
}

// narrowTransports returns a transport with small windows for each version of HTTP.
func narrowTransports(t *testing.T, secure *tls.Config) map[string]http.RoundTripper {
	const window = 16 << 10
	h1 := &http.Transport{TLSClientConfig: secure.Clone(), MaxIdleConnsPerHost: 5}
	h2 := &http.Transport{
		TLSClientConfig: secure.Clone(), ForceAttemptHTTP2: true, MaxConnsPerHost: 1,
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: window, MaxReceiveBufferPerConnection: 4 * window},
	}
	h3 := &http3.Transport{
		TLSClientConfig: secure.Clone(),
		QUICConfig:      &quic.Config{InitialStreamReceiveWindow: window, MaxStreamReceiveWindow: window},
	}
	t.Cleanup(func() {
		h1.CloseIdleConnections()
		h2.CloseIdleConnections()
		h3.Close()
	})
	return map[string]http.RoundTripper{"HTTP/1.1": h1, "HTTP/2": h2, "HTTP/3": h3}
}

// readInPieces logs in and returns the body, which it reads in small pieces. It returns nil for a URL that ends with
// cancel, whose response it abandons.
func readInPieces(transport http.RoundTripper, url, token string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, "GET", url, nil)
	req.Host = "a.example"
	req.SetBasicAuth("ann", "word")
	req.Header.Set("Token", token)
	res, err := transport.RoundTrip(req)
	if err == nil && res.StatusCode == http.StatusUnauthorized {
		res.Body.Close()
		req = req.Clone(ctx)
		req.Header.Set("Authorization", digestLogin(res.Header.Get("WWW-Authenticate"), req.URL.RequestURI()))
		res, err = transport.RoundTrip(req)
	}
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body := bytes.NewBuffer([]byte{})
	for {
		_, err := io.CopyN(body, res.Body, 1000)
		if err == io.EOF {
			return body.Bytes(), nil
		}
		if err != nil || strings.HasSuffix(url, "cancel") {
			return nil, err
		}
	}
}

func digestLogin(challenge, uri string) string {
	_, nonce, _ := strings.Cut(challenge, `nonce="`)
	nonce, _, _ = strings.Cut(nonce, `"`)
	proof := md5.Sum(fmt.Appendf(nil, "%s:%s:00000001:c:auth:%x", transferSecret, nonce, md5.Sum([]byte("GET:"+uri))))
	return fmt.Sprintf(`%s, username="ann", uri=%q, nc=00000001, cnonce="c", response="%x"`, challenge, uri, proof)
}
