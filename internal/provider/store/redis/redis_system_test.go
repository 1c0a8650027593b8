//go:build system

package redis

import (
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/storetest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

const notify = "K$gxe" // what weir needs

func open(t *testing.T, endpoint string, o Options) store.System {
	t.Helper()
	s, err := Open(t.Context(), endpoint, o)
	return storetest.Opened(t, s, err)
}

// cli sends a command to a server.
func cli(t *testing.T, addr string, command ...string) string {
	t.Helper()
	_, port, _ := net.SplitHostPort(addr)
	out := weirtest.Run(t, "redis-cli", append([]string{"-p", port}, command...)...)
	if strings.HasPrefix(out, "ERR") || strings.HasPrefix(out, "NOAUTH") {
		t.Fatalf("%v: %s", command, out)
	}
	return out
}

func TestRead(t *testing.T) {
	server := weirtest.Redis(t, weirtest.RedisOptions{Args: []string{"--notify-keyspace-events", notify}})
	s := open(t, server.Addr, Options{Root: "traefik/", DB: 3})
	empty := storetest.Read(t, s)
	if len(empty.Keys) != 0 {
		t.Errorf("an empty server gives %+v", empty)
	}
	set := []string{"-n", "3", "MSET", "traefikx/a", "1", "traefik/other", ""}
	want := map[string]string{"other": ""}
	for i := range 2500 { // several pages
		key := fmt.Sprint("http/routers/r", i, "/rule")
		want[key] = fmt.Sprint("x", i)
		set = append(set, "traefik/"+key, want[key])
	}
	cli(t, server.Addr, set...)
	cli(t, server.Addr, "-n", "3", "LPUSH", "traefik/list", "x")
	cli(t, server.Addr, "SET", "traefik/database0", "x")
	if diff := cmp.Diff(want, storetest.Read(t, s).Keys); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	storetest.Notices(t, s, "SET", func() { cli(t, server.Addr, "-n", "3", "SET", "traefik/a", "1") })
	storetest.Notices(t, s, "DEL", func() { cli(t, server.Addr, "-n", "3", "DEL", "traefik/a") })
	storetest.Notices(t, s, "expiry", func() { cli(t, server.Addr, "-n", "3", "SET", "traefik/a", "1", "PX", "1") })

	// FLUSHDB gives no event, so the next read has to show it.
	cli(t, server.Addr, "-n", "3", "FLUSHDB")
	if c := storetest.Read(t, s); len(c.Keys) != 0 {
		t.Errorf("after FLUSHDB: %d keys", len(c.Keys))
	}

	server.Stop()
	if c, err := s.Read(t.Context()); err == nil {
		t.Errorf("without a server: %+v", c)
	}
	server.Start()
	storetest.Read(t, open(t, server.Addr, Options{Root: "traefik"}))
}

// TestWithoutEvents checks servers that do not tell of changes, and one that refuses to be asked for it, as in some clouds.
func TestWithoutEvents(t *testing.T) {
	for _, args := range [][]string{nil, {"--notify-keyspace-events", "Kg"}, {"--notify-keyspace-events", notify, "--rename-command", "CONFIG", ""}} {
		server := weirtest.Redis(t, weirtest.RedisOptions{Args: args})
		s := open(t, server.Addr, Options{Root: "traefik"})
		storetest.Read(t, s)
		if every := s.(*client).every; every != pollEvery {
			t.Errorf("with %q, keys are read every %v", args, every)
		}
	}
}

func TestRights(t *testing.T) {
	ca := weirtest.CA(t)
	server := weirtest.Redis(t, weirtest.RedisOptions{TLS: ca.Server("127.0.0.1"), Password: "secret", Args: strings.Fields("--notify-keyspace-events " + notify +
		" --user reader on >word ~traefik/* &__keyspace@0__:traefik/* +scan +mget +psubscribe +config|get" +
		" --user narrow on >word ~traefik/* resetchannels +scan +mget" +
		" --user blind on >word ~traefik/* +ping",
	)})
	encryption := func() (*tls.Config, error) { return &tls.Config{RootCAs: ca.Pool()}, nil }
	for _, tt := range []struct {
		username, password string
		every              time.Duration // 0 = an error
	}{
		{"", "secret", store.ResyncInterval}, {"reader", "word", store.ResyncInterval}, {"narrow", "word", pollEvery}, {"blind", "word", 0}, {"reader", "wrong", 0}, {"", "", 0},
	} {
		t.Run(tt.username+" "+tt.password, func(t *testing.T) {
			var every time.Duration
			s, err := Open(t.Context(), server.Addr, Options{Root: "traefik", Username: tt.username, Password: tt.password, TLS: encryption})
			if err == nil {
				defer s.Close()
				if _, err = s.Read(t.Context()); err == nil {
					every = s.(*client).every
				}
			}
			if every != tt.every {
				t.Errorf("reads every %v, want %v; error %v", every, tt.every, err)
			}
		})
	}
	if _, err := Open(t.Context(), server.Addr, Options{Root: "traefik", TLS: func() (*tls.Config, error) { return nil, nil }}); err == nil {
		t.Error("a certificate of an unknown authority is accepted")
	}
}

// TestSentinel stops a master, and checks that its successor is read.
func TestSentinel(t *testing.T) {
	first := weirtest.Redis(t, weirtest.RedisOptions{})
	host, port, _ := net.SplitHostPort(first.Addr)
	second := weirtest.Redis(t, weirtest.RedisOptions{Args: []string{"--replicaof", host, port}})
	sentinel := weirtest.RedisSentinel(t, "main", first.Addr)
	cli(t, first.Addr, "SET", "traefik/a", "1")
	weirtest.Eventually(t, time.Minute, func() bool {
		return strings.TrimSpace(cli(t, second.Addr, "GET", "traefik/a")) == "1" && strings.Contains(cli(t, sentinel.Addr, "SENTINEL", "replicas", "main"), "master-link-status\nok")
	}, "the replica is known to Sentinel")

	options := Options{Root: "traefik", Sentinel: &Sentinel{Master: "main"}}
	s := open(t, sentinel.Addr, options)
	if got := s.(*client).addr; got != first.Addr {
		t.Errorf("reads from %s, the master is %s", got, first.Addr)
	}
	replica := options
	replica.Sentinel = &Sentinel{Master: "main", Replica: true}
	if got := open(t, sentinel.Addr, replica).(*client).addr; got != second.Addr {
		t.Errorf("reads from %s, the replica is %s", got, second.Addr)
	}
	unknown := options
	unknown.Sentinel = &Sentinel{Master: "other"}
	if _, err := Open(t.Context(), sentinel.Addr, unknown); err == nil || !strings.Contains(err.Error(), "other") {
		t.Errorf("an unknown master gives the error %v", err)
	}

	cli(t, sentinel.Addr, "SENTINEL", "failover", "main")
	weirtest.Eventually(t, time.Minute, func() bool {
		_, err := s.Read(t.Context())
		return err != nil
	}, "the old master is not read any more")
	weirtest.Eventually(t, time.Minute, func() bool { return open(t, sentinel.Addr, options).(*client).addr == second.Addr }, "the new master is read")
}
