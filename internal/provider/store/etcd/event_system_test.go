//go:build system

package etcd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	etcd "go.etcd.io/etcd/client/v3"

	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/storetest"
	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// writer returns a function that commits a transaction.
func writer(t testing.TB, endpoint string) func(...etcd.Op) {
	s, err := Open(t.Context(), endpoint, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return func(all ...etcd.Op) {
		if _, err := s.(*client).etcd.Txn(t.Context()).Then(all...).Commit(); err != nil {
			t.Fatal(err)
		}
	}
}

// Read returns every completed write, whether or not its event has arrived.
func TestReadAfterEvents(t *testing.T) {
	server, r := weirtest.Etcd(t, weirtest.EtcdOptions{}), random.New(t)
	s, write, want := open(t, server.Addr, Options{Root: "traefik"}), writer(t, server.Addr), make(map[string]string)
	storetest.Read(t, s)
	for step := range 100 {
		key := fmt.Sprint(r.IntN(8))
		want[key] = fmt.Sprint(step)
		write(etcd.OpPut("traefik/"+key, want[key]))
		if err := s.Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		key = fmt.Sprint(r.IntN(8))
		switch r.IntN(5) {
		case 0, 1:
			write(etcd.OpDelete("traefik/" + key))
			delete(want, key)
		case 2:
			write(etcd.OpPut("other", key))
		}
		if got := storetest.Read(t, s).Keys; !maps.Equal(got, want) {
			t.Fatalf("step %d: got %v, want %v", step, got, want)
		}
	}
}

// BenchmarkEvent measures the time from writing the rule of one router until the provider's result has it.
func BenchmarkEvent(b *testing.B) {
	for _, n := range []int{1000, 50_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			endpoint := weirtest.Etcd(b, weirtest.EtcdOptions{}).Addr
			var all []etcd.Op
			for i := range n {
				name := fmt.Sprint("s", i)
				all = append(all, etcd.OpPut("traefik/http/routers/"+name+"/rule", "Host(`"+name+"`)"),
					etcd.OpPut("traefik/http/routers/"+name+"/service", name),
					etcd.OpPut("traefik/http/services/"+name+"/loadBalancer/servers/0/url", "http://127.0.0.2"))
			}
			write := writer(b, endpoint)
			for part := range slices.Chunk(all, 128) {
				write(part...)
			}
			connect := func(ctx context.Context, at string) (store.System, error) {
				return Open(ctx, at, Options{Root: "traefik"})
			}
			o := store.Options{Provider: "etcd", Root: "traefik", Endpoints: []string{endpoint}, Open: connect}
			storetest.MeasureChanges(b, o, func(key, value string) { write(etcd.OpPut(key, value)) })
		})
	}
}
