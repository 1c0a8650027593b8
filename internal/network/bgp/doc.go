// Package bgp announces addresses to routers by BGP (RFC 4271) and detects their failure, and shows its own, by BFD (RFC 5880). It
// accepts no routes and no connections.
//
//	Speaker ──── one session for each peer: connects, sends what changes, keeps alive
//	        └─── optionally one BFD session for each peer, whether or not BGP is up, over sockets that all of them share
//
// The messages are encoded and parsed by pure functions.
package bgp
