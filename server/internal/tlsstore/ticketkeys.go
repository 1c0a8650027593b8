package tlsstore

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

// These are the periods that crypto/tls uses when it manages the keys itself.
const (
	ticketKeyRotation = 24 * time.Hour
	ticketKeyLifetime = 7 * 24 * time.Hour
)

// TicketKey is a secret from which the keys of TLS session tickets are derived. An upgrade passes it on, so that
// clients can resume their sessions.
type TicketKey struct {
	Secret  []byte    `json:"secret"`
	Created time.Time `json:"created"`
}

// rotateTicketKeys adds a new key once a day and drops expired keys. It reports whether the keys have changed.
func rotateTicketKeys(keys []TicketKey, now time.Time) ([]TicketKey, bool) {
	if len(keys) > 0 && now.Sub(keys[0].Created) < ticketKeyRotation {
		return keys, false
	}
	secret := make([]byte, sha256.Size)
	_, _ = rand.Read(secret) // never fails
	return dropExpiredKeys(append([]TicketKey{{secret, now}}, keys...), now), true
}

func dropExpiredKeys(keys []TicketKey, now time.Time) []TicketKey {
	return slices.DeleteFunc(keys, func(k TicketKey) bool { return now.Sub(k.Created) >= ticketKeyLifetime })
}

// setTicketKeys derives the ticket keys for the TLS settings p. Different settings get different keys, because a
// session must not be resumed where it could not have begun.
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

// RotateTicketKeys rotates the keys of all TLS settings when that is due.
func (s *Store) RotateTicketKeys(now time.Time) {
	if keys, changed := rotateTicketKeys(s.ticketKeys, now); changed {
		s.ticketKeys = keys
		s.useTicketKeys()
	}
}

// useTicketKeys activates changed keys.
func (s *Store) useTicketKeys() {
	for name, config := range s.tlsConfigs {
		setTicketKeys(config, name, s.active().TLS[name], s.allTicketKeys())
	}
}

// allTicketKeys returns this node's keys, of which the first encrypts, followed by the other nodes' keys.
func (s *Store) allTicketKeys() []TicketKey { return slices.Concat(s.ticketKeys, s.peerTicketKeys) }

// TicketKeys returns this node's session ticket keys, newest first.
func (s *Store) TicketKeys() []TicketKey { return s.ticketKeys }

// InheritTicketKeys replaces this node's keys. Call it before the first MakeConfig.
func (s *Store) InheritTicketKeys(keys []TicketKey) { s.ticketKeys = keys }

// AddPeerTicketKeys accepts the session tickets of other nodes from now on.
func (s *Store) AddPeerTicketKeys(keys []TicketKey, now time.Time) {
	merged := mergeTicketKeys(s.peerTicketKeys, keys, now)
	if !slices.EqualFunc(merged, s.peerTicketKeys, sameTicketKey) {
		s.peerTicketKeys = merged
		s.useTicketKeys()
	}
}

// maxPeerTicketKeys limits the keys of other nodes. Each key costs time when a ticket matches none.
const maxPeerTicketKeys = 64

// mergeTicketKeys adds received keys and drops expired keys. The keys of removed nodes stay until they expire.
func mergeTicketKeys(known, received []TicketKey, now time.Time) []TicketKey {
	all := slices.Clone(known)
	for _, k := range received {
		if k.Created.After(now) { // that node's clock is ahead, which must not extend the key's life
			k.Created = now
		}
		if !slices.ContainsFunc(all, func(other TicketKey) bool { return sameTicketKey(other, k) }) {
			all = append(all, k)
		}
	}
	all = dropExpiredKeys(all, now)
	slices.SortStableFunc(all, func(a, b TicketKey) int { return b.Created.Compare(a.Created) })
	return all[:min(len(all), maxPeerTicketKeys)]
}

func sameTicketKey(a, b TicketKey) bool { return bytes.Equal(a.Secret, b.Secret) }
