package l4

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// Middleware admits or refuses a connection after it was routed.
type Middleware interface {
	// Admit is called on the loops, concurrently, and must not block. It returns accesslog.Unknown to admit the client,
	// or the reason to refuse it.
	Admit(client netip.Addr, now time.Time) accesslog.Reason
}

// CloseObserver is implemented by a Middleware that must know when a connection that it admitted has ended.
type CloseObserver interface {
	Leave(client netip.Addr)
}
