package topology

import (
	"fmt"
	"time"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// closeLag is how long closed sessions may still be counted as open.
const closeLag = 5 * time.Second

const otherPrimary = "; another server is the primary"

// closeLog records why weir closes the sessions of a server. Call it before they are closed. Each cause continues
// "the server, which", like the results of lossOf.
type closeLog struct {
	events *control.Events
	recent map[*upstream.Backend]uint64 // the total of connections at each backend's latest event
	since  time.Time                    // when recent was last emptied
}

// closed records that all sessions end now. Several rules may close the same sessions, and only the first is recorded.
func (l *closeLog) closed(b *Backend, cause string) {
	sessions := b.live.Active()
	if sessions == 0 {
		return
	}
	if time.Since(l.since) > closeLag {
		l.recent = make(map[*upstream.Backend]uint64)
		l.since = time.Now()
	}
	total := b.live.Stats().Connections
	if before, found := l.recent[b.live]; found && before == total {
		return
	}
	l.recent[b.live] = total
	e := backendEvent("sessions-closed", b, "closed the sessions of the server, which "+cause)
	e.Impact = counted(sessions, "session")
	l.events.Warning(e)
}

// closing records that the sessions end gradually. It omits HTTP, whose count includes requests that finish as usual.
func (l *closeLog) closing(b *Backend, cause string, within time.Duration) {
	sessions := b.live.Active()
	if sessions == 0 || b.service.Protocol == plan.HTTP {
		return
	}
	e := backendEvent("sessions-closed", b, "closing the sessions of the server, which "+cause)
	e.Impact = fmt.Sprintf("%s to end within %v", counted(sessions, "session"), within.Round(time.Second))
	l.events.Info(e)
}

// closingIdle records that sessions end once they are idle.
func (l *closeLog) closingIdle(b *Backend, cause string) {
	e := backendEvent("sessions-closed", b, "closing the idle sessions of the server, which "+cause)
	e.Impact = counted(b.live.Active(), "session") + " to end when idle"
	l.events.Info(e)
}
