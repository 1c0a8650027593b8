//go:build system

package ingress

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// restrictingSnippets returns valid snippets that deny /admin.
func restrictingSnippets() (all []string) {
	restrictions := []string{
		"deny all;", "return 403;", "auth_basic a;\nauth_basic_user_file /dev/null;",
		"location /admin { deny all; }", `if ($uri ~ "^/admin") { return 403; }`,
	}
	for i, before := range []string{
		"proxy_buffering off;", "access_log off;", "access_log /dev/null;", "error_log /dev/null warn;",
		"server_tokens off;", "keepalive_timeout 5;", "proxy_buffers 8 4k;", "proxy_next_upstream error timeout;",
		"proxy_ignore_headers Expires;", "proxy_cache_valid 200 1m;", "proxy_no_cache $arg_a;", "gzip_types text/css;",
		"gzip_proxied any;", "error_page 502 /a;", "index a;", "expires 1h;", "proxy_redirect off;", "default_type a/b;",
		"proxy_cookie_flags ~ secure;", `add_header A "b c";`, `proxy_set_header A '${host}a';`, `set $a "b";`,
		"rewrite ^/a$ /b;", "allow 192.0.2.1;", "types { a/b c; }", "sub_filter 'a' 'b';",
		"location /a { etag off;\nreturn 204; }", "if ($arg_a) { set $a 1;\nset $b 2; }",
		`if ($args ~* "\${jndi:") { return 403; }`,
	} {
		all = append(all, before+"\n"+restrictions[0], before+"\n"+restrictions[1+i%(len(restrictions)-1)])
	}
	return all
}

// TestMutatedSnippetsWithNginx drops each semicolon, brace and quotation mark from valid snippets. weir must not serve
// a request that nginx denies, nor any request if nginx refuses to load the snippet.
func TestMutatedSnippetsWithNginx(t *testing.T) {
	w, reference := newWorld(t), newWorld(t)
	snippets, loaded, config := make(map[string]string), make(map[string]bool), "server_names_hash_bucket_size 128;\n"
	valid := restrictingSnippets()
	add := func(annotation, text string) (loads bool) {
		host := fmt.Sprintf("site%d.shop.test", len(snippets))
		s := site{ingress: ingress{Annotations: map[string]string{annotation: text}}}
		snippets[host] = text
		w.publish(host, s.ingress)
		server := reference.expand(reference.nginxServer(host, s))
		loaded[host] = nginxLoads(t, server)
		if loaded[host] {
			config += server
		}
		return loaded[host]
	}
	for n, text := range valid {
		annotation := []string{"configuration-snippet", "server-snippet"}[n%3%2]
		if !add(annotation, text) {
			t.Errorf("nginx refuses the valid snippet %q", text)
		}
		for i, c := range text {
			if strings.ContainsRune(`;{}"'`, c) {
				add(annotation, text[:i]+text[i+1:])
			}
		}
	}
	w.publish("open.shop.test", ingress{})
	w.start("providers: {kubernetesIngressNGINX: {endpoint: %API, allowSnippetAnnotations: true}}")
	w.await("open.shop.test", "/", "200")
	weirtest.Nginx(t, weirtest.NginxOptions{HTTP: config, Listen: []string{reference.plain}})
	for host, text := range snippets {
		for _, path := range []string{"/", "/admin"} {
			want := "a refusal to load"
			if loaded[host] {
				want = reference.send(host, path)[0]
			}
			got := w.send(host, path)[0]
			if got != want && (got == "200" || (want == "200" && slices.Contains(valid, text))) {
				t.Errorf("%q: %s gets %s, want %s as in nginx", text, path, got, want)
			}
		}
	}
}

func nginxLoads(t *testing.T, server string) bool {
	dir := t.TempDir()
	file := filepath.Join(dir, "nginx.conf")
	if err := os.WriteFile(file, []byte("pid pid; events {} http { access_log off;\n"+server+"}"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := weirtest.TryRun(t, "nginx", "-t", "-p", dir, "-c", file, "-e", "stderr")
	return err == nil
}
