// Package offload lets the kernel forward a TCP connection after weir has routed it.
//
// Worker.Start reads the state of the client's and the server's socket, stores it as a flow of package translator, and
// sends the client's latest message, the preface, to the server. Until the server acknowledges it, both sockets work as
// usual, and the connection can return to the relay. Afterward, the sockets get no packets. An attempt fails if other
// data is in flight, and can then be repeated with a later message. A connection that has paused needs no preface.
//
// The idle sockets stay open, so that the kernel does not reuse their ports. They are in repair mode (TCP_REPAIR), in
// which closing sends nothing, so the connection outlives the process. The next process adopts the flow and creates new
// idle sockets.
//
// The event loop of a connection does what the program cannot: timeouts, keep-alive probes, and closing.
package offload
