package status

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

func TestHintForMovedName(t *testing.T) {
	orders, users := plan.TCP.Key("orders"), plan.TCP.Key("users")
	server := serverSymptom{addr: netip.MustParseAddrPort("192.0.2.1:5432"), check: health.Status{Conflict: true}}
	server.service = orders
	for name, tt := range map[string]struct {
		source topology.SourceView
		want   string
	}{
		"the name has left the primary": {topology.SourceView{Key: orders, Kept: 1}, `run "weir primary orders 192.0.2.1:5432"`},
		"DNS lists the primary":         {topology.SourceView{Key: orders}, "rebuild"},
		"another service":               {topology.SourceView{Key: users, Kept: 1}, "rebuild"},
	} {
		f := admin.Finding{Hint: "rebuild"}
		hintMovedName(&f, &server, []*topology.SourceView{&tt.source})
		if !strings.Contains(f.Hint, tt.want) {
			t.Errorf("%s: got the hint %q, want %q", name, f.Hint, tt.want)
		}
	}
}
