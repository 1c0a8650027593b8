package offload

// reason says why a connection stays on the relay.
type reason uint8

const (
	offloaded reason = iota // it does not
	oldKernel
	noPermission
	noBPFFS
	onLoopback
	mixedFamilies
	unusablePath
	optionsDiffer
	mssTooLarge
	noPreface
	earlyData
	tableFull
	upgrading
	failed
	short
	numReasons
)

// reasonNames are the values of a metric's label.
var reasonNames = [numReasons]string{
	oldKernel: "kernel", noPermission: "capabilities", noBPFFS: "bpffs", onLoopback: "loopback",
	mixedFamilies: "ip-version", unusablePath: "path", optionsDiffer: "options", mssTooLarge: "mss",
	noPreface: "protocol", earlyData: "early-data", tableFull: "full", upgrading: "upgrade", failed: "error",
	short: "short",
}

// Stats are the counters of an Engine.
type Stats struct {
	Offloaded uint64
	Relayed   map[string]uint64 // by reason
	Entries   int64             // flows that this process owns, including recently closed ones
}

// Stats adds up the counters of all workers. It is safe on any goroutine.
func (e *Engine) Stats() Stats {
	s := Stats{Relayed: make(map[string]uint64)}
	for _, w := range e.workers {
		s.Offloaded += w.outcomes[offloaded].Load()
		s.Entries += w.entries.Load()
		for r := offloaded + 1; r < numReasons; r++ {
			s.Relayed[reasonNames[r]] += w.outcomes[r].Load()
		}
	}
	return s
}
