//go:build system

package e2e_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// variation is a site with settings that Traefik accepts. Each field has keys in YAML's flow style.
type variation struct {
	router, middleware, balancer, tlsOptions string
	status                                   int // Traefik's response; zero means 200
}

var traefikVariations = []variation{
	{middleware: "headers: { frameDeny: true, sslRedirect: true, sslForceHost: true, sslHost: a.test, sslTemporaryRedirect: false }"},
	{middleware: "headers: { customBrowserXSSValue: 0, contentTypeNosniff: true, referrerPolicy: ~, stsSeconds: 010, forceSTSHeader: true }"},
	{middleware: `headers: { contentSecurityPolicy: "default-src a;\nimg-src b;\n", permissionsPolicy: " camera=() " }`},
	{middleware: "headers: { customRequestHeaders: { X-As: 1.0, Connection: Upgrade } }"},
	{middleware: "headers: { customResponseHeaders: { X-Shop: 2.5, X-Open: false, X-None: ~, 'X Y': z } }"},
	{middleware: "headers: { accessControlAllowOriginList: '*', accessControlExposeHeaders: [ 'X-A, X-B', X-C ] }"},
	{middleware: "buffering: { maxRequestBodyBytes: 50000000, memRequestBodyBytes: 50000000, maxResponseBodyBytes: 0 }"},
	{middleware: "rateLimit: { average: 0, burst: 0 }"},
	{middleware: "rateLimit: { average: 1000, burst: 0, period: 0 }"},
	{middleware: "inFlightReq: { amount: 100000000 }"},
	{middleware: "retry: { attempts: 500, initialInterval: 0 }"},
	{middleware: "redirectScheme: { scheme: https, port: '', permanent: true }", status: 301},
	{middleware: "redirectScheme: { scheme: https, port: 8443 }", status: 302},
	{middleware: "replacePathRegex: { regex: '^/(x)', replacement: '/$1/$2/y' }"},
	{middleware: "stripPrefix: { prefixes: '/y,/x', forceSlash: true }"},
	{middleware: "addPrefix: { prefix: 2024 }"},
	{middleware: "errors: { status: [ 500-600, 404 ], service: echo, query: /x }"},
	{middleware: "errors: { service: echo, query: /x }"},
	{middleware: "ipWhiteList: { sourceRange: '192.0.2.1, 127.0.0.0/8' }"},
	{middleware: "ipAllowList: { sourceRange: 192.0.2.1, rejectStatusCode: 0 }", status: 403},
	{middleware: "ipAllowList: { sourceRange: 127.0.0.1, ipStrategy: { depth: 1, excludedIPs: 10.0.0.1 } }", status: 403},
	{middleware: "basicAuth: { realm: '', users: 'ada:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M=' }", status: 401},
	{middleware: "passTLSClientCert: { pem: false }"},
	{middleware: "compress: { minResponseBodyBytes: 0, excludedContentTypes: ~ }"},
	{router: "middlewares: ~, priority: 0"},
	{router: "middlewares: '', entryPoints: ''"},
	{router: "entryPoints: [ gone, web ]", middleware: "compress: {}"},
	{router: "entryPoints: [ gone ]", middleware: "compress: {}", status: 404},
	{router: "entryPoints: 'web,'"},
	{router: "middlewares: [ gone ]", status: 404},
	{router: "tls: false"},
	{router: "priority: 9000000000"},
	{router: "ruleSyntax: default"},
	{balancer: "passHostHeader: false, sticky: { cookie: { name: 7, sameSite: default, maxAge: 0 } }"},
	{balancer: "healthCheck: { path: up, port: 0, status: 0, interval: 3600, timeout: 60 }"},
	{balancer: "responseForwarding: { flushInterval: -1 }, serversTransport: ''"},
	{tlsOptions: "maxVersion: VersionTLS12, cipherSuites: [ TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305, TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305, TLS_FALLBACK_SCSV ]"},
	{tlsOptions: "minVersion: TLS12, curvePreferences: [ secp521r1, CurveP384, x25519 ], preferServerCipherSuites: true, sniStrict: false"},
	{tlsOptions: "cipherSuites: ~, alpnProtocols: http/1.1"},
}

var (
	flowKey    = regexp.MustCompile(`[{,] [A-Za-z]+: `)
	flowScalar = regexp.MustCompile(`: (true|false|-?[1-9][0-9]*)([, ])`)
	flowFlag   = regexp.MustCompile(`([^s]): (t)rue|([^s]): (f)alse`) // not tls, which is an object
)

// spellings rewrite a document without changing its meaning for Traefik.
var spellings = []func(string) string{
	func(s string) string { return s },
	func(s string) string { return flowKey.ReplaceAllStringFunc(s, strings.ToLower) },
	func(s string) string { return flowKey.ReplaceAllStringFunc(s, strings.ToUpper) },
	func(s string) string { return flowScalar.ReplaceAllString(s, `: "$1"$2`) },
	func(s string) string { return flowFlag.ReplaceAllString(s, "$1$3: $2$4") },
}

// document returns the file of a site. Its name begins with a digit, so that spellings do not change it.
func (v variation) document(name, server string) string {
	router := fmt.Sprintf("rule: 'Host(`%s.test`)', service: %[1]s, ", name)
	middlewares, options := "0same: { compress: {} }, ", ""
	if v.middleware != "" {
		router, middlewares = router+"middlewares: [ "+name+" ], ", middlewares+name+": { "+v.middleware+" }"
	}
	if v.tlsOptions != "" {
		router, options = router+"tls: { options: "+name+" }, ", ", tls: { options: { "+name+": { "+v.tlsOptions+" } } }"
	}
	return fmt.Sprintf("{ log: { level: DEBUG }, http: { routers: { %s: { %s%s } }, middlewares: { %s }, "+
		"services: { %[1]s: { loadBalancer: { servers: [ { url: 'http://%[5]s' } ], %s } } } }%s }\n",
		name, router, v.router, middlewares, server, v.balancer, options)
}

// TestVariationsLikeTraefik starts Traefik and weir in the same ways, with variations of valid settings, and compares
// their responses.
func TestVariationsLikeTraefik(t *testing.T) {
	t.Parallel()
	server := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "server: %s as %q from %q", r.RequestURI, r.Header.Get("X-As"), r.Header.Get("X-Forwarded-Prefix"))
	})
	dir, cert := t.TempDir(), weirtest.CA(t).Server("a.test")
	write := func(file, text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(dir+"/base.yml", fmt.Sprintf("http: { routers: { up: { rule: 'Path(`/up`)', service: echo }, tls: { rule: 'Path(`/up`)', service: echo, tls: {} } }, "+
		"services: { echo: { loadBalancer: { servers: [ { url: 'http://%s' } ] } } } }\n"+
		"tls: { stores: { default: { defaultCertificate: { certFile: %s, keyFile: %s } } } }\n", server, cert.CertFile, cert.KeyFile))
	write(dir+"/other.json", `{"name": "not a configuration"}`)
	sites := make(map[string]variation)
	for i, v := range traefikVariations {
		for j, spell := range spellings {
			name := fmt.Sprintf("%dv%d", i, j)
			sites[name] = v
			write(filepath.Join(dir, name+".yml"), spell(v.document(name, server)))
		}
	}
	client := browser(t)
	client.Transport = &http.Transport{DisableKeepAlives: true, DisableCompression: true}
	for style, arguments := range map[string]func(program, addr string) []string{
		"flags": func(program, addr string) []string {
			return []string{
				"TRAEFIK_ENTRYPOINTS_WEB_ADDRESS=ignored", program, "--global.checknewversion=false", "--log", "--accesslog=false", "--accesslog.format=json",
				"--entrypoints.web.address=127.0.0.1:1", "--entryPoints.web.address=" + addr, "--providers.file=true", "--providers.file.directory", dir,
				"--entrypoints.web.forwardedheaders.trustedips=10.0.0.1", "--entrypoints.web.forwardedheaders.trustedips=10.0.0.2", "--providers.file.watch=0",
			}
		},
		"variables": func(program, addr string) []string {
			return []string{
				"TRAEFIK_GLOBAL_CHECKNEWVERSION=false", "TRAEFIK_DASHBOARD_USERS=ada", "TRAEFIK_ENTRYPOINTS_WEB_ADDRESS=" + addr, "TRAEFIK_LOG=true",
				"TRAEFIK_PROVIDERS_FILE_DIRECTORY=" + dir, "TRAEFIK_PROVIDERS_FILE_WATCH=F", program,
			}
		},
		"file": func(program, addr string) []string {
			home := t.TempDir()
			write(home+"/traefik.yml", fmt.Sprintf("global: { checkNewVersion: false }\nlogLevel: INFO\nlog: { level: loud }\nentrypoints: { web: { address: %q, asDefault: ~ } }\n"+
				"providers: { file: { directory: %q, watch: 0 } }\nhttp: { routers: { all: { rule: 'PathPrefix(`/`)', service: echo, priority: 9999 } } }\n", addr, dir))
			return []string{"XDG_CONFIG_HOME=" + home, program, "--entrypoints.web.address=ignored"}
		},
	} {
		t.Run(style, func(t *testing.T) {
			start := func(program string) string {
				addr := weirtest.FreeAddr(t)
				own := []string{"WEIR_ADMIN_ADDRESS=" + weirtest.FreeAddr(t), "STATE_DIRECTORY=" + t.TempDir()}
				weirtest.Start(t, "env", append(own, arguments(program, addr)...), func() bool {
					return strings.HasPrefix(describeResponse(client, addr, "a.test", "/up", false), "200") &&
						strings.HasPrefix(describeResponse(client, addr, "a.test", "/up", true), "200")
				})
				return addr
			}
			traefik, weir := start("/opt/weir-test-deps-traefik/bin/traefik"), start(weirtest.Binary(t))
			for _, name := range slices.Sorted(maps.Keys(sites)) {
				v := sites[name]
				want := describeResponse(client, traefik, name+".test", "/x", v.tlsOptions != "")
				if got := describeResponse(client, weir, name+".test", "/x", v.tlsOptions != ""); got != want {
					t.Errorf("%s %+v:\nweir    %s\nTraefik %s", name, v, got, want)
				}
				if !strings.HasPrefix(want, fmt.Sprint(max(v.status, 200))) {
					t.Errorf("%s %+v: Traefik responds with %s", name, v, want)
				}
			}
		})
	}
}

// describeResponse returns the status and the relevant headers of a response, and its body if that is the server's.
func describeResponse(client *http.Client, addr, host, path string, secure bool) string {
	scheme, own := "http", *client
	if secure {
		config := &tls.Config{ServerName: host, InsecureSkipVerify: true}
		scheme, own.Transport = "https", &http.Transport{DisableKeepAlives: true, TLSClientConfig: config}
	}
	req, err := http.NewRequest("GET", scheme+"://"+addr+path, nil)
	if err != nil {
		return err.Error()
	}
	req.Host = host
	resp, err := own.Do(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	if !strings.HasPrefix(string(body), "server: ") {
		return fmt.Sprint(resp.StatusCode, " ", resp.Header.Values("Location"), resp.Header.Values("WWW-Authenticate"))
	}
	for _, cookie := range resp.Cookies() {
		resp.Header.Set("Set-Cookie", cookie.Name) // the values differ
	}
	for _, name := range []string{"Date", "Content-Length", "Vary"} {
		resp.Header.Del(name)
	}
	return fmt.Sprintf("%d %q %q", resp.StatusCode, body, resp.Header)
}
