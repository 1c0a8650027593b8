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
// # How a loop works
//
// A loop waits in gnet's Poller.Polling, which reports the TCP and UDP entrypoints, and a nested epoll instance with all
// other descriptors; see poller. A loop is not locked to a thread, because nothing in it depends on its thread.
//
// Every connection is registered once, edge-triggered. An event is only a hint: it marks the connection as possibly
// readable or writable and calls its Handler. A stale event (for a descriptor that was closed, and its number reused,
// earlier in the same batch) therefore costs at most one system call that returns EAGAIN. To pause a peer, a loop does
// not read from it: TCP flow control does the rest.
//
// Where the kernel permits io_uring, a loop uses it to batch small transfers. It still waits with epoll.
//
// All methods of Loop, Conn, Timer, Relay and Listener must be called on the loop's own goroutine, unless they say
// otherwise. Loop.Post runs a function there and may be called from any goroutine.
package eventloop
