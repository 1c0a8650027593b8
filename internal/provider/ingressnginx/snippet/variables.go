package snippet

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/weirlb/weir/internal/variable"
)

// builtIn has the templates for the variables of nginx and ingress-nginx.
var builtIn = map[string]string{
	"scheme": "{scheme}", "pass_access_scheme": "{scheme}", "host": "{host}", "server_name": "{host}",
	"http_host": "{hostPort}", "best_http_host": "{hostPort}", "server_port": "{port}", "pass_port": "{port}",
	"pass_server_port": "{port}", "request_method": "{method}", "server_protocol": "{protocol}",
	"uri": decodedPath, "document_uri": decodedPath, "request_uri": "{originalURI}",
	"escaped_request_uri": "{originalURI|escape}", "request": "{method} {originalURI} {protocol}",
	"args": "{query}", "query_string": "{query}", "is_args": "{queryMark}",
	"remote_addr": "{clientIP}", "binary_remote_addr": "{clientIP}", "the_real_ip": "{clientIP}",
	"realip_remote_addr": "{peerIP}", "proxy_protocol_addr": "{peerIP}", "remote_port": "{peerPort}",
	"proxy_add_x_forwarded_for": "{header.X-Forwarded-For}", "full_x_forwarded_for": "{header.X-Forwarded-For}",
	"http_x_forwarded_for": "{proxy.forwardedFor}", "http_x_real_ip": "{proxy.realIP}",
	"content_type": "{header.Content-Type}", "content_length": "{header.Content-Length}",
	"remote_user": "{user}", "req_id": "{requestID}", "request_id": "{requestID}",
	"msec": "{unixTime}", "time_iso8601": "{time}", "status": "{status}", "upstream_status": "{status}",
	"upstream_cache_status": "", "auth_cookie": "{authHeader.Set-Cookie}", "literal_dollar": "$",
	"ssl_server_name": "{tls.serverName}", "ssl_protocol": "{tls.version}", "ssl_cipher": "{tls.cipher}",
	"ssl_client_verify": "{cert.status}", "ssl_client_s_dn": "{cert.subject}", "ssl_client_i_dn": "{cert.issuer}",
	"ssl_client_serial": "{cert.serial}", "ssl_client_fingerprint": "{cert.fingerprint}",
	"ssl_client_v_start": "{cert.notBefore}", "ssl_client_v_end": "{cert.notAfter}",
	"ssl_client_escaped_cert": "{cert.pem|escape}",
}

const decodedPath = "{decodedPath}"

// families maps the prefixes of variables with a name to weir's prefixes.
var families = map[string]string{
	"http_": "header.", "sent_http_": "responseHeader.", "upstream_http_": "responseHeader.",
	"cookie_": "rawCookie.", "arg_": "query.",
}

// Variables are the names of the custom variables that are defined, in lowercase.
type Variables map[string]bool

var (
	reference  = regexp.MustCompile(`\$([1-9]|\w+|\{\w+\})`)
	definition = regexp.MustCompile(`set\s+["']?\$(\w+)|\(\?P?<([a-z0-9_]+)>`)
)

// Declare adds the variables that a snippet or a regular expression defines.
func (v Variables) Declare(text string) {
	for _, m := range definition.FindAllStringSubmatch(text, -1) {
		v[strings.ToLower(m[1]+m[2])] = true
	}
}

// Template converts text with nginx variables to a template.
func (v Variables) Template(text string) (string, error) {
	var b strings.Builder
	done := 0
	for _, m := range reference.FindAllStringIndex(text, -1) {
		t, ok := v.lookup(strings.Trim(text[m[0]:m[1]], "${}"))
		if !ok {
			return "", fmt.Errorf("weir does not have the variable %.64s", text[m[0]:m[1]])
		}
		b.WriteString(variable.Quote(text[done:m[0]]) + t)
		done = m[1]
	}
	b.WriteString(variable.Quote(text[done:]))
	_, err := variable.Parse(b.String())
	return b.String(), err
}

func (v Variables) lookup(name string) (template string, ok bool) {
	lower := strings.ToLower(name)
	if t, ok := builtIn[lower]; ok {
		return t, true
	}
	switch {
	case len(name) == 1 && name >= "1" && name <= "9":
		return "{" + name + "}", true
	case v[lower] && !controllerVariables.MatchString(lower):
		return "{var." + lower + "}", true
	}
	for prefix, family := range families {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			if strings.HasSuffix(prefix, "http_") {
				rest = strings.ReplaceAll(rest, "_", "-")
			}
			return "{" + family + rest + "}", true
		}
	}
	return "", false
}

// controllerVariables decide where ingress-nginx sends a request, and with which headers.
var controllerVariables = regexp.MustCompile(`^(proxy_(alternative_)?upstream_name$|pass_|best_|authheader|arg_|` +
	`http_|limit_rate$)`)

var (
	headerName = regexp.MustCompile("^[\\w!#%&'+.^`|~-]+$")
	lineBreaks = regexp.MustCompile(`\s*[\x00-\x08\n-\x1f\x7f]\s*`)
	// managed matches the headers that belong to a connection, which weir sets itself.
	managed = regexp.MustCompile(`(?i)^((proxy-)?connection|content-length|http2-settings|keep-alive|te|` +
		`transfer-encoding|upgrade)$`)
)

// SetHeader adds a header with nginx variables to a map of templates. If the value cannot be translated, the header is
// removed, so that a client cannot supply it.
func (v Variables) SetHeader(headers map[string]string, name, value string) error {
	if !headerName.MatchString(name) {
		return fmt.Errorf("%.64q is not a header name", name)
	}
	if managed.MatchString(name) {
		return nil
	}
	t, err := v.Template(strings.TrimSpace(lineBreaks.ReplaceAllString(value, " ")))
	name, t = http.CanonicalHeaderKey(name), strings.TrimSpace(t)
	if err != nil {
		t, err = "", harmless{fmt.Errorf("%w, so %s is removed", err, name)}
	}
	if name != "Host" || t != "" {
		headers[name] = t
	}
	return err
}

// Redirect converts the target of a redirect. nginx makes a path absolute.
func (v Variables) Redirect(target string) (string, error) {
	if strings.HasPrefix(target, "/") {
		target = "$scheme://$http_host" + target
	}
	return v.Template(target)
}
