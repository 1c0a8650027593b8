package docker

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/docker/go-connections/tlsconfig"
	moby "github.com/moby/moby/client"
)

const defaultTimeout = 30 * time.Second

// Options configure the connection to a daemon.
type Options struct {
	Endpoint           string // unix:///PATH, tcp://HOST:PORT, http://HOST:PORT or https://HOST:PORT
	Username, Password string
	Timeout            time.Duration               // per request; 0 means defaultTimeout
	TLS                func() (*tls.Config, error) // called on every reconnect; if nil, the environment decides
	Once               bool                        // list once, and do not watch for changes

	identity *identity // overrides the identity of the process in tests
}

func (o Options) timeout() time.Duration { return cmp.Or(o.Timeout, defaultTimeout) }

// tlsConfig returns the TLS configuration for the endpoint u, or nil for a connection without TLS.
func (o Options) tlsConfig(u *url.URL) (*tls.Config, error) {
	if u.Scheme == "unix" {
		return nil, nil
	}
	if o.TLS != nil {
		return o.TLS()
	}
	// The TLS variables describe the daemon in DOCKER_HOST, so they must not affect another endpoint.
	host := os.Getenv(moby.EnvOverrideHost)
	if u.Scheme != "http" && (host == "" || host == o.Endpoint) {
		if config, err := tlsFromEnvironment(); config != nil || err != nil {
			return config, err
		}
	}
	if u.Scheme == "https" {
		return new(tls.Config), nil
	}
	return nil, nil
}

// tlsFromEnvironment applies DOCKER_CERT_PATH and DOCKER_TLS_VERIFY. It returns nil if neither is set.
func tlsFromEnvironment() (*tls.Config, error) {
	dir, verify := os.Getenv(moby.EnvOverrideCertPath), os.Getenv(moby.EnvTLSVerify) != ""
	switch {
	case dir != "":
		if _, err := os.Stat(dir); err != nil {
			return nil, fmt.Errorf("cannot read DOCKER_CERT_PATH: %w; set it to the directory with ca.pem, cert.pem "+
				"and key.pem", err)
		}
	case verify:
		home, _ := os.UserHomeDir() // a service may have no home directory
		dir = cmp.Or(os.Getenv("DOCKER_CONFIG"), filepath.Join("/", home, ".docker"))
	default:
		return nil, nil
	}
	optional := func(name string) string {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			return ""
		}
		return path
	}
	config, err := tlsconfig.Client(tlsconfig.Options{
		CAFile: optional("ca.pem"), CertFile: optional("cert.pem"), KeyFile: optional("key.pem"),
		ExclusiveRootPools: true, InsecureSkipVerify: !verify,
	})
	if err != nil {
		return nil, fmt.Errorf("cannot load the TLS files in %s: %w; check ca.pem, cert.pem and key.pem, or change "+
			"DOCKER_CERT_PATH", dir, err)
	}
	return config, nil
}
