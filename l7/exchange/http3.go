package exchange

import (
	"crypto/tls"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
)

// http3State is what an entrypoint has for HTTP/3.
type http3State struct {
	altSvc atomic.Pointer[string] // nil = not announced
	next   atomic.Uint32          // loop of the next connection
}

// AnnounceHTTP3 sets the Alt-Svc field of responses over TLS; empty = no such field. It may be called from any
// goroutine.
func (f *Entrypoint) AnnounceHTTP3(altSvc string) {
	if altSvc == "" {
		f.http3.altSvc.Store(nil)
		return
	}
	f.http3.altSvc.Store(&altSvc)
}

// announce sets Alt-Svc, replacing the server's. It runs before the Response hooks, so that they can remove it.
func (s *http3State) announce(c *downstreamconn.Conn, h *head.Head) {
	altSvc := s.altSvc.Load()
	if altSvc != nil && c.TLS != nil {
		_ = h.Set("Alt-Svc", *altSvc) // fails only if the head has no room
	}
}

// HostTLS returns how TLS is terminated for a server name, or without one for the address that the client has connected
// to. ok is false if the entrypoint has no TLS, or not for that name. It may be called from any goroutine.
func (f *Entrypoint) HostTLS(serverName string, called netip.Addr) (security *HostTLS, ok bool) {
	name := []byte(strings.ToLower(strings.TrimRight(serverName, " "))) // as package sni writes names
	if elsewhere := f.settings.Load().Elsewhere; elsewhere != nil && elsewhere(name) {
		return nil, false // the client comes back over TCP
	}
	h, ok := f.HandlerFor(name)
	if !ok {
		h, ok = f.Unnamed()
	}
	return h.securityAt(called), ok
}

// MemoryBudget returns the budget that the entrypoint's event loops share.
func (f *Entrypoint) MemoryBudget() *memory.Budget { return f.server.workers[0].Loop.Memory().Budget }

// RenewalPace is the time between two of n HTTP/3 clients that are told to connect anew.
func RenewalPace(n int) time.Duration { return downstreamconn.RenewalPace(n, 1) }

// HTTP3Peer is a stream of the library that speaks HTTP/3.
type HTTP3Peer = downstreamconn.H3Peer

// HTTP3Conn is a client's HTTP/3 connection. It may be used from any goroutine but not on a loop, and so may
// HTTP3Stream.
type HTTP3Conn struct {
	worker *worker
	conn   *downstreamconn.H3Conn
}

// OpenHTTP3 begins to serve a connection after its handshake.
func (f *Entrypoint) OpenHTTP3(local netip.AddrPort, security *HostTLS, state tls.ConnectionState) *HTTP3Conn {
	w := f.server.workers[int(f.http3.next.Add(1))%len(f.server.workers)]
	return &HTTP3Conn{w, w.clients.NewH3Conn(f.conns, local, security.Config, security.Name, state)}
}

// Close ends the connection, after its streams.
func (c *HTTP3Conn) Close() { _ = c.worker.Loop.Call(c.conn.Close) } // fails only when the loop has ended

// RefusedHTTP3 logs a connection that ends without a request. It may be called from any goroutine.
func (f *Entrypoint) RefusedHTTP3(client, called netip.AddrPort, began time.Time, reason accesslog.Reason) {
	f.logRefusedHTTP3(client, called, began, reason, nil)
}

// FailedHTTP3Handshake logs a connection whose handshake failed with err. It may be called from any goroutine.
func (f *Entrypoint) FailedHTTP3Handshake(client, called netip.AddrPort, began time.Time, err error) {
	f.logRefusedHTTP3(client, called, began, accesslog.TLSHandshake, err)
}

// DroppedHTTP3 logs a stalled stream that was reset to free memory. It may be called from any goroutine.
func (f *Entrypoint) DroppedHTTP3(client, called netip.AddrPort, began time.Time) {
	f.logRefusedHTTP3(client, called, began, accesslog.Limit, errStalled)
}

func (f *Entrypoint) logRefusedHTTP3(client, called netip.AddrPort, began time.Time, reason accesslog.Reason,
	err error) {
	w := f.server.workers[int(f.http3.next.Load())%len(f.server.workers)]
	// fails only when the loop has ended
	_ = w.Loop.Post(func() { w.recordRefused(f.Name(), client, called, began, reason, err) })
}

// HTTP3Stream is a request with its response.
type HTTP3Stream struct {
	worker *worker
	stream *downstreamconn.H3Stream
}

// Serve starts a request, whose head is as in HTTP/1.1. connects says that it is a CONNECT for another protocol, and
// head the GET that asks for an upgrade to it. early says that the handshake has not ended. It fails only when the
// server has ended.
func (c *HTTP3Conn) Serve(remote netip.AddrPort, head []byte, connects, early bool,
	peer HTTP3Peer) (s HTTP3Stream, err error) {
	s = HTTP3Stream{c.worker, new(downstreamconn.H3Stream)}
	// before what s posts
	return s, c.worker.Loop.Post(func() { c.conn.Serve(s.stream, remote, head, connects, early, peer) })
}

// Refuse is Serve for a request whose headers cannot be converted. It responds with the status of why, a *head.Error.
func (c *HTTP3Conn) Refuse(remote netip.AddrPort, why error, peer HTTP3Peer) (HTTP3Stream, error) {
	s := HTTP3Stream{c.worker, new(downstreamconn.H3Stream)}
	return s, c.worker.Loop.Post(func() { c.conn.Refuse(s.stream, remote, why, peer) })
}

// Content passes on a part of the request's body, and its end.
func (s HTTP3Stream) Content(p []byte, end bool) {
	_ = s.worker.Loop.Call(func() { s.stream.Content(p, end) }) // fails only when the loop has ended
}

// Trailers passes on the request's trailers as lines, which end its body.
func (s HTTP3Stream) Trailers(lines []byte) {
	_ = s.worker.Loop.Call(func() { s.stream.Trailers(lines) }) // fails only when the loop has ended
}

// Resume must be called when the peer has room after a short write.
func (s HTTP3Stream) Resume() { _ = s.worker.Loop.Post(s.stream.Resume) } // fails only when the loop has ended

// Lost ends the request because the client is gone.
func (s HTTP3Stream) Lost() { _ = s.worker.Loop.Post(s.stream.Lost) } // fails only when the loop has ended

// Drop ends an upload that waits for its server, because memory is short.
func (s HTTP3Stream) Drop() {
	_ = s.worker.Loop.Post(func() { s.stream.Drop(errStalled) }) // fails only when the loop has ended
}
