//go:build system

package e2e_test

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestHalfClose closes one direction while the other continues, for both sides, with more data than socket buffers hold.
func TestHalfClose(t *testing.T) {
	t.Parallel()
	onBothPaths(t, func(t *testing.T, s *path) {
		got := make(chan []byte, 1)
		late := s.serve(t, weirtest.AnswerAfterEOF(100*time.Millisecond))
		early := s.serve(t, weirtest.EndFirst("the server is done", got))
		w := s.start(t, tcpSites(tcpSite{"late", "127.0.0.1:0", late.Addr}, tcpSite{"early", "127.0.0.1:0", early.Addr}))
		load := bytes.Repeat([]byte("half a connection is a connection "), 1<<18)
		weirtest.CheckHalfClose(t, s.dial(t, addressOf(t, w, "late")), load)

		conn := s.dial(t, addressOf(t, w, "early"))
		if text, err := io.ReadAll(conn); err != nil || string(text) != "the server is done" {
			t.Fatalf("%q, %v", text, err)
		}
		if _, err := conn.Write(load); err != nil {
			t.Fatal(err)
		}
		conn.Close()
		if all := <-got; !bytes.Equal(all, load) {
			t.Errorf("the server that ended first got %d bytes, want %d", len(all), len(load))
		}
	})
}
