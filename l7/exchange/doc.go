// Package exchange leads an HTTP request from a client's connection to a backend, and the response back, on the event
// loop of the connection. What a middleware may do with them are the exported methods of Exchange.
//
//	head ─► route ─► middlewares ─► service ─► backend ─► connection ─► request ─► response ─► middlewares ─► client
//	                  │ may answer   │ weighted, failover     │ idle, or dialled            in reverse
//	                  └ may wait     └ sticky, balanced       └ sent again where that is safe
//
// Client connections (package downstreamconn) bring the requests, and backend connections (package upstreamconn) take
// them. Both have the form of HTTP/1.1 for all versions of HTTP, so that Exchange is the same for all. Bodies are
// streamed both ways at once: a side is read only while the other one has room, so that no more than one read is held
// for a slow peer.
//
// An Exchange is a state machine (exchange.go, upload.go, download.go) over parts that own their state: request, chain
// (the middlewares), attempt (the backend), response, grpcCall, mirroring, requestTrace and logEntry.
//
// Everything runs on one loop and never blocks; Exchange.Go runs blocking work on a goroutine and brings the result
// back. The routing table and the options of an entrypoint are one immutable value behind one atomic pointer, loaded
// once for each request.
package exchange
