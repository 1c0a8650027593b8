package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestListenAllow(t *testing.T) {
	const text = `
listen:
  db:
    address: ":5432"
    readPort: 5433
    servers: [a]
    allow: [10.0.0.0/8, "::1"]
    middlewares: [limit]
    healthCheck: {type: postgres, role: primary}
  dns: {address: ":53/udp", servers: [a], allow: [192.0.2.1]}
tcp: {middlewares: {limit: {inFlightConn: {amount: 1}}}}`
	cfg := mustParse(t, "x.yaml", text)
	got := fmt.Sprint(cfg.TCP.Routers["db"].Middlewares, cfg.TCP.Routers["db-read"].Middlewares,
		cfg.TCP.Middlewares["db-allow"].IPAllowList.SourceRange,
		cfg.UDP.Routers["dns"].Middlewares, cfg.UDP.Middlewares["dns-allow"].IPAllowList.SourceRange)
	if want := "[db-allow limit] [db-allow limit] [10.0.0.0/8 ::1/128] [dns-allow] [192.0.2.1/32]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if errs := schemaErrors(t, schemaOf(t), "x.yaml", text); len(errs) > 0 {
		t.Errorf("the schema reports %v, want no error", errs)
	}
}

func TestListenAllowErrors(t *testing.T) {
	for _, value := range []string{"[]", "null", `""`, "[office]", "{a: b}", "[10.0.0.0/33]"} {
		_, err := Parse("x.yaml", []byte("listen: {a: {address: ':9', servers: [db], allow: "+value+"}}"))
		if err == nil || !strings.Contains(err.Error(), "listen.a.allow") {
			t.Errorf("allow: %s: got %v, want an error about listen.a.allow", value, err)
		}
	}
	for _, more := range []string{", Allow: ['::2']}}", "}}\ntcp: {middlewares: {a-allow: {ipAllowList: {sourceRange: ['::/0']}}}}"} {
		if _, err := Parse("x.yaml", []byte("listen: {a: {address: ':9', servers: [db], allow: ['::1']"+more)); err == nil {
			t.Errorf("a second list is accepted: %s", more)
		}
	}
}

func TestListenDeny(t *testing.T) {
	const entry = "listen: {a: {address: ':9', servers: [db], forwarding: kernel, allow: [10.0.0.0/8], deny: %s}}"
	text := fmt.Sprintf(entry, "[10.0.0.1]")
	cfg := mustParse(t, "x.yaml", text)
	got := fmt.Sprint(cfg.TCP.Routers["a"].Middlewares, cfg.TCP.Middlewares["a-deny"].IPDenyList.SourceRange)
	if want := "[a-allow a-deny] [10.0.0.1/32]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if errs := schemaErrors(t, schemaOf(t), "x.yaml", text); len(errs) > 0 {
		t.Errorf("the schema reports %v, want no error", errs)
	}
	longest := "[" + strings.Repeat("10.0.0.1, ", maxDeniedNetworks)
	mustParse(t, "x.yaml", fmt.Sprintf(entry, longest+"]"))
	for _, value := range []string{"[]", "null", `""`, "[office]", longest + "10.0.0.2]"} {
		_, err := Parse("x.yaml", fmt.Appendf(nil, entry, value))
		if err == nil || !strings.Contains(err.Error(), "listen.a.deny") {
			t.Errorf("deny: %.30s: got %v, want an error about listen.a.deny", value, err)
		}
	}
}
