package address

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"3000": "://:3000", "DB1., ::1,[::2]:5": "://db1:0 ://[::1]:0 ://[::2]:5", ":53/udp": "udp://:53",
		"postgres://": "postgres://:0", "a,redis://b,c": "://a:0 redis://b:0 redis://c:0",
		"jdbc:postgresql://a:1,b:2/shop?options=x,y": "postgres://a:1 postgres://b:2",
		"mysql+pymysql://app@a/shop":                 "mysql://a:0",
		"mongodb+srv://a.test/shop":                  "mongodb://_mongodb._tcp.a.test:0",
		"":                                           "", "a,": "", "a,1433": "", "a b": "", "srv://": "", "host=a": "",
		"postgres:///shop": "", "postgres://a?port=1": "", "postgres://a/shop,b": "",
	} {
		all, err := Parse(text)
		var got []string
		for _, a := range all {
			got = append(got, a.Scheme+"://"+a.HostPort())
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestPasswordsAreHidden(t *testing.T) {
	for _, form := range []string{
		"postgres://app:%s@a/shop", "postgres://a/shop?sslmode=require&password=%s", "redis://%s@a", "redis://:%s@a",
		"app:%s@tcp(a:3306)/shop", "host=a password=%s", "a:6379,password=%s", "jdbc:sqlserver://a;Pwd=%s", "https://%s@a",
		"mysql://b,mysql://app:%s@a",
	} {
		for _, c := range "x@/?#&=,;% " {
			text := fmt.Sprintf(form, "SECRET"+string(c)+"SECRET")
			if _, err := Parse(text); !errors.Is(err, ErrPassword) || strings.Contains(Redact(text), "SECRET") {
				t.Errorf("%s: got %v and %s, want ErrPassword and no password", text, err, Redact(text))
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("postgres://app:x@a:1,[::1]/shop?sslmode=require,srv://_a._tcp.test")
	f.Fuzz(func(t *testing.T, text string) {
		if all, err := Parse(text); (err == nil) == (len(all) == 0) {
			t.Errorf("%s: got %v and %v, want addresses or an error", Redact(text), all, err)
		}
	})
}
