package server

import (
	"fmt"
	"net/url"
	"slices"
	"testing"

	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

// TestLayersOfRouters chooses among routers by what the middlewares of the one above have made of a request.
func TestLayersOfRouters(t *testing.T) {
	staff, guests := serveHTTP(t, "staff"), serveHTTP(t, "guests")
	text := func(role string) string {
		return fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers:
    door:   { rule: "PathPrefix(`+"`/app`"+`)", middlewares: [ role, short ] }
    staff:  { rule: "Header(`+"`X-Role`, `staff`"+`) && Path(`+"`/desk`"+`)", parentRefs: [ door ], service: staff, middlewares: [ seen ] }
    others: { rule: "PathPrefix(`+"`/desk`"+`)", parentRefs: [ door ], service: guests, priority: 1 }
  middlewares:
    role:  { headers: { customRequestHeaders: { X-Role: %s } } }
    short: { stripPrefix: { prefixes: [ /app ] } }
    seen:  { headers: { customResponseHeaders: { X-Seen: "1" } } }
  services:
    staff:  { loadBalancer: { servers: [ { url: "http://%s" } ] } }
    guests: { loadBalancer: { servers: [ { url: "http://%s" } ] } }
`, role, staff.addr, guests.addr)
	}
	r := start(t, text("guest"))
	conn := dial(t, r.addr("web"))
	for _, tt := range []struct {
		path, role, want string
		status           int
	}{
		{"/app/desk", "X-Role: staff", "guests", 200}, // a client cannot choose its role
		{"/app/desk/a", "X-A: b", "guests", 200},
		{"/app/none", "X-A: b", "", 404},
		{"/desk", "X-Role: staff", "", 404},
	} {
		if status, body := conn.with(tt.path, tt.role); status != tt.status || (tt.want != "" && body != tt.want) {
			t.Errorf("%s: %d %q, want %d %q", tt.path, status, body, tt.status, tt.want)
		}
	}
	r.mustReload(text("staff"))
	if status, body := conn.with("/app/desk", "X-Role: guest"); status != 200 || body != "staff" {
		t.Errorf("with the other role: %d %q", status, body)
	}
	target, _ := url.Parse("http://a.test/app/desk")
	if routes, err := Explain(parttest.Parse(t, text("staff")), plan.Question{URL: target, Method: "GET"}); err != nil || len(routes) != 1 || !slices.Equal(routes[0].Below, []string{"others", "staff"}) {
		t.Errorf("explained as %+v (%v)", routes, err)
	}
	for _, router := range r.State().Routers {
		if len(router.Entrypoints) != 1 {
			t.Errorf("router %s listens on %v", router.Name, router.Entrypoints)
		}
	}
}
