package exchange

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"

	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/upstream"
)

// findHashed returns the usable backend that a cookie of Traefik names, or nil. The value is the beginning of the
// SHA-256 hash of the server's URL. Only the first such cookie counts, because the search is linear.
func (t *Sticky) findHashed(x *Exchange, lb *LoadBalancer) *upstream.Backend {
	if !t.hashed {
		return nil
	}
	var prefix [8]byte
	found := false
	head.Cookies(&x.request.head, t.name, func(value []byte) bool {
		if len(value) == hex.EncodedLen(len(prefix)) {
			_, err := hex.Decode(prefix[:], value)
			found = err == nil
		}
		return found
	})
	if !found {
		return nil
	}
	for _, b := range lb.Pool.Backends() {
		if keeps(b) && hasURLHash(b.Endpoint(), prefix[:]) {
			return b
		}
	}
	return nil
}

func hasURLHash(e upstream.Endpoint, prefix []byte) bool {
	var room [128]byte
	for _, scheme := range [...]string{"http://", "https://", "h2c://"} {
		start := append(room[:0], scheme...)
		byAddress := sha256.Sum256(append(e.Addr.AppendTo(start), e.Path...))
		byName := sha256.Sum256(append(append(start, e.Host...), e.Path...))
		if bytes.HasPrefix(byAddress[:], prefix) || bytes.HasPrefix(byName[:], prefix) {
			return true
		}
	}
	return false
}
