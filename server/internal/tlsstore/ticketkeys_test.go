package tlsstore

import (
	"crypto/tls"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/selfsigned"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

func TestTicketKeysRotate(t *testing.T) {
	now := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	keys, changed := rotateTicketKeys(nil, now)
	if !changed || len(keys) != 1 {
		t.Fatalf("%d keys at first", len(keys))
	}
	if same, changed := rotateTicketKeys(keys, now.Add(ticketKeyRotation-1)); changed || len(same) != 1 {
		t.Error("the keys rotate too early")
	}
	for day := range 20 {
		now = now.Add(ticketKeyRotation)
		before := keys
		if keys, changed = rotateTicketKeys(keys, now); !changed {
			t.Fatalf("day %d: no new key", day)
		}
		if string(keys[1].Secret) != string(before[0].Secret) {
			t.Fatalf("day %d: the key of the day before is gone", day)
		}
		if oldest := keys[len(keys)-1]; now.Sub(oldest.Created) >= ticketKeyLifetime {
			t.Fatalf("day %d: a key is %v old", day, now.Sub(oldest.Created))
		}
	}
	if len(keys) != int(ticketKeyLifetime/ticketKeyRotation) {
		t.Errorf("%d keys", len(keys))
	}
}

// TestTicketsAreValidForTheSameSettings resumes sessions with a configuration made from the same keys, as a new process does, and
// with others.
func TestTicketsAreValidForTheSameSettings(t *testing.T) {
	keys, _ := rotateTicketKeys(nil, time.Now())
	others, _ := rotateTicketKeys(nil, time.Now())
	certificate, err := selfsigned.New(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	settings := func(options string) plan.TLS {
		cfg := parttest.Parse(t, "entryPoints: { web: { address: ':443' } }\ntls: { options: { default: "+options+" } }\n"+
			"tcp: { routers: { r: { rule: 'HostSNI(`*`)', service: s, tls: {} } }, services: { s: { loadBalancer: { servers: [ { address: '127.0.0.1:1' } ] } } } }")
		contents, err := plan.ReadFiles(cfg)
		if err != nil {
			t.Fatal(err)
		}
		p, err := plan.Compile(new(plan.CustomMiddlewares), cfg, contents)
		if err != nil {
			t.Fatal(err)
		}
		return p.TLS["default"]
	}
	strict := settings("{ minVersion: VersionTLS13, clientAuth: { clientAuthType: RequestClientCert } }")
	config := func(name string, p plan.TLS, keys []TicketKey) *tls.Config {
		c := &tls.Config{Certificates: []tls.Certificate{*certificate}}
		setTicketKeys(c, name, p, keys)
		return c
	}
	plain := settings("{ minVersion: VersionTLS12 }")
	for _, tt := range []struct {
		name string
		next *tls.Config
		want bool
	}{
		{"the same", config("default", plain, keys), true},
		{"another key", config("default", plain, others), false},
		{"another name", config("strict", plain, keys), false},
		{"other settings", config("default", strict, keys), false},
	} {
		sessions := tls.NewLRUClientSessionCache(1)
		if resumes(t, config("default", plain, keys), sessions) {
			t.Fatal("the first connection was resumed")
		}
		if got := resumes(t, tt.next, sessions); got != tt.want {
			t.Errorf("%s: resumed %v, want %v", tt.name, got, tt.want)
		}
	}
}

// resumes connects once and reports whether the session was resumed.
func resumes(t *testing.T, server *tls.Config, sessions tls.ClientSessionCache) bool {
	t.Helper()
	ln, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	served := make(chan struct{})
	go func() {
		defer close(served)
		if conn, err := ln.Accept(); err == nil {
			_, _ = conn.Write([]byte("x")) // with the ticket before it
			_ = conn.Close()
		}
	}()
	conn, err := tls.Dial("tcp", ln.Addr().String(), &tls.Config{InsecureSkipVerify: true, ServerName: "weir.test", ClientSessionCache: sessions})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	<-served
	return conn.ConnectionState().DidResume
}

func TestMergeTicketKeys(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	key := func(id byte, age time.Duration) TicketKey {
		return TicketKey{Secret: append(make([]byte, 31), id), Created: now.Add(-age)}
	}
	received := []TicketKey{key(1, 0), key(2, time.Hour), key(3, 2*time.Hour)}
	known := mergeTicketKeys([]TicketKey{key(2, time.Hour), key(9, ticketKeyLifetime)}, received, now)
	if diff := cmp.Diff(received, known); diff != "" {
		t.Errorf("known (-want +got):\n%s", diff)
	}
	ahead := mergeTicketKeys(nil, []TicketKey{key(1, -1000*time.Hour)}, now)
	if len(ahead) != 1 || len(mergeTicketKeys(ahead, nil, now.Add(ticketKeyLifetime))) != 0 {
		t.Error("a key of a node whose clock is ahead lives longer")
	}
	for i := range 200 {
		known = mergeTicketKeys(known, []TicketKey{key(byte(10+i), time.Duration(i)*time.Second)}, now)
	}
	if len(known) != maxPeerTicketKeys {
		t.Errorf("%d keys", len(known))
	}
}
