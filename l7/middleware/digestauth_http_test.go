package middleware_test

import (
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

func digestUsers(t testing.TB, lines ...string) *middleware.DigestUsers {
	t.Helper()
	u, err := middleware.NewDigestUsers(lines)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// digestClient responds to a challenge with a user and a password.
type digestClient struct {
	user, password, realm, method, uri string
	nonce, opaque, nc                  string
	more                               string // in place of qop and algorithm
}

func (p digestClient) line() string {
	ha1 := hashed(p.user + ":" + p.realm + ":" + p.password)
	response := hashed(ha1 + ":" + p.nonce + ":" + p.nc + ":c:auth:" + hashed(p.method+":"+p.uri))
	if p.more == "" {
		p.more = ", qop=auth, algorithm=MD5"
	}
	return fmt.Sprintf("Authorization: Digest username=%q, realm=%q, nonce=%q, uri=%q, response=%q, opaque=%q, nc=%s, cnonce=\"c\"%s\r\n",
		p.user, p.realm, p.nonce, p.uri, response, p.opaque, p.nc, p.more)
}

var challenged = regexp.MustCompile(`WWW-Authenticate: Digest realm="traefik", nonce="([^"]+)", opaque="([^"]+)", algorithm=MD5, qop="auth"(, stale=true)?\r\n`)

func TestDigestAuth(t *testing.T) {
	// Those of Traefik's manual: the password is test.
	list := digestUsers(t, "# ours", "test:traefik:00000000000000000000000000000000", "test:traefik:a2688e031edb4be6a3797f3882655c05", "test2:traefik:518845800f9e2bfb1f1f740ec24f074e", "test:other:00000000000000000000000000000000")
	b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, echoHeaders)}, Middlewares: []*Middleware{
		middleware.DigestAuth("auth", middleware.DigestAuthOptions{Users: list, Realm: "traefik", HeaderField: "X-User", RemoveHeader: true})}})
	ask := func(line string) string {
		return b.Exchange("GET /a%2Fb?c=d HTTP/1.1\r\nHost: a.test\r\nX-User: root\r\nConnection: close\r\n" + line + "\r\n")
	}
	challenge := func(text string) (nonce, opaque string, stale bool) {
		t.Helper()
		m := challenged.FindStringSubmatch(text)
		if m == nil || !strings.HasPrefix(text, "HTTP/1.1 401 ") {
			t.Fatalf("no challenge: %s", text)
		}
		return m[1], m[2], m[3] != ""
	}
	nonce, opaque, stale := challenge(ask(""))
	if stale {
		t.Error("nothing was stale")
	}
	good := digestClient{user: "test", password: "test", realm: "traefik", method: "GET", uri: "/a%2Fb?c=d", nonce: nonce, opaque: opaque, nc: "00000001"}
	Has(t, ask(good.line()), "HTTP/1.1 200 ", `X-User=["test"]`)
	if _, _, stale = challenge(ask(good.line())); !stale {
		t.Error("a count that was used is not stale")
	}
	edit := func(do func(*digestClient)) string {
		p := good
		p.nc = "00000002"
		do(&p)
		return p.line()
	}
	other, _, _ := challenge(ask(""))
	for name, tt := range map[string]struct {
		line  string
		stale bool
	}{
		"wrong password":    {edit(func(p *digestClient) { p.password = "Test" }), false},
		"unknown user":      {edit(func(p *digestClient) { p.user = "nobody" }), false},
		"another realm":     {edit(func(p *digestClient) { p.realm = "other" }), false},
		"another target":    {edit(func(p *digestClient) { p.uri = "/" }), false},
		"another method":    {edit(func(p *digestClient) { p.method = "POST" }), false},
		"another opaque":    {edit(func(p *digestClient) { p.opaque = "x" }), false},
		"no qop":            {edit(func(p *digestClient) { p.more = ", algorithm=MD5" }), false},
		"auth-int":          {edit(func(p *digestClient) { p.more = ", qop=auth-int" }), false},
		"another algorithm": {edit(func(p *digestClient) { p.more = ", qop=auth, algorithm=SHA-256" }), false},
		"a parameter twice": {edit(func(p *digestClient) { p.more = ", qop=auth, nc=00000003" }), false},
		"a made-up nonce":   {edit(func(p *digestClient) { p.nonce = strings.Repeat("A", 54) }), true},
		"half a nonce":      {edit(func(p *digestClient) { p.nonce = other[:20] }), true},
		"count 0":           {edit(func(p *digestClient) { p.nc = "00000000" }), false},
		"a short count":     {edit(func(p *digestClient) { p.nc = "2" }), false},
		"two headers":       {good.line() + good.line(), false},
		"basic":             {basic("test:test"), false},
	} {
		if _, _, stale := challenge(ask(tt.line)); stale != tt.stale {
			t.Errorf("%s: stale %v", name, stale)
		}
	}
	// Requests may overtake each other, and a user may have several nonces.
	for _, nc := range []string{"00000005", "00000003", "00000004", "0000000a"} {
		Has(t, ask(edit(func(p *digestClient) { p.nc = nc })), "HTTP/1.1 200 ")
	}
	Has(t, ask(edit(func(p *digestClient) { p.nonce, p.user = other, "test2" })), "HTTP/1.1 401 ") // test2's password is test2
	Has(t, ask(edit(func(p *digestClient) { p.nonce, p.user, p.password = other, "test2", "test2" })), "HTTP/1.1 200 ")
}

func TestDigestUsers(t *testing.T) {
	for _, line := range []string{"a", "a:b", ":b:a2688e031edb4be6a3797f3882655c05", "a:b:c", "a:b:a2688e031edb4be6a3797f3882655c05:d"} {
		if _, err := middleware.NewDigestUsers([]string{"", line}); !errors.Is(err, middleware.ErrUser) || !strings.Contains(err.Error(), "line 2") {
			t.Errorf("%q: %v", line, err)
		}
	}
}

func hashed(s string) string {
	sum := md5.Sum([]byte(s))
	return hex.EncodeToString(sum[:])
}
