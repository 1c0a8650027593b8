//go:build system

package nat

import (
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestEvents checks the books with connections that the kernel forwards.
func TestEvents(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	f, service := s.forwarder("weir_test"), serviceTo("tcp", serverA)
	account := &recordingCounters{}
	f.Count(map[Server]Account{{"tcp", serverA}: account}, func() bool { return false })
	f.Set([]Service{service})
	s.step(f)
	s.host.Do(f.startReader)
	defer f.stopReader()
	s.connect(f, service, s.host.Addr, serverA)
	f.End("tcp", serverA)
	s.step(f)
	weirtest.Eventually(t, time.Minute, func() bool { return !f.flows.hasFlows() && len(recorded(f, account)) >= 3 }, "the flow is in the books")
	if got := recorded(f, account); len(got) != 3 || got[0] != "begin false" || got[1] != "end 6" {
		t.Errorf("%q", got)
	}
}

func recorded(f *Forwarder, n *recordingCounters) []string {
	f.flows.mu.Lock()
	defer f.flows.mu.Unlock()
	return slices.Clone(n.lines)
}
