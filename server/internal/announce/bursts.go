package announce

import (
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/control"
)

// In each burstTime, the events of one kind are shown for at most maxBurst addresses.
const (
	burstTime = 5 * time.Second
	maxBurst  = 24
)

// bursts keeps a failover of hundreds of virtual IPs from flooding the log and the events. It is safe for concurrent
// use.
type bursts struct {
	summarize func(omitted int)

	mu      sync.Mutex
	shown   map[burstKind]map[netip.Addr]bool // nil between bursts
	omitted int
	timer   *time.Timer
}

// burstKind keeps planned moves, whose completion has no reason, from hiding a failure.
type burstKind struct {
	event     vip.EventKind
	hasReason bool
}

func newBursts(loop *control.Loop) *bursts {
	return &bursts{summarize: func(omitted int) {
		loop.Log.Info("more events of virtual IPs were logged only at level debug", "events", omitted)
		text := fmt.Sprintf("%d more events of virtual IPs are not shown", omitted)
		loop.Events.Info(admin.Event{Kind: "cluster", Text: text})
	}}
}

// admit reports whether to show an event.
func (b *bursts) admit(e vip.Event) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.shown == nil {
		b.shown = make(map[burstKind]map[netip.Addr]bool)
		b.timer = time.AfterFunc(burstTime, b.end)
	}
	kind := burstKind{e.Kind, e.Reason != ""}
	if b.shown[kind] == nil {
		b.shown[kind] = make(map[netip.Addr]bool)
	}
	if len(b.shown[kind]) == maxBurst && !b.shown[kind][e.IP] {
		b.omitted++
		return false
	}
	b.shown[kind][e.IP] = true
	return true
}

// end ends the current burst, if there is one.
func (b *bursts) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.timer != nil {
		b.timer.Stop()
	}
	if b.omitted > 0 {
		b.summarize(b.omitted)
	}
	b.shown, b.omitted = nil, 0
}
