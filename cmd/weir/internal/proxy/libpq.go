package proxy

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"

	"github.com/weirlb/weir/internal/address"
)

// homeFile returns the path at which libpq looks for one of its files.
func homeFile(name string) string {
	home := os.Getenv("HOME")
	if home == "" {
		if u, err := user.Current(); err == nil {
			home = u.HomeDir
		}
	}
	return filepath.Join(home, name)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// postgresTLS returns the settings for the URL's sslmode or else PGSSLMODE, or nil if TLS is optional.
func postgresTLS(url address.Login) *address.TLS {
	mode, roots := cmp.Or(url.SSLMode, os.Getenv("PGSSLMODE")), cmp.Or(url.RootCA, os.Getenv("PGSSLROOTCERT"))
	defaultRoots := homeFile(".postgresql/root.crt")
	switch {
	case roots == "system":
		return &address.TLS{}
	case slices.Contains([]string{"", "disable", "allow", "prefer"}, mode):
		return nil
	case mode == "require" && (roots == "" || (url.RootCA == "" && !exists(roots))): // libpq ignores a missing file
		return &address.TLS{Insecure: true}
	case roots == "" && (url.SSLMode == "" || exists(defaultRoots)): // drivers other than libpq use the system's CAs
		roots = defaultRoots
	}
	return &address.TLS{RootCA: roots, SkipName: roots != "" && (mode == "require" || mode == "verify-ca" || url.VerifyCA)}
}

// postgresCertificate returns the files of the client certificate that libpq would present, or empty names. The error
// says why an existing or named certificate is unusable; the account may not need it.
func postgresCertificate(url address.Login) (cert, key string, err error) {
	named := cmp.Or(url.Cert, os.Getenv("PGSSLCERT"))
	cert = cmp.Or(named, homeFile(".postgresql/postgresql.crt"))
	key = cmp.Or(url.Key, os.Getenv("PGSSLKEY"), homeFile(".postgresql/postgresql.key"))
	if named == "" && !exists(cert) {
		return "", "", nil
	}
	if _, err := tls.LoadX509KeyPair(cert, key); err != nil {
		return "", "", fmt.Errorf("load %s with the key %s: %w", cert, key, err)
	}
	return cert, key, nil
}
