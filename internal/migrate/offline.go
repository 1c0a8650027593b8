package migrate

import (
	"cmp"
	"time"
)

// OfflineTimeout returns transport.offlineTimeout for a proxy that sends no keepalive probes, and so keeps an
// unreachable client until its idle timeout. The result is zero if weir's default is long enough.
func OfflineTimeout(idle time.Duration) time.Duration {
	const shortest, longest = 2 * time.Minute, 9 * time.Hour
	if idle != 0 && idle <= shortest {
		return 0
	}
	return min(cmp.Or(idle, longest), longest)
}
