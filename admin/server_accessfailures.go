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
	maxFailures    = 10          // distinct wrong tokens within failureWindow that block a client
	failureWindow  = time.Minute // starts with the first wrong token
	maxFailClients = 4096        // clients that are remembered
)

// failures counts the distinct wrong tokens of each client. A repeated token is not a new guess: a scraper with an old
// token must not lock out other users at the same address.
type failures struct {
	mu      sync.Mutex
	clients map[netip.Prefix]*failedClient
}

type failedClient struct {
	since time.Time
	wrong [][sha256.Size]byte // digests of different tokens
}

// blocked returns how long the client remains blocked, or 0.
func (f *failures) blocked(client netip.Addr, now time.Time) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.clients[networkOf(client)]
	if c == nil || len(c.wrong) < maxFailures {
		return 0
	}
	return max(c.since.Add(failureWindow).Sub(now), 0)
}

// add records a wrong token. It returns the number of distinct wrong tokens, or 0 for a repeated token.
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

// networkOf returns the network that counts as one client: an IPv4 address or an IPv6 /64.
func networkOf(client netip.Addr) netip.Prefix {
	client = client.Unmap().WithZone("")
	bits := 32
	if client.Is6() {
		bits = 64
	}
	network, _ := client.Prefix(bits) // fails only for an invalid address, whose zero prefix also works as a key
	return network
}
