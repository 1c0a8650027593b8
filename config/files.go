package config

import (
	"crypto/sha256"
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
	for _, ca := range c.authorities() {
		all = append(all, NamedFile{ca.at, ca.file})
	}
	if c.Cluster != nil && c.Cluster.KeyFile != "" {
		all = append(all, NamedFile{"cluster.keyFile", c.Cluster.KeyFile})
	}
	all = slices.Concat(all, c.revocationLists(), c.cookieKeys(), c.accessFiles())
	return slices.DeleteFunc(all, func(f NamedFile) bool { return tree.IsPEM(f.File) })
}

// Files returns all files of the configuration without duplicates: those read, then
// the certificates, keys and CA files that they name.
func (c *Config) Files() []string {
	files := slices.Clone(c.sources)
	for _, file := range c.secrets() {
		if !slices.Contains(files, file) {
			files = append(files, file)
		}
	}
	return files
}

// secrets returns the files that the configuration names: certificates, keys, CAs,
// users and secrets.
func (c *Config) secrets() []string {
	var files []string
	for _, pair := range c.keyPairs() {
		files = append(files, pair.cert, pair.key)
	}
	for _, ca := range c.authorities() {
		files = append(files, ca.file)
	}
	for _, named := range c.accessFiles() {
		files = append(files, named.File)
	}
	for _, key := range c.cookieKeys() {
		files = append(files, key.File)
	}
	if c.Cluster != nil && c.Cluster.KeyFile != "" {
		files = append(files, c.Cluster.KeyFile)
	}
	for _, list := range c.revocationLists() {
		files = append(files, list.File)
	}
	return slices.Compact(slices.DeleteFunc(files, tree.IsPEM))
}

// revocationLists returns the lists of revoked client certificates.
func (c *Config) revocationLists() (all []NamedFile) {
	for _, name := range sortedKeys(c.TLS.Options) {
		if auth := c.TLS.Options[name].ClientAuth; auth != nil {
			for i, file := range auth.CRLFiles {
				all = append(all, NamedFile{fmt.Sprintf("tls.options.%s.clientAuth.crlFiles[%d]", name, i), file})
			}
		}
	}
	return all
}

// cookieKeys returns the files with the keys of sticky cookies.
func (c *Config) cookieKeys() []NamedFile {
	if c.HTTP == nil {
		return nil
	}
	var all []NamedFile
	add := func(at string, s *Sticky) {
		if s != nil && s.Cookie != nil && s.Cookie.KeyFile != "" {
			all = append(all, NamedFile{at + ".sticky.cookie.keyFile", s.Cookie.KeyFile})
		}
	}
	for _, name := range sortedKeys(c.HTTP.Services) {
		s, at := c.HTTP.Services[name], "http.services."+name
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
		for i, cert := range t.Certificates {
			pairs = append(pairs, keyPair{fmt.Sprintf("%s.certificates[%d]", t.at, i), cert.CertFile, cert.KeyFile})
		}
	}
	for _, t := range c.serverTLS() {
		for i, cert := range t.Certificates {
			pairs = append(pairs, keyPair{fmt.Sprintf("%s.certificates[%d]", t.at, i), cert.CertFile, cert.KeyFile})
		}
	}
	return pairs
}

// authority is a file with CA certificates, with the path in the configuration.
type authority struct{ at, file string }

// authorities returns the CA files for client certificates, then those for servers,
// then those for lists of servers.
func (c *Config) authorities() []authority {
	var all []authority
	for _, name := range sortedKeys(c.TLS.Options) {
		if auth := c.TLS.Options[name].ClientAuth; auth != nil {
			for i, file := range auth.CAFiles {
				all = append(all, authority{fmt.Sprintf("tls.options.%s.clientAuth.caFiles[%d]", name, i), file})
			}
		}
	}
	for _, name := range sortedKeys(c.CertificatesResolvers) {
		if a := c.CertificatesResolvers[name].ACME; a != nil {
			for i, file := range a.CACertificates {
				all = append(all, authority{fmt.Sprintf("certificatesResolvers.%s.acme.caCertificates[%d]", name, i), file})
			}
		}
	}
	if t := c.Admin.TLS; t != nil {
		for i, file := range t.CAFiles {
			all = append(all, authority{fmt.Sprintf("admin.tls.caFiles[%d]", i), file})
		}
	}
	for _, t := range c.httpTransports() {
		for i, file := range t.RootCAs {
			all = append(all, authority{fmt.Sprintf("%s.rootCAs[%d]", t.at, i), file})
		}
	}
	for _, t := range c.serverTLS() {
		for i, file := range t.RootCAs {
			all = append(all, authority{fmt.Sprintf("%s.rootCAs[%d]", t.at, i), file})
		}
	}
	for _, s := range c.discoverySources() {
		if s.HTTP == nil || s.HTTP.TLS == nil {
			continue
		}
		for i, file := range s.HTTP.TLS.RootCAs {
			all = append(all, authority{fmt.Sprintf("%s.http.tls.rootCAs[%d]", s.at, i), file})
		}
	}
	return all
}

// setOrigin records the files from which the configuration was loaded.
func (c *Config) setOrigin(files *sources) {
	c.roots = slices.Clone(files.roots)
	for _, s := range files.all {
		c.sources = append(c.sources, s.file)
		if kept, ok := files.kept[s.file]; ok {
			s.data = kept
		}
		c.texts = append(c.texts, Text{s.file, s.data})
	}
	var d digester
	for _, s := range files.followed {
		d.add(s.file, s.data)
	}
	d.files(c.secrets())
	c.digest = d.sum()
}

// digest is a hash over the contents of a set of files.
type digest [sha256.Size]byte

// digester computes a digest. An unreadable file is part of it, as unreadable.
type digester struct{ all []byte }

func (d *digester) add(file string, data []byte) {
	sum := sha256.Sum256(data)
	d.all = fmt.Appendf(d.all, "%q %x\n", file, sum)
}

func (d *digester) files(files []string) {
	for _, file := range files {
		data, err := readBounded(file)
		if err != nil {
			d.all = fmt.Appendf(d.all, "%q unreadable\n", file)
			continue
		}
		d.add(file, data)
	}
}

func (d *digester) sum() digest { return sha256.Sum256(d.all) }

// CheckFiles checks that the files named by the configuration can be read and used.
// The error is a [Problems]. It opens no socket.
func (c *Config) CheckFiles() error {
	var problems Problems
	fail := func(at, message, hint string) {
		file, line, col := c.Position(at)
		problems = append(problems, Problem{File: file, Line: line, Col: col, Path: at, Message: message, Hint: hint})
	}
	read := func(at, file string) []byte {
		if text, inline := PEM(file); inline {
			return text
		}
		data, err := readBounded(file)
		if err != nil {
			fail(at, fmt.Sprintf("%s cannot be read: %s", file, reason(err)), "")
			return nil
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
		if data := read(ca.at, ca.file); data != nil {
			if _, err := authoritiesIn(data); err != nil {
				fail(ca.at, FileName(ca.file, "the text")+" "+err.Error(), "it must be PEM")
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
			if s := l.HealthCheck.Sentinel; s != nil {
				add("tcp.services."+name+".loadBalancer.healthCheck.sentinel.passwordFile", s.PasswordFile)
			}
		}
	}
	if c.HTTP == nil {
		return all
	}
	for _, name := range sortedKeys(c.HTTP.Middlewares) {
		if c.HTTP.Middlewares[name] == nil {
			continue
		}
		for key, m := range members[interface{ files(at string) []NamedFile }](c.HTTP.Middlewares[name]) {
			for _, f := range m.files("http.middlewares." + name + "." + key) {
				add(f.At, f.File)
			}
		}
	}
	return all
}
