package middleware_test

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/variable"
	"github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

func TestAnyOfWithRules(t *testing.T) {
	deny := func(status int, value string) *exchange.Middleware {
		template, err := variable.Parse(value)
		if err != nil {
			t.Fatal(err)
		}
		r := middleware.RequestRule{When: []middleware.Condition{{Value: template, Not: true}}, Status: status}
		return middleware.Rules("deny", middleware.RulesOptions{Request: []middleware.RequestRule{r}})
	}
	login := forwardAuth(middleware.ForwardAuthOptions{Address: authServer(t, func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("X-Forwarded-Uri"), "login") {
			w.WriteHeader(401)
		}
	})})
	b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, Echo)}, Middlewares: []*exchange.Middleware{
		exchange.AnyOf("any", 3), deny(444, "{query.first}"), login[0], deny(402, "{query.last}"),
		deny(403, "{query.after}"),
	}})
	Clients(t, func(t testing.TB, version string, c *http.Client) {
		for query, want := range map[string]string{
			"after=1": "402", "first=1": "403", "login=1": "403", "last=1": "403",
			"first=1&after=1": "200", "login=1&after=1": "200", "last=1&after=1": "200",
		} {
			if got := Ask(t, c, "GET", "http://"+b.Addr+"/?"+query, ""); !strings.HasPrefix(got, want) {
				t.Errorf("%s, %s: got %s, want %s", version, query, got, want)
			}
		}
	})
}
