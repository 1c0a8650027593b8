package redis

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestForeignAnswers checks that other servers are not taken for an empty Redis, and end no test run by what they send.
func TestForeignAnswers(t *testing.T) {
	for _, answer := range []string{"HTTP/1.1 400 Bad Request\r\n\r\n", "*1000000000\r\n", "$-5\r\n", ":\r\n", "\r\n", strings.Repeat("*1\r\n", 100), strings.Repeat("x", 10000)} {
		server := weirtest.Serve(t, func(c net.Conn) {
			_, _ = io.WriteString(c, answer)
			c.Close()
		})
		s, err := Open(t.Context(), server.Addr, Options{Root: "traefik"})
		if err == nil {
			_, err = s.Read(t.Context())
			s.Close()
		}
		if err == nil {
			t.Errorf("%.20q is taken for an answer", answer)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add("*2\r\n$1\r\n0\r\n*1\r\n$3\r\na/b\r\n")
	f.Add("-ERR x\r\n")
	f.Fuzz(func(_ *testing.T, text string) {
		c := &conn{in: bufio.NewReader(strings.NewReader(text))}
		_, _ = c.receive()
	})
}
