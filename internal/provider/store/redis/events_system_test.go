//go:build system

package redis

import (
	"context"
	"fmt"
	"maps"
	"testing"

	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/storetest"
	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// notifyingServer starts a server, and returns its address and a function that runs a command.
func notifyingServer(t testing.TB) (string, func(...string)) {
	addr := weirtest.Redis(t, weirtest.RedisOptions{Args: []string{"--notify-keyspace-events", notify}}).Addr
	c, err := dial(t.Context(), addr, nil, "", "")
	if err != nil {
		t.Fatal(err)
	}
	return addr, func(command ...string) {
		if _, err := c.do(t.Context(), command...); err != nil {
			t.Fatal(err)
		}
	}
}

func TestReadEqualsScan(t *testing.T) {
	addr, do := notifyingServer(t)
	s, r := open(t, addr, Options{Root: "traefik"}), random.New(t)
	key := func() string { return fmt.Sprint("traefik/", r.IntN(12)) }
	for step := range 500 {
		for range r.IntN(4) {
			switch k, value := key(), fmt.Sprint(step); r.IntN(12) {
			case 0:
				do("FLUSHDB")
			case 1, 2:
				do("DEL", k)
			case 3:
				do("SET", k, value)
				do("RENAME", k, key())
			default:
				do("MSET", k, value, key(), "", "other", value)
			}
		}
		want, err := s.(*client).scan(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if got := storetest.Read(t, s).Keys; !maps.Equal(got, want.Keys) {
			t.Fatalf("step %d: got %v, want %v", step, got, want.Keys)
		}
	}
}

func TestScansOnlyWhenDue(t *testing.T) {
	addr, do := notifyingServer(t)
	do("MSET", "traefik/a", "1", "traefik/b", "1")
	s := open(t, addr, Options{Root: "traefik"})
	storetest.Read(t, s)
	do("ACL", "SETUSER", "default", "-scan")
	if c := storetest.Notices(t, s, "SET", func() { do("SET", "traefik/a", "2") }); c.Keys["a"] != "2" {
		t.Errorf("got %v", c.Keys)
	}
	s.(*client).scanAt = s.(*client).scanAt.Add(-store.ResyncInterval)
	if err := s.Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Read(t.Context()); err == nil {
		t.Error("the periodic read does not scan")
	}
}

// BenchmarkEvent measures the time from writing the rule of one of 50,000 routers until the provider's result has it.
func BenchmarkEvent(b *testing.B) {
	addr, do := notifyingServer(b)
	for i := range 50_000 {
		name := fmt.Sprint("s", i)
		do("MSET", "traefik/http/routers/"+name+"/rule", "Host(`"+name+"`)", "traefik/http/routers/"+name+"/service",
			name, "traefik/http/services/"+name+"/loadBalancer/servers/0/url", "http://127.0.0.2")
	}
	connect := func(ctx context.Context, at string) (store.System, error) {
		return Open(ctx, at, Options{Root: "traefik"})
	}
	o := store.Options{Provider: "redis", Root: "traefik", Endpoints: []string{addr}, Open: connect}
	storetest.MeasureChanges(b, o, func(key, value string) { do("SET", key, value) })
}
