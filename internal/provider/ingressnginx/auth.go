package ingressnginx

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/variable"
)

// requires accepts an annotation only with its main annotation, without which its restriction would be lost.
func requires(main string) handler {
	return func(s *Settings, value string) error {
		if value != "" && s.Value(main) == "" {
			return fmt.Errorf("it needs the annotation %s", main)
		}
		return nil
	}
}

func globalAuth(s *Settings, value string) error {
	if isFalse(value) || s.controller.hasConfigMap || s.Value("auth-url") != "" {
		return nil
	}
	return errors.New("the global login is unknown: set configMap in providers.kubernetesIngressNGINX")
}

func authURL(s *Settings, value string) error {
	address, err := s.variables.Template(value)
	if err != nil {
		return err
	}
	t, _ := variable.Parse(address) // Template has checked it
	u, err := url.Parse(t.Example())
	if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return errors.New("it is not a URL such as https://login.example.com/verify")
	}
	if address, err = s.pinAuthHost(address); err != nil {
		return err
	}
	auth := &dynamic.ForwardAuth{
		Address: address, Variables: true, Method: s.Value("auth-method"), Cookies: []string{"*"},
		AuthResponseHeaders: Split(s.Value("auth-response-headers")),
	}
	if s.controller.Mode == Full {
		auth.Protocol = "nginx"
		if u.Scheme == "https" {
			auth.TLS = &dynamic.ClientTLS{InsecureSkipVerify: true}
		}
	}
	if auth.AuthSigninURL, err = s.signinURL(); err != nil {
		return fmt.Errorf("auth-signin: %w", err)
	}
	auth.SetRequestHeaders, err = s.authHeaders()
	s.protect(OrderAuth, dynamic.Middleware{ForwardAuth: auth})
	s.Middlewares[len(s.Middlewares)-1].Exempt = s.auth.Exemptions()
	return err
}

var (
	// urlStart matches the template of a URL up to the end of its host, and captures the host.
	urlStart = regexp.MustCompile(`^[^/]*//(.+?)(?:[/?]|\{originalURI\}|\{decodedPath\}|$)`)
	// fixedVariables have values that the Ingress determines.
	fixedVariables = regexp.MustCompile(`\{(host|var\.(namespace|ingress_name|service_name|service_port))\}`)
)

// pinAuthHost keeps a client from choosing the authentication server. It drops the port of $http_host.
func (s *Settings) pinAuthHost(address string) (string, error) {
	m := urlStart.FindStringSubmatchIndex(address)
	if m == nil {
		return "", errors.New("it has no host")
	}
	host := strings.ReplaceAll(address[m[2]:m[3]], "{hostPort}", "{host}")
	switch {
	case strings.Contains(fixedVariables.ReplaceAllString(host, ""), "{"):
		return "", errors.New("a client could choose the authentication server: use only $host in the URL's host")
	case strings.Contains(host, "{host}") && slices.Contains(s.ingress.Hosts, ""):
		return "", errors.New("a client could choose the authentication server: give every rule a host")
	}
	return address[:m[2]] + host + address[m[3]:], nil
}

// signinURL returns the template for the login page, with a parameter for the way back.
func (s *Settings) signinURL() (string, error) {
	address, parameter := s.Value("auth-signin"), cmp.Or(s.Value("auth-signin-redirect-param"), "rd")+"="
	_, query, hasQuery := strings.Cut(address, "?")
	const back = "$scheme://$http_host$escaped_request_uri"
	switch {
	case address == "" || strings.Contains("&"+query, "&"+parameter):
	case hasQuery:
		address += "&" + parameter + back
	default:
		address += "?" + parameter + back
	}
	return s.variables.Redirect(address)
}

func (s *Settings) authHeaders() (map[string]string, error) {
	headers := map[string]string{
		"X-Original-Url": "{scheme}://{hostPort}{originalURI}", "X-Original-Uri": "{originalURI}",
		"X-Original-Method": "{method}", "X-Scheme": "{scheme}", "X-Sent-From": "nginx-ingress-controller",
		"X-Real-Ip": "{clientIP}", "X-Forwarded-For": "{clientIP}",
	}
	if !s.hasSimpleRewrite() { // the path may have been rewritten already
		headers["X-Forwarded-Uri"] = "{originalURI}"
	}
	back := cmp.Or(s.Value("auth-request-redirect"), "$request_uri")
	err := s.variables.SetHeader(headers, "X-Auth-Request-Redirect", back)
	if name := s.Value("auth-proxy-set-headers"); name != "" {
		err = cmp.Or(err, s.headersIn(name, headers))
	}
	maps.Copy(headers, s.auth.Headers())
	return headers, err
}

var notInRealm = regexp.MustCompile(`[^ !#-\[\]-~]`)

// authType requires a user name and password from a Secret.
func authType(s *Settings, value string) error {
	auth := &dynamic.Auth{Realm: notInRealm.ReplaceAllString(s.Value("auth-realm"), "")}
	m, known := map[string]dynamic.Middleware{"basic": {BasicAuth: auth}, "digest": {DigestAuth: auth}}[value]
	if !known {
		return errors.New("it is neither basic nor digest")
	}
	data, err := s.secret(s.Value("auth-secret"))
	if err != nil {
		return err
	}
	if auth.Users = usersIn(data, s.Value("auth-secret-type")); len(auth.Users) == 0 && data != nil {
		return fmt.Errorf("the Secret %s has no users under the key auth", s.Value("auth-secret"))
	}
	if s.controller.Mode == Full && s.Value("auth-url") == "" {
		s.proxyHeaders["Authorization"] = ""
	}
	s.protect(OrderAuth, m)
	if value == "digest" {
		return nil
	}
	auth.Realm = cmp.Or(auth.Realm, "Authentication Required")
	if slices.ContainsFunc(auth.Users, otherHash.MatchString) {
		return unsupported("users whose hash is not bcrypt, MD5 or SHA-1 cannot log in: use htpasswd -B")
	}
	return nil
}

// otherHash matches the users whose kind of password hash nginx has, and weir does not.
var otherHash = regexp.MustCompile(`^[^:]*:(\$[567y]\$|\{(PLAIN|SSHA)\}|[\w./]{13}(:|$))`)

func usersIn(data map[string][]byte, format string) (users []string) {
	if format == "auth-map" {
		for _, name := range slices.Sorted(maps.Keys(data)) {
			users = append(users, name+":"+strings.TrimSpace(string(data[name])))
		}
		return users
	}
	for line := range strings.Lines(string(data["auth"])) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			users = append(users, line)
		}
	}
	return users
}

func satisfy(s *Settings, value string) error {
	if s.SatisfyAny = value == "any"; !s.SatisfyAny && value != "all" {
		return errors.New("it is neither any nor all")
	}
	return nil
}
