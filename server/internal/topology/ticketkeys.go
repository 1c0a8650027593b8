package topology

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"slices"
	"time"

	"github.com/weirlb/weir/server/internal/plan"
)

// As in crypto/tls, which would otherwise make the keys itself.
const (
	ticketKeyRotation = 24 * time.Hour
	ticketKeyLifetime = 7 * 24 * time.Hour
)

// TicketKey is a secret from which the keys of TLS session tickets are derived. An upgrade passes it on, so that clients can resume
// their sessions.
type TicketKey struct {
	Secret  []byte    `json:"secret"`
	Created time.Time `json:"created"`
}

// rotateTicketKeys creates the first key and, once a day, the next one, and drops expired ones. It reports whether the keys have
// changed.
func rotateTicketKeys(keys []TicketKey, now time.Time) ([]TicketKey, bool) {
	if len(keys) > 0 && now.Sub(keys[0].Created) < ticketKeyRotation {
		return keys, false
	}
	secret := make([]byte, sha256.Size)
	_, _ = rand.Read(secret) // it never returns an error
	valid := slices.DeleteFunc(slices.Clone(keys), func(k TicketKey) bool { return now.Sub(k.Created) >= ticketKeyLifetime })
	return slices.Insert(valid, 0, TicketKey{secret, now}), true
}

// setTicketKeys sets the keys of terminated connections with the settings p. Other settings have other keys: a session must not be
// resumed where it could not have begun.
func setTicketKeys(c *tls.Config, name string, p plan.TLS, keys []TicketKey) {
	settings, ok := p.TicketScope(name)
	if !ok {
		return
	}
	derived := make([][32]byte, len(keys))
	for i, k := range keys {
		mac := hmac.New(sha256.New, k.Secret)
		mac.Write(settings[:])
		mac.Sum(derived[i][:0])
	}
	c.SetSessionTicketKeys(derived)
}

// rotateTicketKeys renews the keys of all TLS settings when it is time.
func (c *TLS) rotateTicketKeys(now time.Time) {
	keys, changed := rotateTicketKeys(c.ticketKeys, now)
	if !changed {
		return
	}
	c.ticketKeys = keys
	c.useTicketKeys()
}

// useTicketKeys puts changed keys in force.
func (c *TLS) useTicketKeys() {
	for name, config := range c.tlsConfigs {
		setTicketKeys(config, name, c.topology.plan.TLS[name], c.allTicketKeys())
	}
}

// allTicketKeys returns this node's keys, of which the first encrypts, and those of the other nodes.
func (c *TLS) allTicketKeys() []TicketKey { return slices.Concat(c.ticketKeys, c.otherTicketKeys) }

// TicketKeys returns this node's session ticket keys, the newest first.
func (c *TLS) TicketKeys() []TicketKey { return c.ticketKeys }

// AddPeerTicketKeys accepts the session tickets of other nodes from now on.
func (c *TLS) AddPeerTicketKeys(keys []TicketKey, now time.Time) {
	if merged := mergeTicketKeys(c.otherTicketKeys, keys, now); !slices.EqualFunc(merged, c.otherTicketKeys, sameTicketKey) {
		c.otherTicketKeys = merged
		c.useTicketKeys()
	}
}

// knownTickets limits the keys of other nodes that are in use. Each costs time when a ticket matches no key.
const knownTickets = 64

// mergeTicketKeys adds keys of other nodes to those that are known, and drops expired ones. Keys of nodes that are gone stay until then.
func mergeTicketKeys(known, told []TicketKey, now time.Time) []TicketKey {
	all := slices.Clone(known)
	for _, k := range told {
		if k.Created.After(now) { // the clock of that node is ahead: its keys must not live longer
			k.Created = now
		}
		if !slices.ContainsFunc(all, func(other TicketKey) bool { return bytes.Equal(other.Secret, k.Secret) }) {
			all = append(all, k)
		}
	}
	all = slices.DeleteFunc(all, func(k TicketKey) bool { return now.Sub(k.Created) >= ticketKeyLifetime })
	slices.SortStableFunc(all, func(a, b TicketKey) int { return b.Created.Compare(a.Created) })
	return all[:min(len(all), knownTickets)]
}

func sameTicketKey(a, b TicketKey) bool { return bytes.Equal(a.Secret, b.Secret) }
