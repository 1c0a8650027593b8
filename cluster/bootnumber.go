package cluster

import "time"

// bootRandomBits is how many of the low bits of a first boot are random.
const bootRandomBits = 16

// FirstBoot returns the boot number of a starting process: the time in milliseconds followed by 16 random bits, but
// always above saved, the boot of the previous run (0 = none is known).
//
// Neither the clock nor the saved number has to be right. A node that learns of an earlier boot of its own that is not
// below the present one moves above it (Store.Merge). So a boot that is too low, because the clock was set back and the
// disk was lost, costs one exchange of messages. The time makes that exchange rare. The random bits keep two processes
// apart that start under one name in the same millisecond.
func FirstBoot(now time.Time, saved uint64, random uint16) uint64 {
	ms := uint64(max(0, now.UnixMilli()))
	boot := min(ms<<bootRandomBits|uint64(random), MaxBoot-1)
	return max(1, boot, min(saved, MaxBoot-1)+1)
}
