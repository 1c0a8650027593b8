package ingressnginx

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// transport returns the transport of the Ingress's services, and creates it if necessary.
func (s *Settings) transport() *dynamic.Transport {
	if s.Balancer.Transport == nil {
		s.Balancer.Transport = new(dynamic.Transport)
		if n, err := strconv.ParseUint(s.controller.Keys["upstream-keepalive-timeout"], 10, 31); err == nil {
			s.Balancer.Transport.ForwardingTimeouts.IdleConnTimeout = fmt.Sprintf("%ds", n)
		}
	}
	return s.Balancer.Transport
}

func backendProtocol(s *Settings, value string) error {
	switch strings.ToUpper(value) {
	case "HTTP":
		s.Balancer.Scheme = "http"
	case "AUTO_HTTP":
		s.Balancer.Scheme = "http"
		return unsupported("weir uses HTTP, also for HTTPS requests: write HTTP or HTTPS")
	case "GRPC":
		s.Balancer.Scheme = "h2c"
	case "HTTPS", "GRPCS":
		s.Balancer.Scheme = "https"
		if s.Value("proxy-ssl-verify") != "on" {
			s.transport().InsecureSkipVerify = true
		}
	case "FCGI", "AJP":
		return unsupported("weir does not have the protocol " + value)
	default:
		return ignored("ingress-nginx also uses HTTP for an unknown protocol")
	}
	return nil
}

func proxyVerify(s *Settings, value string) error {
	if value == "on" && s.Balancer.Scheme == "https" && s.Value("proxy-ssl-secret") == "" {
		return unsupported("ingress-nginx ignores it without proxy-ssl-secret, but weir verifies the pod's " +
			"certificate with the system's CAs: add the Secret, or remove this annotation")
	}
	return nil
}

func proxySecret(s *Settings, value string) error {
	data, err := s.secret(value)
	if data == nil {
		return err
	}
	if len(fingerprints(data["ca.crt"])) > 0 {
		s.transport().RootCAs = []string{string(data["ca.crt"])}
	} else if s.Value("proxy-ssl-verify") == "on" {
		return fmt.Errorf("the Secret %s has no certificate under the key ca.crt", value)
	}
	if len(data["tls.crt"]) > 0 {
		if _, err := tls.X509KeyPair(data["tls.crt"], data["tls.key"]); err != nil {
			return fmt.Errorf("the Secret %s: %w", value, err)
		}
		pair := dynamic.KeyPair{CertFile: string(data["tls.crt"]), KeyFile: string(data["tls.key"])}
		s.transport().Certificates = []dynamic.KeyPair{pair}
	}
	return nil
}

func proxyName(s *Settings, value string) error {
	if hosts := s.ingress.Hosts; (value == "$host" || value == "$http_host") && len(hosts) == 1 {
		value = hosts[0]
	}
	if strings.ContainsAny(value, "$*") {
		return unsupported("the name cannot depend on the request")
	}
	s.transport().ServerName = &value
	return nil
}

// seconds returns a timeout. For an invalid value, it returns the controller's default and an error.
func (s *Settings) seconds(name string) (int, error) {
	if n := s.number(name, -1); n >= 0 {
		return n, nil
	}
	n, _ := strconv.Atoi(s.controller.Keys[name])
	return n, ignored("ingress-nginx also ignores a value that is not a number of seconds")
}

func connectTimeout(s *Settings, _ string) error {
	n, err := s.seconds("proxy-connect-timeout")
	if n > 0 {
		s.transport().ForwardingTimeouts.DialTimeout = fmt.Sprintf("%ds", n)
	}
	return err
}

func readTimeout(s *Settings, _ string) error {
	n, err := s.seconds("proxy-read-timeout")
	if n > 0 {
		t := &s.transport().ForwardingTimeouts
		t.ResponseHeaderTimeout = fmt.Sprintf("%ds", n)
		t.StreamIdleTimeout = t.ResponseHeaderTimeout
	}
	return err
}

const maxTries = 10

func (s *Settings) tries() int {
	if s.Value("proxy-next-upstream") == "off" {
		return 1
	}
	return min(cmp.Or(s.number("proxy-next-upstream-tries", 3), maxTries), maxTries)
}

func nextUpstreamTries(s *Settings, _ string) error {
	s.Balancer.Extra = dynamic.Tree{"connect": dynamic.Tree{"retries": s.tries() - 1}}
	return nil
}

func nextUpstream(s *Settings, value string) error {
	retry := &dynamic.Retry{
		Attempts: s.tries(), AnyMethod: strings.Contains(value, "non_idempotent"),
		Timeout: fmt.Sprintf("%ds", min(s.number("proxy-next-upstream-timeout", 0), 86400)),
	}
	for word := range strings.FieldsSeq(value) {
		if status, _ := strconv.Atoi(strings.TrimPrefix(word, "http_")); status >= 400 && status <= 599 {
			retry.Status = append(retry.Status, status)
		}
	}
	if len(retry.Status) > 0 || retry.AnyMethod {
		s.use(OrderHeaders, dynamic.Middleware{Retry: retry})
	}
	return nextUpstreamTries(s, "")
}

func affinity(s *Settings, value string) error {
	if value != "cookie" {
		return ignored("ingress-nginx also ignores values other than cookie")
	}
	c := dynamic.Cookie{
		Name: cmp.Or(s.Value("session-cookie-name"), "INGRESSCOOKIE"), Path: s.Value("session-cookie-path"),
		Domain: strings.ToLower(s.Value("session-cookie-domain")), HTTPOnly: true, SecureOverHTTPS: true,
		SameSite: strings.ToLower(s.Value("session-cookie-samesite")),
		Secure:   strconv.FormatBool(isTrue(s.Value("session-cookie-secure"))),
		MaxAge:   strconv.Itoa(s.number("session-cookie-max-age", s.number("session-cookie-expires", 0))),
	}
	s.Balancer.Sticky = &dynamic.Sticky{Cookie: c}
	return nil
}

var plainPath = regexp.MustCompile(`^/[\w/~-]*(\.[\w/~-]+)*`)

// CookiePath returns the default path of the affinity cookie: the literal segments at the start of an Ingress's path.
// It is empty for the root.
func CookiePath(path string) string {
	literal := plainPath.FindString(path)
	if rest := path[len(literal):]; rest != "" && !strings.HasPrefix(rest, "(/") {
		literal = literal[:strings.LastIndexByte(literal, '/')+1]
	}
	return strings.TrimRight(literal, "/")
}

func loadBalance(s *Settings, value string) error {
	strategy := map[string]string{"round_robin": "wrr", "ewma": "leasttime"}[value]
	if strategy == "" {
		return ignored("ingress-nginx also uses round_robin for values other than ewma")
	}
	s.Balancer.Strategy = cmp.Or(s.Balancer.Strategy, strategy)
	return nil
}

func hashBy(s *Settings, value string) error {
	key, err := s.variables.Template(value)
	switch {
	case err != nil || key == "":
	case key == "{clientIP}" && s.controller.Mode != Full: // clients keep the pods that earlier releases chose
		s.Balancer.Strategy, s.Balancer.HashKey = "maglev", "sourceIP"
	default:
		s.Balancer.Strategy, s.Balancer.HashBy = "maglev", key
	}
	return err
}

var mirrorTarget = regexp.MustCompile(`^((https?)://[\w.-]+(?::\d+)?)/?\$request_uri$`)

func mirror(s *Settings, value string) error {
	m := mirrorTarget.FindStringSubmatch(value)
	switch {
	case m == nil:
		return unsupported("the target must have the form https://HOST$request_uri")
	case !s.controller.ExternalNames:
		return unsupported("the provider does not allow ExternalName Services, or other servers outside the namespace")
	}
	s.Mirror = &dynamic.LoadBalancer{Scheme: m[2], Servers: []dynamic.Server{{URL: m[1]}}, PassHostHeader: new(false)}
	return nil
}

func errorCodes(s *Settings, value string) error {
	var codes []int
	for _, word := range Split(value) {
		code, _ := strconv.Atoi(word)
		if code < 300 || code > 599 {
			return fmt.Errorf("%.16q is not a status from 300 to 599", word)
		}
		codes = append(codes, code)
	}
	s.ErrorCodes = codes
	return nil
}

// Canary selects the requests that an Ingress takes from another Ingress.
type Canary struct {
	Weight, Total        int
	Header, Value, Regex string
	Cookie               string
}

func (s *Settings) setCanary(on bool) {
	if on {
		s.Canary = &Canary{
			Weight: s.number("canary-weight", 0), Total: cmp.Or(s.number("canary-weight-total", 0), 100),
			Header: s.Value("canary-by-header"), Value: s.Value("canary-by-header-value"),
			Regex: s.Value("canary-by-header-pattern"), Cookie: s.Value("canary-by-cookie"),
		}
	}
}
