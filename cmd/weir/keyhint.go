package main

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/textfile"
)

// keyHints recommends EC keys where a valid configuration makes weir sign TLS handshakes with RSA.
func keyHints(cfg *config.Config) (hints []string) {
	const why = "TLS handshakes take much less CPU time with"
	if paths := rsaOnlyCertificates(cfg); len(paths) > 0 {
		at := paths[0]
		if len(paths) > 1 {
			at += fmt.Sprintf(" and %d more", len(paths)-1)
		}
		hints = append(hints, fmt.Sprintf("%s: the key is RSA; %s an EC key (P-256), and weir can serve both for one name", at, why))
	}
	for _, name := range slices.Sorted(maps.Keys(cfg.CertificatesResolvers)) {
		if r := cfg.CertificatesResolvers[name]; r != nil && r.ACME != nil && strings.HasPrefix(r.ACME.KeyType, "RSA") {
			hints = append(hints, fmt.Sprintf("certificatesResolvers.%s.acme.keyType: %s EC256 than with %s", name, why, r.ACME.KeyType))
		}
	}
	return hints
}

// rsaOnlyCertificates returns the configuration keys of RSA certificates with a name that no other type of key covers.
func rsaOnlyCertificates(cfg *config.Config) (paths []string) {
	names, covered := make(map[string][]string), make(map[string]bool)
	add := func(at, source string) {
		leaf := readLeaf(source)
		if leaf == nil {
			return
		}
		names[at] = leaf.DNSNames
		if len(leaf.DNSNames) == 0 {
			names[at] = []string{leaf.Subject.CommonName}
		}
		if leaf.PublicKeyAlgorithm == x509.RSA {
			paths = append(paths, at)
			return
		}
		for _, name := range names[at] {
			covered[name] = true
		}
	}
	if store, d := cfg.TLS.DefaultStore(); d != nil {
		add("tls.stores."+store+".defaultCertificate", d.CertFile)
	}
	for i, cert := range cfg.TLS.Certificates {
		add(cfg.CertificatePath(i), cert.CertFile)
	}
	return slices.DeleteFunc(paths, func(at string) bool {
		return !slices.ContainsFunc(names[at], func(name string) bool { return !covered[name] })
	})
}

// readLeaf returns the first certificate in a file or in PEM text, or nil. The validation reports errors.
func readLeaf(source string) *x509.Certificate {
	content, inline := config.PEM(source)
	if !inline {
		content, _ = textfile.ReadTextOrDER(source, textfile.MaxSize)
	}
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			content = block.Bytes
			break
		}
	}
	leaf, _ := x509.ParseCertificate(content)
	return leaf
}
