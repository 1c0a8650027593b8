package config

import (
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
