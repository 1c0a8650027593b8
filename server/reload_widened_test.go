package server

import (
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestWidenedEntrypointKeepsSessions(t *testing.T) {
	t.Parallel()
	a, addr := startRoleServer(t, "a", redisMaster), weirtest.FreeAddr(t)
	r := start(t, tcpConfig(addr, a.addr))
	session := dial(t, addr).expectServer(t, "a")
	r.mustReload(tcpConfig(addr[strings.LastIndex(addr, ":"):], a.addr))
	r.endDraining()
	session.expectServer(t, "a")

	r.mustReload(tcpConfig(weirtest.FreeAddr(t), a.addr))
	r.endDraining()
	session.waitClosed()
}
