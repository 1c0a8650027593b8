//go:build system

package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/topology"
)

func TestRenumberedServer(t *testing.T) {
	for _, tt := range []struct {
		name, author, keys   string
		follows, keepsClient bool
	}{
		{"socket", topology.SocketAuthor, "", true, true},
		{"address", "root", "", false, true},
		{"onUnhealthy", "root", "onUnhealthy: close, ", false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a, b, port := serversOnOnePort(t)
			ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test", Records: "app A 127.0.0.2"})
			text := dnsConfig(ns.Addr, fmt.Sprintf(`{ address: "app.weir.test:%s" }`, port))
			r := start(t, strings.Replace(text, "slowStart", tt.keys+"slowStart", 1))
			r.waitForBackends(a)
			session := dial(t, r.addr("web")).expectServer(t, "a")
			order := admin.Order{Service: "app", Backend: a, Drain: new(true), By: tt.author}
			if _, err := r.operator.Override(t.Context(), order); err != nil {
				t.Fatal(err)
			}
			weirtest.NSUpdate(t, ns.Addr, "update delete app.weir.test A\nupdate add app.weir.test 1 A 127.0.0.3")
			r.eventually(func() bool {
				_, found := r.lookup(b)
				return found
			}, "the server has its new address")
			if got := r.backend(b).Draining; got != tt.follows {
				t.Errorf("the new address is drained: %t, want %t", got, tt.follows)
			}
			r.endDraining()
			if tt.keepsClient {
				session.expectServer(t, "a")
			} else {
				session.waitClosed()
			}
		})
	}
}
