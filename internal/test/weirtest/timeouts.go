package weirtest

import "strings"

// LongTimeouts returns settings to append to a load balancer in YAML's flow style. They replace the default timeouts of
// a few seconds, which can expire on a busy machine. It omits the sections that the test's own settings concern.
func LongTimeouts(own string) (settings string) {
	if !strings.Contains(own, "connect:") && !strings.Contains(own, "dialTimeout:") {
		settings += ", connect: { timeout: 1m }"
	}
	if !strings.Contains(own, "queue:") && !strings.Contains(own, "holdFor:") {
		settings += ", queue: { timeout: 1m }"
	}
	return settings
}
