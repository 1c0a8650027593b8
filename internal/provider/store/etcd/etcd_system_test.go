//go:build system

package etcd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/storetest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestRead(t *testing.T) {
	server := weirtest.Etcd(t, weirtest.EtcdOptions{})
	s := open(t, server.Addr, Options{Root: "traefik/"})
	if c := storetest.Read(t, s); len(c.Keys) != 0 {
		t.Errorf("an empty server gives %+v", c)
	}
	storetest.Notices(t, s, "a key is set", func() { server.Ctl("put", "traefik/http/routers/a/rule", "x") })
	server.Ctl("put", "traefikx/http/routers/b/rule", "x") // another root
	first := storetest.Read(t, s)
	if diff := cmp.Diff(map[string]string{"http/routers/a/rule": "x"}, first.Keys); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	// The server forgets the revision that the next wait begins at.
	s = open(t, server.Addr, Options{Root: "traefik"})
	storetest.Read(t, s)
	server.Ctl("put", "other", "1")
	server.Ctl("put", "other", "2")
	server.Ctl("compact", strconv.FormatInt(s.(*client).revision+2, 10))
	storetest.Notices(t, s, "the revision is forgotten", func() {})
	if c := storetest.Notices(t, s, "keys are deleted", func() { server.Ctl("del", "--prefix", "traefik/") }); len(c.Keys) != 0 {
		t.Errorf("after the deletion: %+v", c)
	}

	server.Stop()
	if c, err := s.Read(t.Context()); err == nil {
		t.Errorf("without a server: %+v", c)
	}
	if err := s.Wait(t.Context()); err == nil {
		t.Error("the watch does not report the lost connection")
	}
	server.Start()
	storetest.Read(t, open(t, server.Addr, Options{Root: "traefik"}))
}

func TestRights(t *testing.T) {
	server := weirtest.Etcd(t, weirtest.EtcdOptions{})
	server.Ctl("put", "traefik/a", "1")
	for _, command := range []string{
		"user add root:secret", "user grant-role root root", "role add reader", "role grant-permission reader --prefix=true read traefik/",
		"user add weir:word", "user grant-role weir reader", "auth enable",
	} {
		server.Ctl(strings.Fields(command)...)
	}
	for _, tt := range []struct {
		name    string
		options Options
		want    string // in the error; empty = none
	}{
		{"a user who may read", Options{Root: "traefik", Username: "weir", Password: "word"}, ""},
		{"another root", Options{Root: "secrets", Username: "weir", Password: "word"}, "permission denied"},
		{"a wrong password", Options{Root: "traefik", Username: "weir", Password: "wrong"}, "authentication failed"},
		{"no user", Options{Root: "traefik"}, "user name is empty"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, err := Open(t.Context(), server.Addr, tt.options)
			if err == nil {
				defer s.Close()
				_, err = s.Read(t.Context())
			}
			if (tt.want == "" && err != nil) || (tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want))) {
				t.Errorf("error %v, want %q", err, tt.want)
			}
		})
	}

	// A change of rights makes all tokens invalid. That must neither be reported as a failure nor end the watch.
	told, ended := make(chan string, 100), make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	defer func() { cancel(); <-ended }()
	go func() {
		defer close(ended)
		store.Watch(ctx, store.Options{
			Provider: "etcd", Root: "traefik", Endpoints: []string{server.Addr},
			Open: func(ctx context.Context, endpoint string) (store.System, error) {
				return Open(ctx, endpoint, Options{Root: "traefik", Username: "weir", Password: "word"})
			},
		}, func(items []provider.Item, _ []provider.Refusal, err error) {
			told <- fmt.Sprint(len(items), " ", err)
		})
	}()
	if got := <-told; got != "0 <nil>" {
		t.Errorf("told %s", got)
	}
	for i := range 3 {
		server.Ctl("--user", "root:secret", "role", "add", fmt.Sprint("further", i))
		server.Ctl("--user", "root:secret", "put", fmt.Sprintf("traefik/http/services/s%d/loadBalancer/passHostHeader", i), "true")
		if got, want := <-told, fmt.Sprint(i+1, " <nil>"); got != want {
			t.Errorf("after a change of rights, told %s, want %s", got, want)
		}
	}
}

func TestTLS(t *testing.T) {
	ca := weirtest.CA(t)
	server := weirtest.Etcd(t, weirtest.EtcdOptions{TLS: ca.Server("127.0.0.1")})
	roots := ca.Pool()
	server.Ctl("--cacert", ca.File, "put", "a/b", "c")
	for name, trusted := range map[string]*x509.CertPool{"its authority": roots, "another authority": x509.NewCertPool()} {
		c, err := open(t, server.Addr, Options{Root: "a", TLS: func() (*tls.Config, error) { return &tls.Config{RootCAs: trusted}, nil }}).Read(t.Context())
		if good := err == nil && maps.Equal(c.Keys, map[string]string{"b": "c"}); good != (trusted == roots) {
			t.Errorf("with %s: %+v, %v", name, c, err)
		}
	}
}

// The server's certificate is not valid for clients, and the common name of the client's certificate is the user.
func TestClientCertificate(t *testing.T) {
	ca := weirtest.CA(t)
	root := ca.Client("root")
	server := weirtest.Etcd(t, weirtest.EtcdOptions{TLS: ca.Server("127.0.0.1"), Client: root, Args: []string{"--client-cert-auth", "--trusted-ca-file", ca.File}})
	for _, command := range []string{"put a/b c", "user add root:secret", "user grant-role root root", "auth enable"} {
		server.Ctl(append([]string{"--cacert", ca.File, "--cert", root.CertFile, "--key", root.KeyFile}, strings.Fields(command)...)...)
	}
	for _, user := range []string{"root", "stranger"} {
		config := &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{ca.Client(user).TLS}}
		c, err := open(t, server.Addr, Options{Root: "a", TLS: func() (*tls.Config, error) { return config, nil }}).Read(t.Context())
		if good := err == nil && c.Keys["b"] == "c"; good != (user == "root") {
			t.Errorf("as %s: %+v, %v", user, c, err)
		}
	}
}
