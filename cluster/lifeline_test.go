package cluster

import (
	"net"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestOnlyASilentCloseIsACrash(t *testing.T) {
	for name, end := range map[string]func(*Node, *net.TCPConn){
		"crash":   func(_ *Node, conn *net.TCPConn) { _ = conn.CloseWrite() },
		"upgrade": func(n *Node, _ *net.TCPConn) { _ = n.Close() },
		"firewall": func(_ *Node, conn *net.TCPConn) {
			_ = conn.SetLinger(0)
			_ = conn.Close()
		},
	} {
		n, crashed := loopbackNode(t, "a", nil), make(chan bool, 1)
		go func() { crashed <- awaitCrash(t.Context(), n.Addr().String(), waitLimit) }()
		var accepted net.Conn
		weirtest.Eventually(t, waitLimit, func() bool {
			n.transport.lifelines.mu.Lock()
			defer n.transport.lifelines.mu.Unlock()
			for conn := range n.transport.lifelines.conns {
				accepted = conn
			}
			return accepted != nil
		}, "the lifeline is open")
		end(n, accepted.(*net.TCPConn))
		if got, want := <-crashed, name == "crash"; got != want {
			t.Errorf("%s: got a crash: %t, want %t", name, got, want)
		}
	}
}
