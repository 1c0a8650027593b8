package zookeeper

import (
	"io"
	"net"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestForeignAnswers checks that other servers are not taken for an empty ZooKeeper.
func TestForeignAnswers(t *testing.T) {
	for _, answer := range []string{"", "HTTP/1.1 400 Bad Request\r\n\r\n", "\x00\x00\x00\x00", "\x00\x00\x00\x10" + strings.Repeat("\x00", 16), "\xff\xff\xff\xff"} {
		server := weirtest.Serve(t, func(c net.Conn) {
			_, _ = io.WriteString(c, answer)
			c.Close()
		})
		if _, err := Open(t.Context(), server.Addr, Options{Root: "traefik"}); err == nil {
			t.Errorf("%.20q is taken for an answer", answer)
		}
	}
}
