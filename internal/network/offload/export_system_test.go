//go:build system

package offload

import (
	"net"
	"time"
)

func init() { lingerTime = 2 * time.Second }

// ProbeOften makes keep-alive give up after a number of probes, 50 ms apart.
func ProbeOften(probes int) {
	checkInterval, probeAfter, maxProbes = 50*time.Millisecond, 50*time.Millisecond, probes
}

// Empty reports whether the kernel's maps have no flow.
func (e *Engine) Empty() bool {
	for i := range e.translator.Flows {
		if e.translator.Flows[i].Owner.Load() != 0 {
			return false
		}
	}
	return e.translator.Empty()
}

// Attached reports whether interfaces have the program.
func (e *Engine) Attached(names ...string) bool {
	for _, name := range names {
		if i, err := net.InterfaceByName(name); err != nil || (*e.links.attached.Load())[uint32(i.Index)] == (link{}) {
			return false
		}
	}
	return true
}
