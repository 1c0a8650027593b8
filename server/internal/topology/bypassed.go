package topology

import "time"

// BypassedAt is like upstream.Pool.BypassedAt, but returns zero if the backend's health has changed since.
func (b BackendView) BypassedAt() time.Time {
	if b.pool == nil {
		return time.Time{}
	}
	at := b.pool.BypassedAt(b.Backend)
	if at.IsZero() || at.Before(b.Check().Since) {
		return time.Time{}
	}
	return at
}
