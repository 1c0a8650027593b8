package offload

import (
	"slices"
	"sync/atomic"
)

// setupFaults are the causes that result from the setup, and so keep affecting remote clients of a virtual IP.
var setupFaults = [...]string{
	obstacleTexts[serverOnNode], obstacleTexts[otherInterface], obstacleTexts[ownSource], obstacleTexts[sourceRejected],
	reasonTexts[mixedFamilies], reasonTexts[optionsDiffer], reasonTexts[mssTooLarge],
}

// exposures counts the open connections of a worker that cannot move, for each of setupFaults.
type exposures [len(setupFaults)]atomic.Int64

// Exposure is a connection's entry in the counts behind Engine.SetupFault. The zero value is not counted.
type Exposure struct{ count *atomic.Int64 }

// End stops counting the connection.
func (x *Exposure) End() {
	if x.count != nil {
		x.count.Add(-1)
		x.count = nil
	}
}

// NoteFallback counts a connection that should be movable, if it is relayed because of the setup.
func (x *Exposure) NoteFallback(w *Worker, f Fallback) { x.note(w, reasonTexts[f.reason]) }

func (x *Exposure) note(w *Worker, cause string) {
	if i := slices.Index(setupFaults[:], cause); i >= 0 && x.count == nil {
		x.count = &w.exposures[i]
		x.count.Add(1)
	}
}

// SetupFault returns what in the setup keeps an open connection from moving, or "". It is safe on any goroutine.
func (e *Engine) SetupFault() string {
	for i, text := range setupFaults {
		for _, w := range e.workers {
			if w.exposures[i].Load() > 0 {
				return text
			}
		}
	}
	if e.transient && e.Stats().Entries > 0 {
		return "a crash of weir can unmount the BPF file system, and reset them; mount the host's " + defaultRoot
	}
	return ""
}
