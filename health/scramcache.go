package health

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"sync"
)

// maxSaltedPasswords limits a scramCache, because servers choose the salts.
const maxSaltedPasswords = 256

// scramCache keeps salted passwords, as RFC 5802 allows. Deriving one takes most of the CPU time of a login, and a
// server's salt changes only with the password. It is safe for concurrent use.
type scramCache struct {
	mu     sync.Mutex
	salted map[scramInput][]byte
}

type scramInput struct {
	password, salt string
	iterations     int
}

// saltedPassword returns a key that the caller must not change.
func (c *scramCache) saltedPassword(in scramInput) ([]byte, error) {
	c.mu.Lock()
	key := c.salted[in]
	c.mu.Unlock()
	if key != nil {
		return key, nil
	}
	key, err := pbkdf2.Key(sha256.New, in.password, []byte(in.salt), in.iterations, sha256.Size)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.salted == nil || len(c.salted) >= maxSaltedPasswords {
		c.salted = make(map[scramInput][]byte)
	}
	c.salted[in] = key
	return key, nil
}
