package providers

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// updateFiles are the files under which TestUpdateEqualsCompile changes objects.
var updateFiles = []string{`
entryPoints:
  web: { address: ":80", asDefault: true }
  secure: { address: ":443", asDefault: true, http: { tls: {} } }
  db: { address: ":5432" }
  dns: { address: ":53/udp" }
  quic: { address: ":443/udp" }
providers: { docker: {}, http: { endpoint: "http://127.0.0.1:1" }, kubernetesCRD: {}, kubernetesIngress: {} }
certificatesResolvers: { ca: { acme: { storage: /nonexistent, tlsChallenge: {} } } }
http:
  middlewares: { login: { ipAllowList: { sourceRange: 10.0.0.1 } } }
  services: { own: { reply: { status: 200 } } }
`, `
onError: skip
entryPoints:
  web: { address: ":80", asDefault: true, http: { redirections: { entryPoint: { to: secure } } } }
  secure: { address: ":443", asDefault: true, http: { middlewares: [ login ] } }
  db: { address: ":5432", forwarding: kernel }
  dns: { address: ":53/udp" }
  quic: { address: ":443/udp" }
udp:
  routers: { own: { entryPoints: [ dns ], service: own } }
  services: { own: { loadBalancer: { servers: [ { address: "127.0.0.1:1" } ] } } }
tcp: { services: { own: { loadBalancer: { servers: [ { address: "127.0.0.1:1" } ] } } } }
providers:
  docker: {}
  kubernetesCRD: {}
  kubernetesIngress: {}
  http: { endpoint: "http://127.0.0.1:1" }
  confinement: { http: { hosts: [ h0.test, h1.test, h2.test, h3.test, h4.test, h5.test ], references: [ login@file ] } }
certificatesResolvers: { ca: { acme: { storage: /nonexistent, tlsChallenge: {} } } }
tls: { options: { strict: { minVersion: VersionTLS13 } } }
http:
  routers:
    site: { rule: "Host(` + "`h1.test`" + `)", service: s0@docker, tls: {} }
    broken: { rule: "Host(` + "`h2.test`" + `)", service: nowhere, middlewares: [ login ] }
  middlewares: { login: { ipAllowList: { sourceRange: 10.0.0.1 } }, both: { chain: { middlewares: [ login, m0@docker ] } } }
  services: { own: { reply: { status: 200 } } }
`}

type fields = map[string]any

// objectMaker makes random objects. One in oddity has a mistake or an unusual feature.
type objectMaker struct {
	*rand.Rand
	oddity                  int
	providers, certificates []any
}

func (m objectMaker) pick(values ...any) any { return values[m.IntN(len(values))] }

func (m objectMaker) name(prefix string, count int, provider string) string {
	return fmt.Sprintf("%s%d@%s", prefix, m.IntN(count), provider)
}

func (m objectMaker) odd() bool { return m.IntN(m.oddity) == 0 }

func (m objectMaker) object() *config.Provided {
	provider := m.pick(m.providers...).(string)
	object := func(section, name string, value any) *config.Provided {
		return &config.Provided{Path: section + "." + name, Value: value}
	}
	stream := m.pick("tcp", "tcp", "udp").(string)
	switch kind := m.IntN(36); {
	case kind < 12:
		o := object("http.routers", m.name("a/r", 8, provider), m.router(provider))
		if m.odd() {
			o.Else = &config.Provided{Path: o.Path, Value: m.router(provider)}
		}
		return o
	case kind < 16:
		return object("http.services", m.name("s", 4, provider), m.service(provider))
	case kind < 19:
		return object("http.middlewares", m.name("m", 3, provider), m.middleware(provider))
	case kind < 23:
		return object(stream+".routers", m.name("r", 3, provider), m.streamRouter(stream, provider))
	case kind < 27:
		return object(stream+".services", m.name("s", 2, provider), m.streamService(provider))
	case kind < 28:
		return object(stream+".middlewares", "m@"+provider, fields{"ipAllowList": fields{"sourceRange": m.pick("::1", "::2", "?")}})
	case kind < 30:
		pem := m.pick(m.certificates...)
		return object("tls.certificates", m.name("c", 2, provider), fields{"certFile": pem, "keyFile": pem})
	case kind < 32:
		return object("tls.claims", m.name("c", 4, "kubernetescrd"), fields{
			"namespace": m.pick("a", "b"), "created": m.pick("1", "2"), "hosts": []any{m.pick("h1.test", "h2.test", "*.test")},
			"certificates": []any{"tls.certificates." + m.name("c", 2, provider)},
		})
	case kind < 35 || !m.odd():
		return m.pick(
			object("tls.options", "o@"+provider, fields{"minVersion": m.pick("VersionTLS12", "VersionTLS13", "?")}),
			object("entryPoints", "e@"+provider, fields{"address": m.pick(":8080", ":8081", ":80")}),
			object("http.serversTransports", "t@"+provider, fields{"serverName": m.pick("a.test", "b.test")}),
			object("http.middlewares", m.pick("a-m", "a_m").(string)+"@kubernetescrd", m.middleware(provider)),
		).(*config.Provided)
	}
	return object("tls.options", "default@"+provider,
		m.pick(fields{"clientAuth": fields{"clientAuthType": "RequireAnyClientCert"}}, fields{"minVersion": "VersionTLS13"}))
}

func (m objectMaker) streamRouter(protocol, provider string) fields {
	r := fields{"rule": fmt.Sprintf("HostSNI(`h%d.test`)", m.IntN(9)), "service": m.name("s", 2, provider)}
	r["entryPoints"] = m.pick("quic", "dns")
	if protocol == "tcp" {
		r["entryPoints"] = m.pick("secure", "secure", "db", "web,secure", "e@"+provider)
		r["tls"] = m.pick("true", fields{"passthrough": "true"}, fields{"certResolver": "ca"})
	}
	if m.odd() {
		delete(r, "tls")
		if protocol == "udp" {
			delete(r, "rule")
		} else {
			r["rule"] = m.pick("HostSNI(`*`)", "ClientIP(`::1`)")
		}
	}
	if m.odd() {
		maps.Copy(r, m.pick(
			fields{"middlewares": "m@" + provider}, fields{"service": "own@file"}, fields{"service": "unavailable@internal"},
			fields{"tls": fields{"options": "o@" + provider}}, fields{"priority": "high", "middlewares": "m@" + provider},
		).(fields))
	}
	return r
}

func (m objectMaker) streamService(provider string) any {
	if !m.odd() {
		return fields{"loadBalancer": fields{"servers": []any{}, "strategy": m.pick("wrr", "hrw")}}
	}
	return m.pick(
		fields{"weighted": fields{"services": []any{fields{"name": m.name("s", 2, provider)}}}},
		fields{"loadBalancer": fields{"servers": []any{fields{"address": m.pick("db.test:1", "127.0.0.1:2")}}}},
		fields{"loadBalancer": fields{"servers": []any{}, "affinity": "none"}},
	)
}

func (m objectMaker) router(provider string) fields {
	r := fields{"rule": fmt.Sprintf("Host(`h%d.test`) && PathPrefix(`/%d`)", m.IntN(6), m.IntN(9)), "service": m.name("s", 4, provider)}
	for range m.IntN(3) {
		maps.Copy(r, m.pick(
			fields{"tls": "true"}, fields{"entryPoints": "web"}, fields{"entryPoints": []any{"secure"}}, fields{"priority": "7"},
			fields{"middlewares": m.name("m", 3, provider)}, fields{"middlewares": "login@file, " + m.name("m", 3, provider)},
			fields{"middlewares": []any{"a-m@kubernetescrd"}}, fields{"tls": fields{"certResolver": "ca"}},
			fields{"rule": fmt.Sprintf("Host(`h%d.test`) || Host(`h%d.test`)", m.IntN(6), m.IntN(6))},
		).(fields))
	}
	if m.odd() {
		maps.Copy(r, m.pick(
			fields{"rule": "Host(`*.test`)"}, fields{"tls": fields{"options": "o@" + provider}},
			fields{"parentRefs": "a/r0", "entryPoints": []any{}}, fields{"service": "ping@internal"},
			fields{"entryPoints": "e@" + provider},
			fields{"rule": "Host(`h1.test`)"}, fields{"rule": "Host(`else.test`)"}, fields{"rule": "PathPrefix(`/`)"}, fields{"rule": "Hots(`h1.test`)"},
			fields{"rule": "Host(`h1.test`) && Host(`h2.test`)"}, fields{"rule": "Host(`h3.test`,`h4.test`)", "ruleSyntax": "v2"},
			fields{"service": "own@file"}, fields{"service": "noop@internal"}, fields{"service": "s1@docker"}, fields{"service": ""},
			fields{"middlewares": "missing@docker"}, fields{"middlewares": "both@file"}, fields{"midlewares": "login@file"},
			fields{"priority": "high", "middlewares": "login@file"}, fields{"entryPoints": "web,secur"}, fields{"entryPoints": "web,other"},
			fields{"tls": fields{"options": "strict@file"}}, fields{"tls": fields{"certResolver": "ca"}},
			fields{"parentRefs": m.name("a/r", 8, provider)}, fields{"respondingTimeouts": fields{"roundTrip": "3s"}},
		).(fields))
	}
	return r
}

func (m objectMaker) service(provider string) any {
	if !m.odd() {
		return fields{"loadBalancer": fields{"servers": []any{}, "strategy": m.pick("wrr", "p2c", "random")}}
	}
	return m.pick(
		fields{"weighted": fields{"services": []any{fields{"name": m.name("s", 4, provider)}}}},
		fields{"failover": fields{"service": m.name("s", 4, provider), "fallback": "noop@internal"}},
		fields{"loadBalancer": fields{"servers": []any{fields{"url": "http://app.test"}}}},
		fields{"loadBalancer": fields{"strategy": "best"}},
		fields{"loadBalancer": fields{"servers": []any{}, "serversTransport": "t@" + provider}},
	)
}

func (m objectMaker) middleware(provider string) any {
	if !m.odd() {
		return m.pick(fields{"addPrefix": fields{"prefix": fmt.Sprint("/", m.IntN(3))}}, fields{"ipAllowList": fields{"sourceRange": "10.0.0.2"}})
	}
	return m.pick(
		fields{"chain": fields{"middlewares": []any{m.name("m", 3, provider)}}},
		fields{"errors": fields{"status": "500", "service": m.name("s", 4, provider), "query": "/"}},
		fields{"basicAuth": fields{"usersFile": "/etc/users"}},
	)
}

// certificateTexts returns the PEM text of a certificate and its key for each name.
func certificateTexts(t *testing.T, names ...string) (all []any) {
	ca := weirtest.CA(t)
	for _, name := range names {
		text, err := os.ReadFile(ca.Server(name).BothFile)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, string(text))
	}
	return all
}
