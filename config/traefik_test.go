package config

import (
	"fmt"
	"strings"
	"testing"
)

// TestExpressionsInBraces warns of rules that would never match, and not of similar ones.
func TestExpressionsInBraces(t *testing.T) {
	for rule, warns := range map[string]bool{
		"HostRegexp(`{host:.+}`)": true, "Path(`/orders/{id:[0-9]+}`)": true, "PathPrefix(`/{lang}/help`)": true,
		"HostRegexp(`^[a-z]{2,3}$`)": false, "PathRegexp(`^/[0-9]{4}$`)": false, "Path(`/a`)": false,
	} {
		cfg := mustParse(t, "x.yaml", "entryPoints: { web: { address: \":80\" } }\nhttp: { routers: { r: { service: ping@internal, rule: \""+rule+"\" } } }\n")
		if got := len(cfg.Warnings()) > 0; got != warns {
			t.Errorf("%s: warnings %v", rule, cfg.Warnings())
		}
	}
}

// TestAdminPagesAreForRouters refuses to show them where no middleware could keep strangers out, and warns where none does.
func TestAdminPagesAreForRouters(t *testing.T) {
	const head = "entryPoints: { web: { address: \":80\" } }\nhttp: { services: { ops: { admin: { basePath: %s } }, w: { weighted: { services: [ { name: %s } ] } } }, " +
		"routers: { r: { rule: \"Path(`/`)\", service: ops, middlewares: %s } }, middlewares: { own: { ipAllowList: { sourceRange: 10.0.0.0/8 } } } }\n"
	for _, tt := range []struct{ base, child, guard, want string }{
		{"/a", "ops", "own", "http.services.w.weighted.services[0].name: only routers can use"},
		{"a", "w2", "own", "http.services.ops.admin.basePath: is not a path"},
	} {
		if _, err := Parse("x.yaml", fmt.Appendf(nil, head, tt.base, tt.child, tt.guard)); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
	const routed = "entryPoints: { web: { address: \":80\" } }\nhttp: { services: { ops: { admin: {} } }, routers: { r: { rule: \"Path(`/`)\", service: ops%s } }, " +
		"middlewares: { own: { ipAllowList: { sourceRange: 10.0.0.0/8 } } } }\n%s"
	for _, tt := range []struct {
		guard, admin string
		warns        int
	}{{"", "", 1}, {", middlewares: own", "", 0}, {"", "admin: { login: never }", 0}, {"", "admin: { tokens: { a: { file: a.token } } }", 0}} {
		if cfg := mustParse(t, "x.yaml", fmt.Sprintf(routed, tt.guard, tt.admin)); len(cfg.Warnings()) != tt.warns {
			t.Errorf("%+v: %v", tt, cfg.Warnings())
		}
	}
}
