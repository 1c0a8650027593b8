package l4

import "github.com/weirlb/weir/l4/flow"

// Resolvers assign queries to threads by a hash of the source port, so they need several times as many ports as threads.
const (
	portsPerBackend = 128 // of all loops together
	minPortsPerLoop = 8
)

// extraPorts limits the shared sockets of the process beyond the first for each backend and loop. They also take at most
// one descriptor for flowsPerExtraPort that flows may use.
var extraPorts = flow.NewLimit(2048)

const flowsPerExtraPort = 8

// socketOf returns the socket of a source port, or w, the socket of port 0, if there is none. It opens ports in order.
func (w *sharedSocket) socketOf(port int) *sharedSocket {
	if port == len(w.extra)+1 {
		w.addPort()
	}
	if port == 0 || port > len(w.extra) {
		return w
	}
	return w.extra[port-1]
}

func (w *sharedSocket) addPort() {
	if extraPorts.Used() >= w.forwarder.listener.worker.server.flows.Max()/flowsPerExtraPort || !extraPorts.Acquire() {
		return
	}
	next := &sharedSocket{forwarder: w.forwarder, backend: w.backend, port: len(w.extra) + 1}
	if next.open() != nil {
		extraPorts.Release()
		return
	}
	w.extra = append(w.extra, next)
}

// closePorts closes the sockets of all source ports.
func (w *sharedSocket) closePorts() {
	k := w.forwarder.listener.worker
	for _, other := range w.extra {
		other.closeSocket(k)
		extraPorts.Release()
	}
	w.closeSocket(k)
}
