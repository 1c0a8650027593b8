package protocol

import (
	"bufio"
	"io"
	"net"
	"testing"

	"github.com/weirlb/weir/health/internal/election"
)

func TestSessionsAreStrandedOnlyOnAReplacedPrimary(t *testing.T) {
	instance := func(run string, timeline uint32) election.Standing {
		return election.Standing{Run: election.Fingerprint(run), Lineage: election.Lineage{Timeline: timeline}}
	}
	for _, tt := range []struct {
		name string
		old  string // the instance that the old conversation reaches; empty = it has ended
		next election.Standing
		want uint64
	}{
		{"session mode", "a", instance("b", 2), election.Fingerprint("a")},
		{"transaction mode", "b", instance("b", 2), 0},
		{"failed primary", "", instance("b", 2), 0},
		{"restart", "", instance("b", 1), 0},
		{"no promotion", "a", instance("b", 1), 0},
		{"no change", "a", instance("a", 1), 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			client, server := net.Pipe()
			go func() {
				defer server.Close()
				if _, err := io.ReadFull(server, make([]byte, len(postgresInstance))); err == nil && tt.old != "" {
					_, _ = io.WriteString(server, postgresMessage('D', "\x00\x01\x00\x00\x00\x01"+tt.old)+postgresMessage('Z', "I"))
					_, _ = io.Copy(io.Discard, server)
				}
			}()
			old := &conversation{conn: client, r: bufio.NewReader(client), read: readPostgresAnswer}
			old.start(func() {})
			defer old.close()

			var w successorWatch
			w.note(instance("a", 1))
			w.askOld(t.Context(), postgresLogin{}, old)
			if first, second := w.note(tt.next), w.note(tt.next); first != tt.want || second != tt.want {
				t.Errorf("got %d and then %d, want %d", first, second, tt.want)
			}
		})
	}
}
