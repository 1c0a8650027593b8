package admin

import (
	"crypto/sha256"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Limits for wrong tokens.
const (
	maxFailures    = 10          // different wrong tokens of a client in failureWindow, after which no token is checked
	failureWindow  = time.Minute // from the first of them
	maxFailClients = 4096        // clients that are remembered
)

// failures counts the wrong tokens of each client. The same wrong token counts once: it is no further guess, but a scraper, say,
// with an old token, which must not lock out others behind the same address.
type failures struct {
	mu      sync.Mutex
	clients map[netip.Prefix]*failedClient
}

type failedClient struct {
	since time.Time
	wrong [][sha256.Size]byte // digests of different tokens
}

// blocked returns how long the client's tokens will not be checked, 0 if they are.
func (f *failures) blocked(client netip.Addr, now time.Time) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.clients[networkOf(client)]
	if c == nil || len(c.wrong) < maxFailures {
		return 0
	}
	return max(c.since.Add(failureWindow).Sub(now), 0)
}

// add counts a wrong token and returns the number of different ones, 0 if this one is known.
func (f *failures) add(client netip.Addr, digest [sha256.Size]byte, now time.Time) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	key := networkOf(client)
	c := f.clients[key]
	if c == nil || now.Sub(c.since) >= failureWindow {
		if len(f.clients) >= maxFailClients || f.clients == nil {
			f.clients = make(map[netip.Prefix]*failedClient)
		}
		c = &failedClient{since: now}
		f.clients[key] = c
	}
	if slices.Contains(c.wrong, digest) {
		return 0
	}
	c.wrong = append(c.wrong, digest)
	return len(c.wrong)
}

// networkOf returns what a single client has: an IPv4 address, or a /64 of IPv6.
func networkOf(client netip.Addr) netip.Prefix {
	client = client.Unmap().WithZone("")
	bits := 32
	if client.Is6() {
		bits = 64
	}
	network, _ := client.Prefix(bits) // fails only for an invalid address, which is a key, too
	return network
}
