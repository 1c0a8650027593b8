// Package http3 serves HTTP/3 (RFC 9114) on the streams of quic-go. It is the only package that knows that library.
//
// The goroutine of a connection converts the headers of each request to HTTP/1.1, and posts them to an event loop of
// package l7/exchange. The loop writes a short response to the stream itself. A request gets goroutines only for work
// that may block: headers that arrive in pieces, a body, or a response of more than one packet.
//
// QPACK uses only its static table.
package http3
