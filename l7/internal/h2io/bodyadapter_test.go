package h2io

import (
	"bytes"
	"io"
	"log/slog"
	"net/http/httputil"
	"net/netip"
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/eventloop"
)

// adapted is a virtual connection that gets its bytes from a BodyAdapter.
type adapted struct {
	eventloop.Conn
	in       BodyAdapter
	consumed int
}

func (a *adapted) TryWrite(p []byte) int { return len(p) }
func (a *adapted) Consumed(n int)        { a.consumed += a.in.Consumed(&a.Conn, n) }
func (a *adapted) Finished()             {}
func (a *adapted) Closed(bool)           { a.in.Reset() }

// The content of a large window waits outside of the connection's buffer, and is charged until it is read or dropped.
func TestBacklog(t *testing.T) {
	loop, err := eventloop.New(0, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer loop.Close()
	content := bytes.Repeat([]byte("0123456789abcdefg"), 100_000)
	charged := func() int {
		loop.Memory().Flush()
		return int(loop.Memory().Charged())
	}
	for _, read := range []bool{true, false} {
		a := &adapted{in: BodyAdapter{Chunked: true}}
		a.OpenVirtual(loop, netip.AddrPort{}, a, nil)
		for piece := range slices.Chunk(content, 9999) {
			a.in.Content(&a.Conn, piece, false)
		}
		a.in.Content(&a.Conn, nil, true)
		if n := len(a.Peeked()); n > 2*maxDelivered || n+a.in.Backlog() < len(content) || charged() < a.in.Backlog() {
			t.Errorf("%d bytes are delivered, %d queued, %d charged", n, a.in.Backlog(), charged())
		}
		if read {
			framed, err := io.ReadAll(&a.Conn)
			got, _ := io.ReadAll(httputil.NewChunkedReader(bytes.NewReader(framed)))
			if err != nil || !bytes.Equal(got, content) || a.consumed != len(content) {
				t.Errorf("%v after %d bytes, of which %d count as consumed", err, len(got), a.consumed)
			}
		}
		before, queued := charged(), a.in.Backlog()
		a.Close()
		if a.in.Backlog() != 0 || charged() > before-queued {
			t.Errorf("%d bytes are charged after the end", charged())
		}
	}
}
