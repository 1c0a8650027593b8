//go:build system

package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/storetest"
	"github.com/weirlb/weir/internal/test/random"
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
	sent := s.(*client).sent
	storetest.Notices(t, s, "a node is deleted", func() { w.Delete("/traefik/http/a") })
	if n := s.(*client).sent - sent; n != 4 {
		t.Errorf("the deletion took %d requests, want two each for the node and its parent", n)
	}
	checkRandomChanges(t, server.Addr, w)

	w.Protect("/traefik/n7")
	if c := storetest.Read(t, open(t, server.Addr, Options{Root: "traefik", Username: "writer", Password: "word"})); c.Keys["n7"] != "7" {
		t.Errorf("with the password: %+v", c)
	}
	for _, o := range []Options{{Root: "traefik"}, {Root: "traefik", Username: "writer", Password: "wrong"}} {
		if c, err := open(t, server.Addr, o).Read(t.Context()); !errors.Is(err, noAuth) || !strings.Contains(err.Error(), "/traefik/n7") {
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

// BenchmarkEvent measures the time from writing the rule of one router until the provider's result has it.
func BenchmarkEvent(b *testing.B) {
	for _, n := range []int{1000, 50_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			server := weirtest.ZooKeeper(b)
			createServices(b, server.Addr, n)
			connect := func(ctx context.Context, at string) (store.System, error) {
				return Open(ctx, at, Options{Root: "traefik"})
			}
			o := store.Options{Provider: "zookeeper", Root: "traefik", Endpoints: []string{server.Addr}, Open: connect}
			w := sync.OnceValue(func() *weirtest.ZooKeeperClient { return server.Client("writer:word") })
			storetest.MeasureChanges(b, o, func(key, value string) { w().Set("/"+key, value) })
		})
	}
}

// createServices creates n routers with their services. It pipelines the requests, which saves minutes.
func createServices(b *testing.B, endpoint string, n int) {
	s, err := connect(b.Context(), endpoint, "", "")
	if err != nil {
		b.Fatal(err)
	}
	var all []packet
	create := func(parent, path, value string) {
		const opCreate, allPermissions = 1, 31
		for name := range strings.SplitSeq(path, "/") {
			parent += "/" + name
			all = append(all, packet{}.int32(int32(len(all)+1)).int32(opCreate).text(parent).text(value).
				int32(1).int32(allPermissions).text("world").text("anyone").int32(0))
		}
	}
	create("", "traefik/http/routers", "")
	create("/traefik/http", "services", "")
	for i := range n {
		name := fmt.Sprint("s", i)
		create("/traefik/http/routers", name+"/rule", "Host(`"+name+"`)")
		create("/traefik/http/routers/"+name, "service", name)
		create("/traefik/http/services", name+"/loadBalancer/servers/0/url", "http://127.0.0.2")
	}
	for part := range slices.Chunk(all, 500) {
		s.sent += int32(len(part))
		sendErr := errors.Join(s.conn.SetDeadline(time.Now().Add(time.Minute)), s.write(part...))
		if _, err := s.response(s.sent); err != nil || sendErr != nil {
			b.Fatal(sendErr, err)
		}
	}
}

// checkRandomChanges compares a client that follows the events with one that reads all nodes.
func checkRandomChanges(t *testing.T, endpoint string, w *weirtest.ZooKeeperClient) {
	r, nodes := random.New(t), make(map[string]bool)
	s, full := open(t, endpoint, Options{Root: "random"}), open(t, endpoint, Options{Root: "random"})
	for step := range 100 {
		for range 1 + r.IntN(3) {
			node := "/random"
			for range r.IntN(4) {
				node += fmt.Sprint("/", r.IntN(2))
			}
			if r.IntN(3) > 0 {
				for w.Set(node, []string{"false", fmt.Sprint(step)}[r.IntN(2)]); node != "/"; node = path.Dir(node) {
					nodes[node] = true
				}
				continue
			}
			for _, below := range slices.Backward(slices.Sorted(maps.Keys(nodes))) {
				if strings.HasPrefix(below, node) {
					w.Delete(below)
					delete(nodes, below)
				}
			}
		}
		full.(*client).content = nil
		if got, want := storetest.Read(t, s).Keys, storetest.Read(t, full).Keys; !maps.Equal(got, want) {
			t.Fatalf("step %d: got %v, want %v", step, got, want)
		}
	}
}
