package middleware_test

import (
	"encoding/base64"
	"errors"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	. "github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

func users(t testing.TB, lines ...string) *middleware.BasicUsers {
	t.Helper()
	u, err := middleware.NewBasicUsers(lines)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// bcrypted returns a line of a user file, with a hash of low cost.
func bcrypted(t testing.TB, user, password string) string {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	return user + ":" + string(hash)
}

func basic(userinfo string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(userinfo)) + "\r\n"
}

func TestBasicAuth(t *testing.T) {
	// Those of Traefik's manual: the password is test.
	list := users(t, "# comment", "", "test:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/", "test2:$apr1$d9hr9HBB$4HxwgUir3HP4EsggP/QNo0",
		"sha:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M=", bcrypted(t, "crypt", "s3c:ret"), "test:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M=",
		bcrypted(t, "twice", "old"), bcrypted(t, "twice", "new"))
	plain := []*Middleware{middleware.BasicAuth("auth", middleware.BasicAuthOptions{Users: list, Realm: "shop"})}
	telling := []*Middleware{middleware.BasicAuth("auth", middleware.BasicAuthOptions{Users: list, Realm: "shop", HeaderField: "X-User", RemoveHeader: true})}
	const denied = "WWW-Authenticate: Basic realm=\"shop\"\r\n"
	runTable(t, echoHeaders, []tableCase{
		{name: "nothing", m: plain, status: 401, want: []string{denied}, record: []string{`"denied"`, `"no-credentials"`}},
		{name: "apr1", m: plain, request: basic("test:test"), want: []string{"Authorization="}, record: []string{`"ClientUsername":"test"`}},
		{name: "apr1 again", m: plain, request: basic("test:test")},
		{name: "sha1", m: plain, request: basic("sha:test")},
		{name: "bcrypt, with a colon", m: plain, request: basic("crypt:s3c:ret")},
		{name: "the last of two lines", m: plain, request: basic("twice:new")},
		{name: "a replaced line", m: plain, request: basic("twice:old"), status: 401},
		{name: "scheme in capitals", m: plain, request: strings.Replace(basic("test:test"), "Basic", "BASIC", 1)},
		{name: "wrong password", m: plain, request: basic("test:Test"), status: 401, want: []string{denied}, record: []string{`"bad-credentials"`, `"ClientUsername":"test"`}},
		{name: "empty password", m: plain, request: basic("test:"), status: 401},
		{name: "unknown user", m: plain, request: basic("nobody:test"), status: 401, want: []string{denied}},
		{name: "the dummy's password", m: plain, request: basic("nobody:s3c:ret"), status: 401},
		{name: "no colon", m: plain, request: basic("test"), status: 401},
		{name: "not base64", m: plain, request: "Authorization: Basic t*st\r\n", status: 401},
		{name: "another scheme", m: plain, request: "Authorization: Bearer dGVzdDp0ZXN0\r\n", status: 401},
		{name: "too long", m: plain, request: basic("test:" + strings.Repeat("x", 2000)), status: 401},
		{name: "two", m: plain, request: basic("test:test") + basic("test:test"), status: 401},
		{name: "the server is told", m: telling, request: basic("test:test") + "X-User: root\r\nX-User: admin\r\nX_User: root\r\n", want: []string{`X-User=["test"]`}, wantNot: []string{"Authorization", "root"}},
		{name: "nobody says so himself", m: telling, request: "X-User: root\r\n", status: 401},
		{name: "no users", m: []*Middleware{middleware.BasicAuth("auth", middleware.BasicAuthOptions{Users: users(t), Realm: "r"})}, request: basic("a:"), status: 401},
	})
}

func TestBasicUsers(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{"test", "name:hash"}, {":x", "name:hash"}, {"a\x01b:{SHA}x", "name:hash"}, {strings.Repeat("a", 256) + ":x", "name:hash"},
		{"a:plain-secret", "none of bcrypt"}, {"a:$apr1$salt", "malformed"}, {"a:$2y$05$short", "malformed"},
		{"a:$2y$31$" + strings.Repeat("a", 53), "cost 31"}, {"a:$5$rounds=5000$salt$hash", "none of"},
	} {
		_, err := middleware.NewBasicUsers([]string{"", tt.line})
		if !errors.Is(err, middleware.ErrUser) || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), "line 2") {
			t.Errorf("%q: %v", tt.line, err)
		} else if strings.Contains(err.Error(), "secret") {
			t.Errorf("the error tells the secret: %v", err)
		}
	}
}

func TestPasswordWithoutHashNamesHtpasswd(t *testing.T) {
	for line, want := range map[string]string{"a:secret": "plain passwords", "a:$$apr1$$secret$$x": "Compose"} {
		_, err := middleware.NewBasicUsers([]string{line})
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "htpasswd -nB") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", line, err)
		}
	}
}
