package ingressnginx

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"regexp"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// ClientCert holds the settings for the client certificates of a host.
type ClientCert struct {
	Auth     dynamic.ClientAuth
	Required bool
	Rules    []dynamic.RequestRule // check the certificate, and describe it in request headers
}

// checks returns the rules that may refuse a request.
func (c *ClientCert) checks() []dynamic.RequestRule { return c.Rules[:len(c.Rules)-1] }

// overTLS is the condition that the client's connection to weir uses TLS.
var overTLS = dynamic.Condition{Value: "{cert.status}"}

// clientCert makes the certificate optional in the handshake, so that a client without one gets a response.
func clientCert(s *Settings, value string) error {
	c := &ClientCert{Auth: dynamic.ClientAuth{ClientAuthType: "VerifyClientCertIfGiven"}}
	switch s.Value("auth-tls-verify-client") {
	case "off":
		return nil
	case "optional_no_ca":
		c.Auth.ClientAuthType = "RequestClientCert"
	case "optional":
	default:
		c.Required = true
	}
	data, err := s.secret(value)
	if err != nil {
		return err
	}
	authorities := fingerprints(data["ca.crt"])
	if data != nil && len(authorities) == 0 {
		return fmt.Errorf("the Secret %s has no certificate under the key ca.crt", value)
	}
	c.Auth.CAFiles = []string{string(data["ca.crt"])}
	if len(data["ca.crl"]) > 0 {
		c.Auth.CRLFiles = []string{string(data["ca.crl"])}
	}
	if c.Rules, err = s.certificateChecks(c.Required, authorities); err != nil {
		return err
	}
	headers := map[string]string{
		"Ssl-Client-Verify": "{cert.status}", "Ssl-Client-Subject-Dn": "{cert.subject}",
		"Ssl-Client-Issuer-Dn": "{cert.issuer}", "Ssl-Client-Cert": "",
	}
	if isTrue(s.Value("auth-tls-pass-certificate-to-upstream")) {
		headers["Ssl-Client-Cert"] = "{cert.pem|escape}"
	}
	c.Required = c.Required || s.Value("auth-tls-match-cn") != ""
	c.Rules, s.ClientCert = append(c.Rules, dynamic.RequestRule{Headers: headers}), c
	return nil
}

// certificateChecks also checks the CA, because a connection may have been verified with other TLS options.
func (s *Settings) certificateChecks(required bool, authorities []string) (rules []dynamic.RequestRule, err error) {
	refusal := dynamic.RequestRule{Status: 400}
	if page := s.Value("auth-tls-error-page"); page != "" {
		refusal.Status = 302
		if refusal.Redirect, err = s.variables.Redirect(page); err != nil {
			return nil, fmt.Errorf("auth-tls-error-page: %w", err)
		}
	}
	checked := dynamic.Is("{cert.status}", "SUCCESS")
	if required {
		checked = overTLS
	}
	depths := strings.Fields("0 1 2 3 4 5 6 7 8 9")[:1+min(s.number("auth-tls-verify-depth", 1), 9)]
	for _, valid := range dynamic.When(dynamic.Is("{cert.caFingerprint}", authorities...),
		dynamic.Is("{cert.intermediates}", depths...)) {
		refusal.When = dynamic.When(checked, dynamic.Not(valid))
		rules = append(rules, refusal)
	}
	if name := strings.Trim(s.Value("auth-tls-match-cn"), `"'`); name != "" {
		if _, err := regexp.Compile(name); err != nil {
			return nil, fmt.Errorf("auth-tls-match-cn: %w", err)
		}
		other := dynamic.Condition{Value: "{cert.subject}", Regex: name, Not: true}
		rules = append(rules, dynamic.RequestRule{When: dynamic.When(overTLS, other), Status: 403})
	}
	return rules, nil
}

// fingerprints returns the SHA-256 hashes of the certificates in PEM text.
func fingerprints(text []byte) (all []string) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, fmt.Sprintf("%x", sha256.Sum256(block.Bytes)))
		}
	}
	return all
}

func verifyClient(s *Settings, value string) error {
	if value == "off" || strings.HasPrefix(value, "optional") {
		return nil
	}
	return requires("auth-tls-secret")(s, value)
}
