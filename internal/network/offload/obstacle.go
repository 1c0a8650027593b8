package offload

// obstacle says why a connection cannot move with a virtual IP, even if it is offloaded.
type obstacle uint8

const (
	noObstacle obstacle = iota
	notVirtual
	serverOnNode
	addressMoving
	otherInterface
	ownSource
	sourceRejected
	numObstacles
)

var obstacleTexts = [numObstacles]string{
	notVirtual:     "clients called an address that is not a virtual IP",
	serverOnNode:   "a server runs on a node",
	addressMoving:  "the virtual IP was moving",
	otherInterface: `the interface toward a server has no virtual IP; add one in "with"`,
	ownSource:      "a service has a sourceAddress",
	sourceRejected: "a server rejected the virtual IP",
}

const unmetRequirement = `the host cannot offload; see "weir check --host"`

var reasonTexts = [numReasons]string{
	oldKernel:     unmetRequirement,
	noPermission:  unmetRequirement,
	noBPFFS:       unmetRequirement,
	onLoopback:    "a client or server runs on this host",
	mixedFamilies: "a client and its server use different IP versions",
	unusablePath:  "the network path has NAT, a tunnel or an unsuitable interface",
	optionsDiffer: "a client and its server use different TCP options, such as timestamps",
	mssTooLarge:   "a server has a smaller MTU than its client",
	noPreface:     "a client sent nothing, or weir uses TLS toward the server",
	earlyData:     "data was in flight at each attempt to offload",
	tableFull:     "the offload table was full",
	upgrading:     "weir was being upgraded",
	failed:        "a system call failed",
}

// Obstacles describes why connections of this process were relayed or not movable. It is safe on any goroutine.
func (e *Engine) Obstacles() (texts []string) {
	for o := noObstacle + 1; o < numObstacles; o++ {
		if e.obstacles.Load()&(1<<o) != 0 {
			texts = append(texts, obstacleTexts[o])
		}
	}
	relayed := e.Stats().Relayed
	for r := offloaded + 1; r < numReasons; r++ {
		if r != short && relayed[reasonNames[r]] > 0 {
			texts = append(texts, reasonTexts[r])
		}
	}
	return texts
}

func (e *Engine) noteObstacle(o obstacle) {
	if e.obstacles.Load()&(1<<o) == 0 { // the loops share the cache line
		e.obstacles.Or(1 << o)
	}
}
