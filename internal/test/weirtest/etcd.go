package weirtest

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
)

// EtcdOptions configures an etcd server. The zero value is a server without TLS and users.
type EtcdOptions struct {
	TLS    *Certificate // accept only TLS; clients need no certificate
	Client *Certificate // for the readiness check, if Args require a client certificate
	Args   []string     // further arguments of etcd
}

// EtcdServer is a running etcd server with a cluster of its own.
type EtcdServer struct {
	*Process
	Addr string // 127.0.0.1:port
	Data string // directory

	t   testing.TB
	url string
}

// Etcd starts an etcd server. It neither syncs to disk nor makes passwords hard to guess, to be fast.
func Etcd(t testing.TB, o EtcdOptions) *EtcdServer {
	t.Helper()
	port := FreePorts(t, 2)
	e := &EtcdServer{Addr: loopback(port), Data: filepath.Join(t.TempDir(), "data"), t: t}
	peer := "http://" + loopback(port+1)
	e.url = "http://" + e.Addr
	args := []string{"--data-dir", e.Data, "--unsafe-no-fsync", "--bcrypt-cost", "4", "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default=" + peer}
	args = append(args, o.Args...)
	check := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	if o.Client != nil {
		check.Transport.(*http.Transport).TLSClientConfig.Certificates = []tls.Certificate{o.Client.TLS}
	}
	if o.TLS != nil {
		e.url = "https://" + e.Addr
		args = append(args, "--cert-file", o.TLS.CertFile, "--key-file", o.TLS.KeyFile)
	}
	e.Process = startProcess(t, spec{
		name: "etcd " + e.Addr, path: Tool(t, "etcd"), args: append(args, "--listen-client-urls", e.url, "--advertise-client-urls", e.url), dir: t.TempDir(),
		ready: func(ctx context.Context) error {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, e.url+"/health", nil)
			if err != nil {
				return err
			}
			resp, err := check.Do(req)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				return fmt.Errorf("health: %s", resp.Status)
			}
			return nil
		},
	})
	return e
}

// Ctl runs etcdctl. With TLS, it needs --cacert.
func (e *EtcdServer) Ctl(args ...string) string {
	e.t.Helper()
	return Run(e.t, "env", append([]string{"ETCDCTL_API=3", Tool(e.t, "etcdctl")}, append([]string{"--endpoints", e.url, "--dial-timeout", "30s", "--command-timeout", "30s"}, args...)...)...)
}
