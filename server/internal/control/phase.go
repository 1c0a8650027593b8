package control

import (
	"errors"
	"time"

	"github.com/weirlb/weir/admin"
)

// Phase is where the process is in its life cycle.
type Phase struct {
	Role    Role
	Startup Startup
	StopAt  time.Time // when the graceful shutdown began; zero if it has not begun
}

// Role is the process's role in an upgrade.
type Role int

// A process that an upgrade starts goes from Standby to Active. The process that it replaces goes from Active through
// Upgrading to Replaced, and back to Active if the upgrade fails.
const (
	Standby   Role = iota // the previous process still serves the clients
	Active                // this process serves the clients
	Upgrading             // this process serves the clients while its successor starts
	Replaced              // the successor serves new clients
)

// Startup is the progress of the startup.
type Startup int

// The stages of the startup.
const (
	Waiting Startup = iota // for discovery, providers or the cluster
	Overdue                // only providers are pending, and the process no longer waits for them
	Ready                  // nothing is pending
)

// Ready reports whether the process has become ready. It stays true during a shutdown.
func (p Phase) Ready() bool { return p.Startup == Ready }

// Stopping reports whether the shutdown has begun.
func (p Phase) Stopping() bool { return !p.StopAt.IsZero() }

// Serving reports whether new clients reach this process rather than its predecessor or successor.
func (p Phase) Serving() bool { return p.Role == Active || p.Role == Upgrading }

// Replaced reports whether the successor serves new clients.
func (p Phase) Replaced() bool { return p.Role == Replaced }

// HandingOver reports whether this process has a successor, starting or serving.
func (p Phase) HandingOver() bool { return p.Role == Upgrading || p.Role == Replaced }

// Ending reports whether the process is stopping or replaced, and so accepts no new configuration.
func (p Phase) Ending() bool { return p.Stopping() || p.Replaced() }

// Phase returns the current phase. It is safe on any goroutine.
func (l *Loop) Phase() Phase { return *l.current.Load() }

// SetRole changes the role. Call it on the control goroutine.
func (l *Loop) SetRole(r Role) { l.change(func(p *Phase) { p.Role = r }) }

// SetStartup records the progress of the startup. Call it on the control goroutine.
func (l *Loop) SetStartup(s Startup) { l.change(func(p *Phase) { p.Startup = s }) }

// SetStopping records that the shutdown has begun. Call it on the control goroutine.
func (l *Loop) SetStopping(now time.Time) { l.change(func(p *Phase) { p.StopAt = now }) }

func (l *Loop) change(f func(*Phase)) {
	p := l.Phase()
	f(&p)
	l.current.Store(&p)
}

// Errors for requests that the current phase does not allow.
var (
	ErrStopping  = errors.New("weir is stopping")
	ErrSuspended = admin.ErrSuspended                                                          // for admin commands
	ErrUpgrading = errors.New("an upgrade is already in progress: wait until it has finished") // for reloads, upgrades
)
