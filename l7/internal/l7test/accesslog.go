package l7test

import (
	"encoding/json"
	"os"
	"strings"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Entry is a line of the access log, as far as tests look at it.
type Entry struct {
	Reason, Detail, EndedBy, TerminationState string
	RequestMethod, RequestPath                string
	DownstreamStatus, OriginStatus            int
	RequestContentSize, DownstreamContentSize int64
	RequestCount, RetryAttempts               int
	UpstreamReused                            bool
	TLSMode, SNI                              string
}

// Records waits for n complete lines of the access log and returns all.
func (b *Proxy) Records(n int) []string {
	b.T.Helper()
	var lines []string
	weirtest.Eventually(b.T, Patience, func() bool {
		b.Flush()
		text, _ := os.ReadFile(b.AccessLog)
		lines = strings.SplitAfter(string(text), "\n")
		lines = lines[:len(lines)-1] // what stands behind the last end of line
		return len(lines) >= n
	}, "records are missing")
	return lines
}

// Entries waits for n lines of the access log, and fails if there are more.
func (b *Proxy) Entries(n int) []Entry {
	b.T.Helper()
	lines := b.Records(n)
	if len(lines) != n {
		b.T.Fatalf("%d records, want %d; the last is\n%s", len(lines), n, lines[len(lines)-1])
	}
	all := make([]Entry, n)
	for i, line := range lines {
		if err := json.Unmarshal([]byte(line), &all[i]); err != nil {
			b.T.Fatalf("%v: %s", err, line)
		}
	}
	return all
}

// Ended checks how the last of n requests has ended.
func (b *Proxy) Ended(n, status int, by, reason string) Entry {
	b.T.Helper()
	e := b.Entries(n)[n-1]
	if e.DownstreamStatus != status || e.EndedBy != by || e.Reason != reason {
		b.T.Errorf("record says %d, %s by %s (%s), want %d, %s by %s", e.DownstreamStatus, e.Reason, e.EndedBy, e.Detail, status, reason, by)
	}
	return e
}
