package migrate

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"strings"
)

// KeyPair returns an entry of a list of certificates.
func KeyPair(certFile, keyFile string) *Map { return Of("certFile", certFile, "keyFile", keyFile) }

// AddCertificates writes the key pairs of a listener, whose default is the first. weir has one default for all
// listeners, so another default is reported with the given severity.
func (t *Translation) AddCertificates(at Position, pairs []*Map, severity Severity) {
	for i, pair := range pairs {
		file := fmt.Sprint(pair.Get("certFile"))
		t.defaultCert = cmp.Or(t.defaultCert, file)
		if i == 0 && file != t.defaultCert {
			t.Report(severity, at, "clients that send no matching server name get the certificate %s", t.defaultCert)
		}
		if !t.certificates[file] {
			t.certificates[file] = true
			t.Root.At("tls").Append("certificates", pair)
		}
	}
}

// RouterTLS writes TLS options, and returns the value of the key tls for the routers that use them.
func (t *Translation) RouterTLS(name string, options *Map) *Map {
	if options.Len() == 0 {
		return Of()
	}
	return Of("options", t.Define("tls.options", name+"-tls", options))
}

// TLSVersions maps OpenSSL's names of protocol versions to weir's, which sort by age.
var TLSVersions = map[string]string{
	"SSLv2": "VersionTLS10", "SSLv3": "VersionTLS10", "TLSv1": "VersionTLS10", "TLSv1.0": "VersionTLS10",
	"TLSv1.1": "VersionTLS11", "TLSv1.2": "VersionTLS12", "TLSv1.3": "VersionTLS13",
}

var openSSLSpelling = strings.NewReplacer(
	"TLS_", "", "WITH_", "", "AES_", "AES", "CBC_", "", "POLY1305_SHA256", "POLY1305", "_", "-")

// CipherSuites returns the secure suites that a list in OpenSSL's notation names. It reports a list that selects suites
// in another way.
func (t *Translation) CipherSuites(at Position, list string) (suites []string) {
	if list == "" {
		return nil
	}
	for name := range strings.SplitSeq(list, ":") {
		for _, suite := range tls.CipherSuites() {
			if openSSLSpelling.Replace(suite.Name) == name && strings.HasPrefix(name, "ECDHE") {
				suites = append(suites, suite.Name)
			}
		}
	}
	if len(suites) == 0 || strings.Contains(list, "+") || strings.Contains(list, "HIGH") {
		t.Report(Note, at, "weir uses its default cipher suites, which all have forward secrecy; see tls.options")
		return nil
	}
	return suites
}

var curveNames = map[string]string{
	"x25519": "X25519", "x25519mlkem768": "X25519MLKEM768", "prime256v1": "CurveP256", "secp256r1": "CurveP256",
	"p-256": "CurveP256", "secp384r1": "CurveP384", "p-384": "CurveP384", "secp521r1": "CurveP521", "p-521": "CurveP521",
}

// Curves returns the supported key exchanges of a list in OpenSSL's notation.
func Curves(list string) (curves []string, err error) {
	for name := range strings.SplitSeq(strings.ToLower(list), ":") {
		if curve := curveNames[name]; curve != "" {
			curves = append(curves, curve)
		}
	}
	if len(curves) == 0 && list != "" && list != "auto" {
		return nil, fmt.Errorf("weir supports none of the curves %q", list)
	}
	return curves, nil
}
