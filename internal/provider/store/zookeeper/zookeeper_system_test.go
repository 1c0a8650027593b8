//go:build system

package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/storetest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func open(t *testing.T, endpoint string, o Options) store.System {
	t.Helper()
	s, err := Open(t.Context(), endpoint, o)
	return storetest.Opened(t, s, err)
}

func TestRead(t *testing.T) {
	server := weirtest.ZooKeeper(t)
	w := server.Client("writer:word")
	s := open(t, server.Addr, Options{Root: "traefik"})
	if c := storetest.Read(t, s); len(c.Keys) != 0 {
		t.Errorf("an empty server gives %+v", c)
	}
	storetest.Notices(t, s, "the root is created", func() { w.Set("/traefik", "") })
	storetest.Notices(t, s, "a node is created", func() { w.Set("/traefik/http", "directory") })
	w.Set("/traefik/http/a", "1")
	w.Set("/traefik/http/tls", "false")
	w.Set("/traefik/http/tls/options", "x")
	w.Set("/traefikx", "2")
	if diff := cmp.Diff(map[string]string{"http/a": "1", "http/tls": "false", "http/tls/options": "x"}, storetest.Read(t, s).Keys); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if c := storetest.Notices(t, s, "a value deep below changes", func() { w.Set("/traefik/http/a", "3") }); c.Keys["http/a"] != "3" {
		t.Errorf("after the change: %+v", c)
	}
	for i := range 300 { // more than are read together
		w.Set(fmt.Sprint("/traefik/n", i), fmt.Sprint(i))
	}
	c := storetest.Read(t, s)
	for i := range 300 {
		if key := fmt.Sprint("n", i); c.Keys[key] != fmt.Sprint(i) {
			t.Fatalf("%s is %q", key, c.Keys[key])
		}
	}
	storetest.Notices(t, s, "a node is deleted", func() { w.Delete("/traefik/http/a") })

	w.Protect("/traefik/n7")
	if c := storetest.Read(t, open(t, server.Addr, Options{Root: "traefik", Username: "writer", Password: "word"})); c.Keys["n7"] != "7" {
		t.Errorf("with the password: %+v", c)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // without a deadline, Read allows only five seconds
	defer cancel()
	for _, o := range []Options{{Root: "traefik"}, {Root: "traefik", Username: "writer", Password: "wrong"}} {
		if c, err := open(t, server.Addr, o).Read(ctx); !errors.Is(err, noAuth) || !strings.Contains(err.Error(), "/traefik/n7") {
			t.Errorf("%+v gives %+v, %v", o, c, err)
		}
	}

	server.Stop()
	if c, err := s.Read(t.Context()); err == nil {
		t.Errorf("without a server: %+v", c)
	}
	server.Start()
	if c := storetest.Read(t, open(t, server.Addr, Options{Root: "/traefik/", Username: "writer", Password: "word"})); c.Keys["n7"] != "7" {
		t.Errorf("after a restart: %d keys", len(c.Keys))
	}
}
