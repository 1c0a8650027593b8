package migrate_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/migrate"
)

func TestHAProxyTCP(t *testing.T) {
	checkExamples(t, readHAProxy, "listen db | bind :5000 | %s | server a 10.0.0.1:5432 check", []example{
		{"contimeout 1500 | clitimeout 15min | srvtimeout 1h | redispatch", "idleTimeout: 15m", ""},
		{"timeout client 1m | timeout tunnel 2h", "idleTimeout: 2h", ""},
		{"timeout check 9s", "fastInterval: 2s, timeout: 2s}", ""},
		{"timeout check 9s | timeout connect 1s", "timeout: 1s}", ""},
		{"timeout check 9s | option redis-check", "timeout: 9s, connectTimeout: 2s}", ""},
		{"timeout check 1s | option redis-check", "timeout: 1s}", ""},
		{"server b 10.0.0.2:1 check", "timeout: 2s} # holdFor", ""},
		{"server b 10.0.0.2:1 check backup", "timeout: 2s} # holdFor", ""},
		{"server b 10.0.0.2:1 check | balance source", "sameServer: 3}", ""},
		{"server b 10.0.0.1:5432 check backup", "5432'}]", ""},
		{"default-server observe layer4", "", ""},
		{"option originalto | option checkcache | balance uri", "", ""},
		{"timeout client soon", "", "lost timeout client"},
		{"maxconn 20", "maxConnections: 20 engine: whenFull: wait admin:", ""},
		{"timeout client 2h", "transport: {idleTimeout: 2h, offlineTimeout: 2h}", ""},
		{"timeout client 1h", "transport: {idleTimeout: 1h}", ""},
		{"timeout client 2h\n option clitcpka", "transport: {idleTimeout: 2h}", ""},
		{"balance first | source 10.0.0.9", "sourceAddress: 10.0.0.9", ""},
		{"source 0.0.0.0 usesrc clientip", "keepClientAddress: true", ""},
		{"option persist", "", ""},
		{"ignore-persist if TRUE | default-server resolvers default", "othersReadOnly: true", ""},
		{"server b 127.0.01:1 check", "127.0.0.1:1", ""},
		{"default-server ssl ca-file ca.pem", "", "lost server"},
		{"option persist | stick-table type ip size 1k | stick on src", "", "lost option persist"},
		{"server b 10.0.0.2:1 check | option mysql-check user weir", "strategy: wrr", ""},
		{"balance rdp-cookie", "", "lost balance"},
		{"stick-table type ip size 20k expire 1h | stick on src", "db: {expire: 1h, size: 20000}", ""},
		{"stick-table type ip size 1 expire 500 | stick on src", "expire: 1s", ""},
		{"default-server backup | server b b:1 check", "5432', priority: 2", ""},
		{"option allbackups | default-server backup | server b b:1 check", "5432', priority: 1", ""},
		{"server b b:1 check backup on-marked-up shutdown-backup-sessions", "failbackAfter: 1s", "lost listen"},
		{"default-server backup | default-server no-backup disabled", "5432', weight: 0}", ""},
		{"server b 10.0.0.1:5432 check", "weight: 2", ""},
		{"server b b:1 check port 81", "checkPort: 81", ""},
		{"server b b:1", "", "lost server"},
		{"server b /run/b.sock check", "unix:///run/b.sock", ""},
		{"default-server send-proxy-v2-ssl-cn", "tlvs: [alpn, clientCommonName]", ""},
		{"default-server ssl ca-file ca.pem sni str(db) check-sni db", "tls: {serverName: db, rootCAs: [ca.pem]}", ""},
		{"default-server agent-check agent-port 99", "agent: {port: 99", ""},
		{`server b ${DB}:1 check "${NONE-}" weight "${NONE-7}" # comment`, "'db9:1', weight: 7", ""},
		{`server b "$NONE:1" check`, "", "lost server"},
		{".if !defined(DB) | retries 7 | .elif streq(a,a) | retries 8 | .else | retries 9 | .endif", "retries: 8", ""},
		{"bind :::5000,:::5001\n option tcpka", "db-5000: {address: '[::]:5000'} db-5001: {address: ':5001'}", ""},
		{"bind nowhere:1", "", "lost bind"},
		{"bind :1 ssl crt certs verify required ca-file ca.pem", "clientAuth: {caFiles: [ca.pem]}", ""},
		{"bind :1 ssl crt certs ciphers ECDHE-RSA-CHACHA20-POLY1305", "[TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256]", ""},
		{"option mysql-check user probe post-41", "type: mysql, strict: true, user: probe", ""},
		{`option httpchk HEAD /up HTTP/1.1\r\nHost:\ db`, "path: /up, httpVersion: HTTP/1.1, hostname: db", ""},
		{"option httpchk | http-check expect ! rstatus ^5", "status: 200 maxStatus: 499", ""},
		{"option httpchk | http-check expect status 200-204,429", "status: 200 maxStatus: 204", "lost http-check"},
		{"option httpchk | http-check connect port 80 | http-check send meth GET uri /up", "path: /up, port: 80", ""},
		{"option tcp-check | tcp-check send-binary 00ff | tcp-check expect rstring up", "'hex:00ff', expect: up", ""},
		{"tcp-request connection reject unless { src -f office.list }", "sourceRange: [10.1.0.0/16]", ""},
		{"tcp-request content accept if { src 10.0.0.0/255.0.0.0 } | tcp-request content reject", "[10.0.0.0/8]", ""},
		{`option tcp-check | tcp-check expect rstring '[$]\$$'`, `[$]\$\n?$`, ""},
		{"tcp-request connection accept | tcp-request content reject", closed, ""},
		{"tcp-request content accept if { req.len gt 0 }", "5000 servers", ""},
	})
}

func TestHAProxyClosesTCP(t *testing.T) {
	checkExamples(t, readHAProxy, "listen db | bind :5000 | %s | server a 10.0.0.1:5432 check", []example{
		{"tcp-request connection reject if { sc0_conn_rate gt 5 }", closed, "closed tcp-request"},
		{"tcp-request connection reject if { src -f missing }", closed, "closed tcp-request"},
		{"tcp-request connection reject unless misspelled", closed, "closed tcp-request"},
		{`tcp-request connection reject if { src "$NONE" }`, closed, "closed tcp-request"},
		{"tcp-request content accept if { req.len 1 } | tcp-request content reject", closed, "closed tcp-request"},
		{"tcp-request content lua.guard", closed, "closed tcp-request"},
		{"tcp-reqest content reject", closed, "closed tcp-reqest"},
		{"use_backend db if { req.payload(0,1) -m bin 00 }", "has no router", "closed use_backend"},
		{"bind :1 accept-proxy interface eth1", "[closed, closed-for-proxies]", "closed interface"},
		{"bind :1 ssl crt a.pem verify required", closed, "closed verify"},
		{"server b b:1 check ssl", closed, "lost server, closed server"},
		{"option tcp-check | tcp-check expect ! string replica", closed, "closed tcp-check"},
	})
}

func TestHAProxyHTTP(t *testing.T) {
	const frame = "userlist staff | user ada insecure-password x | defaults | mode http | backend api | server b b:80 | " +
		"listen web | bind :80 | server a a:80 cookie a | %s"
	const refusesAll = "request: [{status: 503}]"
	checkExamples(t, readHAProxy, frame, []example{
		{"use_backend api if { hdr(host) -i a.test:80 } !METH_POST", "(`host`, `(?i)^a\\.test:80$`) && !Method(`POST`)", ""},
		{"use_backend api if { path_end -i .js .css }", `(?i)(?:\.js|\.css)$`, ""},
		{"use_backend api if { path_reg a`b }", "PathRegexp(\"a`b\")", ""},
		{"http-request set-header X-A {host}%[dst_port]%ci", "{lbrace}host}80{peerIP}", ""},
		{`reqadd X-A:\ b if { hdr_cnt(X-A) eq 0 }`, "not: true}], addHeaders: {X-A: b}", ""},
		{`reqrep ^([^\ :]*)\ /old/(.*) \1\ /\2`, closed, "closed reqrep"},
		{"rspidel ^Server:.*", `response: [{headers: {Server: ""}}]`, ""},
		{"option persist | cookie ID insert", "", "lost option persist"},
		{"cookie ID prefix", "mode: prefix", ""},
		{"balance hdr(X-Tenant)", "hashBy: '{header.X-Tenant}'", ""},
		{"compression algo gzip", "encodings: [gzip]", ""},
		{"stats auth a:b", "Path(`/haproxy`) && RawQueryRegexp(`^stats`)", ""},
		{"http-request auth unless { http_auth(staff) }", "middlewares: [web-login]", ""},
		{"http-request auth unless { http_auth_group(staff) ops }", refusesAll, "closed http-request"},
		{"http-request deny if { path_beg /a } { sc0_conn_rate gt 1 }", "^/a}], status: 503", "closed http-request"},
		{"http-request deny if { path_sub .. }", "status: 403", ""},
		{"bind :81 accept-proxy | http-request deny if { dst_port 80 }", refusesAll, "closed http-request"},
		{"timeout client 30s | timeout http-request 1s", "readTimeout: 30s, readHeaderTimeout: 1s", ""},
		{"option forwarded", "proto=http;for={peerIP}", ""},
		{"cookie ID insert | listen b :81 | cookie ID insert | server c c:80 cookie c", "ID, plain: {values: {c: c}", ""},
		{"http-request deny if { path_beg admin }", refusesAll, "closed http-request"},
		{"http-request del-header X- -m beg", refusesAll, "closed http-request"},
		{"http-request del-header X-A | use_backend api if { hdr(x-a) 1 }", "unavailable", "closed use_backend"},
		{"reqideny ^X-Bad", closed, "closed reqideny"},
		{"http-response deny if { status 500 }", closed, "closed http-response"},
		{"option checkcache", closed, "closed option checkcache"},
		{"server p 10.0.0.1:3128", "Proxy-Authorization", ""},
		{"stats scope .", closed, "closed stats scope"},
	})
}

func TestHAProxySections(t *testing.T) {
	checkExamples(t, readHAProxy, "%s", []example{
		{"global | maxconn 9 | listen db :1 | balance source | server a a:1 check maxconn 9 | server b b:1 check", "", ""},
		{"listen db :1-9 | server a a", "keepPort: true", ""},
		{"defaults x | retries 7 | defaults | listen db from x | bind :1 | server a a:1", "retries: 7", ""},
		{"defaults | retries 7 | defaults | listen db :1 | server a a:1", "holdFor: 3s", ""},
		{"global | server-state-file x | presetenv P 7 | listen db :1 | server a a:$P", "a:7", ""},
		{"frontend f :1 | default_backend b | backend b | filter spoe | server a a:1", "has no router", "closed filter"},
		{"resolvers r | nameserver n 10.0.0.2 | listen db :1 | server-template a 3 _a._tcp.b resolvers r", "dnsSRV", ""},
		{"resolvers r | nameserver n dual:53 | listen db :1 | server a a:1 resolvers r", "['10.0.0.1:53']", ""},
		{"global | stats socket /s | frontend f :1 | default_backend b | backend b | bind :2 | server a a:1", "listen: # frontend f b:", ""},
		{"listen db :1 | server-template a 3 _a._tcp.b check backup", "dnsSRV", "lost backup"},
	})
}

func TestHAProxyConnectionReuse(t *testing.T) {
	const frame = "defaults | mode http | frontend f | bind :80 | default_backend b | %s | server a a:80"
	const noReuse = "maxIdleConnsPerHost: -1"
	checkExamples(t, readHAProxy, frame, []example{
		{"option httpclose | backend b", noReuse, ""},
		{"frontend g | bind :81 | default_backend b | option http-server-close | backend b", noReuse, ""},
		{"backend b | option http-server-close", noReuse, ""},
		{"backend b | http-reuse never", noReuse, "lost http-reuse"},
		{"backend b | default-server pool-max-conn 0", noReuse, "lost pool-max-conn"},
		{"backend b | option httpclose | option http-keep-alive | default-server max-reuse 4", "maxRequestsPerConn: 5", ""},
	})
}

func TestHAProxyHostNameWithBackup(t *testing.T) {
	checkExamples(t, readHAProxy, "listen web | mode http | bind :80 | %s | server a a.test:80 | server b b.test:80 backup", []example{
		{"default-server check", "strategy: first", ""},
		{"balance roundrobin", "", "lost server"},
	})
}

func TestHAProxyHostNameAddresses(t *testing.T) {
	checkExamples(t, readHAProxy, "listen db | bind :80 | %s", []example{
		{"server a dual:80", "strategy: first", ""},
		{"server a ipv4@dual:80", "strategy: first", ""},
		{"server a ipv4@unknown:80", "strategy: first", ""},
		{"server a ipv6@dual:80", "", "lost server"},
		{"server a dual:80 resolvers default resolve-prefer ipv6", "", "lost server"},
		{"server a dual:80 maxconn 5", "", "lost server"},
		{"server a localhost:81", "127.0.0.1:81", ""},
		{"server a ipv6@localhost:81", "[::1]:81", ""},
		{"server a two:80", "strategy: first", "lost server"},
		{"server a dual:80 | server b 10.0.0.3:80", "", "lost server"},
		{"server a ipv4@unknown:80 | server b 10.0.0.3:80", "", "lost server"},
		{"server-template a 2 two:80 resolvers default resolve-prefer ipv4", "", ""},
		{"bind dual:81 | server a 10.0.0.3:80", "10.0.0.1:81", ""},
	})
}

func TestHAProxyNotesEmptyStickTable(t *testing.T) {
	for sample, want := range map[string]string{"src": "cannot import", "dst": "weir primary"} {
		var findings string
		read := func(translation *migrate.Translation) error {
			err := readHAProxy(translation)
			findings = fmt.Sprint(translation.Findings())
			return err
		}
		_, _, err := translate(read, "listen a :1\nserver a 10.0.0.1:1\nstick-table type ip size 1k\nstick on "+sample)
		if err != nil || !strings.Contains(findings, want) {
			t.Errorf("%s: got %v and %s, want %q", sample, err, findings, want)
		}
	}
}

func TestHAProxyRepairsRequest(t *testing.T) {
	for written, want := range map[string]string{"OPTIONS/replica": "OPTIONS /replica", "GET health": "GET /health"} {
		_, losses, err := translate(readHAProxy, "listen a :1\nserver a 10.0.0.1:1 check\noption httpchk "+written)
		if err != nil || !strings.Contains(fmt.Sprint(losses), "write option httpchk "+want) {
			t.Errorf("%s: got %v and %v, want the advice %s", written, err, losses, want)
		}
	}
}
