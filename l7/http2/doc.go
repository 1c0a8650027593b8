// Package http2 implements one side of an HTTP/2 connection (RFC 9113) as a state machine: received bytes go in, events
// and bytes to send come out. It has no socket, no goroutine and no clock.
//
// A Conn parses frames and enforces stream states, flow-control windows, size limits and budgets against floods. It
// sizes its receive windows by the bandwidth-delay product. It decodes heads (RFC 7541, with
// golang.org/x/net/http2/hpack) under the rules that package http1 has for HTTP/1 heads, and writes heads and content
// within the peer's windows. Routing, scheduling of streams and buffering are up to the caller.
//
// Frames are parsed in place: the Framer of x/net copies through an io.Reader and allocates an object per frame.
// BenchmarkFrames compares both; the tests use the Framer as the peer.
package http2
