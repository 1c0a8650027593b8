// Package eventloop runs weir's event loops, one per CPU, on gnet's poller, with the connections, timers and relays that
// belong to them.
//
// A TCP connection is accepted, read, joined to its backend's connection and closed on one loop, by one goroutine, so
// nothing here takes a lock or crosses a channel while bytes move. The package knows no entrypoint, backend or protocol;
// it is the only one that imports gnet and makes raw system calls on sockets.
//
// # Why gnet's poller and not gnet.Run
//
// gnet exports its poller (gnet/v2/pkg/netpoll) for programs that bring their own connections. gnet's ready-made engine
// cannot carry a proxy, for four reasons, each reproduced against v2.10.0:
//
//   - it cannot stop reading: bytes for a slow peer pile up in user memory without a bound (32 MiB sent to a peer
//     that does not read are 32 MiB held);
//   - it has no half-close: the first FIN closes both directions, and a response still in transit is lost;
//   - closing truncates: what one write does not accept is dropped (4 of 16 MiB arrived);
//   - one accept(2) that fails with EMFILE shuts the engine down with every connection on it.
//
// # Why a loop waits by itself
//
// A loop reads the poller's private epoll descriptor by reflection, and calls epoll_wait. The public Poller.Polling
// makes an extra system call and yields to the scheduler before each wait. It also does not report the end of an
// iteration, so a loop must either send after each event or call Poller.Trigger to keep its batches. With Loop.poll
// replaced in these two ways, `go run ./bench -rounds 11` measures this much more CPU time on one Intel Xeon core:
//
//	scenario       after each event  with Trigger
//	tcp-5000       32 %              48 %
//	tcp-keepalive   7 %               4 %
//	tcp-connect     2 %               2 %
//	udp-roundtrip   5 %              10 %
//	udp-dns         1 %               7 %
//
// A loop is not locked to a thread: that gains nothing, and nothing in a loop depends on its thread.
//
// # How a loop works
//
// Every descriptor is registered once, edge-triggered. An event is only a hint: it marks the connection as possibly
// readable or writable and calls its Handler. A stale event (for a descriptor that was closed, and its number reused,
// earlier in the same batch) therefore costs at most one system call that returns EAGAIN. To pause a peer, a loop does
// not read from it: TCP flow control does the rest.
//
// Where the kernel permits io_uring, a loop uses it to batch small transfers. It still waits with epoll.
//
// All methods of Loop, Conn, Timer, Relay and Listener must be called on the loop's own goroutine, unless they say
// otherwise. Loop.Post runs a function there and may be called from any goroutine.
package eventloop
