package config

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirlb/weir/config/internal/tree"
)

// NamedFile is a file that the configuration names, and the path of the value that
// names it.
type NamedFile struct{ At, File string }

// NamedFiles returns the certificate, key, CA and secret files. A file that is named
// twice occurs twice, PEM text in place of a name does not.
func (c *Config) NamedFiles() []NamedFile {
	var all []NamedFile
	for _, pair := range c.keyPairs() {
		all = append(all, NamedFile{pair.at + ".certFile", pair.cert}, NamedFile{pair.at + ".keyFile", pair.key})
	}
	all = append(all, c.authorities()...)
	if c.Cluster != nil && c.Cluster.KeyFile != "" {
		all = append(all, NamedFile{"cluster.keyFile", c.Cluster.KeyFile})
	}
	all = slices.Concat(all, c.revocationLists(), c.cookieKeys(), c.accessFiles())
	return slices.DeleteFunc(all, func(f NamedFile) bool { return tree.IsPEM(f.File) })
}

// Files returns all files of the configuration without duplicates: those read, then
// the certificates, keys and CA files that they name.
func (c *Config) Files() []string {
	seen := make(map[string]bool)
	return slices.DeleteFunc(slices.Concat(c.sources, c.secrets()), func(file string) bool {
		repeated := seen[file]
		seen[file] = true
		return repeated
	})
}

// secrets returns the files that the configuration names: certificates, keys, CAs, users and secrets.
func (c *Config) secrets() (files []string) {
	files = c.Providers.usersFiles()
	for _, named := range c.NamedFiles() {
		files = append(files, named.File)
	}
	return slices.Compact(files)
}

// revocationLists returns the lists of revoked client certificates.
func (c *Config) revocationLists() (all []NamedFile) {
	for _, name := range sortedKeys(c.TLS.Options) {
		if auth := c.TLS.Options[name].ClientAuth; auth != nil {
			all = appendFiles(all, "tls.options."+name+".clientAuth.crlFiles", auth.CRLFiles)
		}
	}
	return all
}

// cookieKeys returns the files with the keys of sticky cookies.
func (c *Config) cookieKeys() []NamedFile {
	var all []NamedFile
	add := func(at string, s *Sticky) {
		if s != nil && s.Cookie != nil && s.Cookie.KeyFile != "" {
			all = append(all, NamedFile{at + ".sticky.cookie.keyFile", s.Cookie.KeyFile})
		}
	}
	sticky := func(s *HTTPService) bool {
		return s.Weighted != nil || (s.LoadBalancer != nil && s.LoadBalancer.Sticky != nil)
	}
	for _, name := range sortedKeysIf(c.http().Services, sticky) {
		s, at := c.http().Services[name], "http.services."+name
		if s.LoadBalancer != nil {
			add(at+".loadBalancer", s.LoadBalancer.Sticky)
		}
		if s.Weighted != nil {
			add(at+".weighted", s.Weighted.Sticky)
		}
	}
	return all
}

// keyPair is a certificate file and its key file, with the path in the configuration.
type keyPair struct{ at, cert, key string }

// keyPairs returns the certificates for clients, then those for servers.
func (c *Config) keyPairs() []keyPair {
	var pairs []keyPair
	for i, cert := range c.TLS.Certificates {
		pairs = append(pairs, keyPair{c.CertificatePath(i), cert.CertFile, cert.KeyFile})
	}
	for _, name := range sortedKeys(c.TLS.Stores) {
		if d := c.TLS.Stores[name].DefaultCertificate; d != nil {
			pairs = append(pairs, keyPair{"tls.stores." + name + ".defaultCertificate", d.CertFile, d.KeyFile})
		}
	}
	if t := c.Admin.TLS; t != nil {
		pairs = append(pairs, keyPair{"admin.tls", t.CertFile, t.KeyFile})
	}
	for _, t := range c.httpTransports() {
		for i, cert := range t.value.Certificates {
			pairs = append(pairs, keyPair{fmt.Sprintf("%s.certificates[%d]", t.at, i), cert.CertFile, cert.KeyFile})
		}
	}
	for _, t := range c.serverTLS() {
		for i, cert := range t.value.Certificates {
			pairs = append(pairs, keyPair{fmt.Sprintf("%s.certificates[%d]", t.at, i), cert.CertFile, cert.KeyFile})
		}
	}
	for name, s := range sorted(c.TCP.Services) {
		if l := s.LoadBalancer; l != nil && l.HealthCheck != nil && l.HealthCheck.ClientCertificate != nil {
			at, cert := "tcp.services."+name+".loadBalancer.healthCheck.clientCertificate", l.HealthCheck.ClientCertificate
			pairs = append(pairs, keyPair{at, cert.CertFile, cert.KeyFile})
		}
	}
	return pairs
}

// authorities returns the CA files for client certificates, then those for servers, then those for lists of servers.
func (c *Config) authorities() (all []NamedFile) {
	for name, o := range sorted(c.TLS.Options) {
		if o.ClientAuth != nil {
			all = appendFiles(all, "tls.options."+name+".clientAuth.caFiles", o.ClientAuth.CAFiles)
		}
	}
	for name, r := range sorted(c.CertificatesResolvers) {
		if r.ACME != nil {
			all = appendFiles(all, "certificatesResolvers."+name+".acme.caCertificates", r.ACME.CACertificates)
		}
	}
	if t := c.Admin.TLS; t != nil {
		all = appendFiles(all, "admin.tls.caFiles", t.CAFiles)
	}
	for _, t := range c.httpTransports() {
		all = appendFiles(all, t.at+".rootCAs", t.value.RootCAs)
	}
	for _, t := range c.serverTLS() {
		all = appendFiles(all, t.at+".rootCAs", t.value.RootCAs)
	}
	for _, s := range c.discoverySources() {
		if list := s.value.HTTP; list != nil && list.TLS != nil {
			all = appendFiles(all, s.at+".http.tls.rootCAs", list.TLS.RootCAs)
		}
	}
	return all
}

// appendFiles appends the elements of the list at a path.
func appendFiles(all []NamedFile, at string, files []string) []NamedFile {
	for i, file := range files {
		all = append(all, NamedFile{fmt.Sprintf("%s[%d]", at, i), file})
	}
	return all
}

// CheckFiles checks that the files named by the configuration can be read and used.
// The error is a [Problems]. It opens no socket.
func (c *Config) CheckFiles() error {
	var problems Problems
	fail := func(at, message, hint string) {
		problems = append(problems, c.positionOf(at).Problem(at, message, hint))
	}
	read := func(at, file string) []byte {
		data, err := readPEM(file)
		if err != nil {
			fail(at, err.Error(), "")
		}
		return data
	}
	for _, pair := range c.keyPairs() {
		chain, key := read(pair.at+".certFile", pair.cert), read(pair.at+".keyFile", pair.key)
		if chain == nil || key == nil {
			continue
		}
		if _, err := ParseKeyPair(chain, key); err != nil {
			fail(pair.at, "not a certificate and its key: "+err.Error(), "")
		}
	}
	for _, ca := range c.authorities() {
		if data := read(ca.At, ca.File); data != nil {
			if _, err := authoritiesIn(data); err != nil {
				fail(ca.At, FileName(ca.File, "the text")+" "+err.Error(), "it must be PEM")
			}
		}
	}
	for _, named := range c.accessFiles() {
		read(named.At, named.File)
	}
	if c.Cluster != nil && c.Cluster.KeyFile != "" {
		if data := read("cluster.keyFile", c.Cluster.KeyFile); data != nil {
			_, err := ParseClusterKeys(c.Cluster.KeyFile, data)
			var wrong Problems
			if errors.As(err, &wrong) {
				problems = append(problems, wrong...)
			}
		}
	}
	return asError(problems)
}

// accessFiles returns the files with users, secrets, certificates and keys that the admin endpoint, middlewares and tracing use.
func (c *Config) accessFiles() []NamedFile {
	all := c.Admin.tokenFiles()
	add := func(at, file string) {
		if file != "" {
			all = append(all, NamedFile{at, file})
		}
	}
	if c.Tracing != nil && c.Tracing.OTLP != nil {
		if at, t := c.Tracing.OTLP.TLSOf(); t != nil {
			add(at+".ca", t.CA)
			add(at+".cert", t.Cert)
			add(at+".key", t.Key)
		}
	}
	for _, name := range sortedKeys(c.TCP.Services) {
		if l := c.TCP.Services[name].LoadBalancer; l != nil && l.HealthCheck != nil {
			add("tcp.services."+name+".loadBalancer.healthCheck.passwordFile", l.HealthCheck.PasswordFile)
			add("tcp.services."+name+".loadBalancer.healthCheck.pgpassFile", l.HealthCheck.PgpassFile)
			if s := l.HealthCheck.Sentinel; s != nil {
				add("tcp.services."+name+".loadBalancer.healthCheck.sentinel.passwordFile", s.PasswordFile)
			}
		}
	}
	for name, s := range sorted(c.udp().Services) {
		if l := s.LoadBalancer; l != nil && l.HealthCheck != nil {
			add("udp.services."+name+".loadBalancer.healthCheck.passwordFile", l.HealthCheck.PasswordFile)
		}
	}
	for i, a := range c.virtualIPs() {
		if a.Driver != nil && a.Driver.Hetzner != nil {
			add(fmt.Sprintf("cluster.addresses[%d].driver.hetzner.tokenFile", i), a.Driver.Hetzner.TokenFile)
		}
	}
	middlewareFiles("http", c.http().Middlewares, add)
	middlewareFiles("tcp", c.TCP.Middlewares, add)
	middlewareFiles("udp", c.udp().Middlewares, add)
	return all
}

func middlewareFiles[M any](protocol string, middlewares map[string]M, add func(at, file string)) {
	for name, middleware := range sorted(middlewares) {
		for key, m := range members[interface{ files(at string) []NamedFile }](middleware) {
			for _, f := range m.files(protocol + ".middlewares." + name + "." + key) {
				add(f.At, f.File)
			}
		}
	}
}
