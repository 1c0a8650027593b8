//go:build system

package ingress

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestSitesWithNginx shows that the checks of TestSites describe nginx's behavior.
func TestSitesWithNginx(t *testing.T) {
	w, sites := newWorld(t), readSites(t)
	maps.DeleteFunc(sites, func(_ string, s site) bool { return s.WeirOnly != "" })
	w.names = append(w.names, "%USERS", usersFile(t))
	config := "server_names_hash_bucket_size 128; default_type text/html; port_in_redirect off; root /nonexistent;\n" +
		"upstream upstream_balancer { server %MAIN; } upstream both { server %MAIN; server %OTHER; }\n"
	for host, s := range sites {
		config += w.nginxServer(host, s)
	}
	weirtest.Nginx(t, weirtest.NginxOptions{HTTP: w.expand(config), Listen: []string{w.plain, w.secure}})
	for host, s := range sites {
		t.Run(host, func(t *testing.T) { w.check(t, host, s.Checks) })
	}
}

// usersFile returns a password file that nginx's unprivileged worker can read.
func usersFile(t *testing.T) string {
	f, err := os.CreateTemp("", "weir-users")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Remove(f.Name()) })
	_, err = f.WriteString("ann:" + passwordHash + "\n")
	if err := errors.Join(err, f.Chmod(0o644), f.Close()); err != nil {
		t.Fatal(err)
	}
	return f.Name()
}

// nginxServer returns a server block with the snippets at the places where ingress-nginx puts them.
func (w *world) nginxServer(host string, s site) string {
	text := fmt.Sprintf("server { listen %s; listen %s ssl; server_name %s;\n", w.plain, w.secure, host) +
		fmt.Sprintf("ssl_certificate %s; ssl_certificate_key %s;\n", w.site.CertFile, w.site.KeyFile) +
		s.Server + "\n" + s.Annotations["server-snippet"] + "\n"
	head := `location "%s" {`
	if s.Annotations["use-regex"]+s.Annotations["rewrite-target"] != "" {
		head = `location ~* "^%s" {`
	}
	for _, i := range s.ingresses() {
		for _, p := range i.paths() {
			text += fmt.Sprintf(head, p[0]) + nginxLocation(i, p[0], p[1]) + "}\n"
		}
	}
	return text + "}\n"
}

func nginxLocation(i ingress, path, service string) string {
	text := fmt.Sprintf("set $namespace shop; set $service_name %s; set $service_port 80; proxy_http_version 1.1;\n", service) +
		fmt.Sprintf("proxy_set_header Host %q;\n", cmp.Or(i.Annotations["upstream-vhost"], "$http_host")) +
		i.Location + "\n" + i.Annotations["configuration-snippet"] + "\n"
	if target := i.Annotations["rewrite-target"]; target != "" {
		text += fmt.Sprintf(`rewrite "(?i)%s" %s break;`, path, target)
	}
	special := map[string]string{"tls": "https://%TLS", "both": "http://both"}
	return text + "proxy_pass " + cmp.Or(special[service], "http://%"+strings.ToUpper(service)) + ";"
}
