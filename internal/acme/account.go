package acme

import (
	"crypto"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// account is an account at a CA, as it is stored. It is immutable.
type account struct {
	Format  int       `json:"format"`
	CA      string    `json:"ca"`
	Email   string    `json:"email,omitempty"`
	KeyID   string    `json:"eabKeyID,omitempty"`
	Key     string    `json:"key"`              // PEM; made and saved before the CA hears of it
	URL     string    `json:"url,omitempty"`    // empty = not registered yet
	RetryAt time.Time `json:"retryAt,omitzero"` // the CA wants no request before
	Changed time.Time `json:"changed,omitzero"`

	unknown  unknownFields
	imported bool // from another program's file, and not saved yet
}

// accountID returns the identity of a resolver's account. Resolvers may share one.
func accountID(r *Resolver) string {
	sum := sha256.Sum256([]byte(r.CA + "\n" + r.Email + "\n" + r.EAB.KeyID))
	return hex.EncodeToString(sum[:16])
}

func (a *account) id() string {
	return accountID(&Resolver{CA: a.CA, Email: a.Email, EAB: EAB{KeyID: a.KeyID}})
}

// with returns a changed copy.
func (a *account) with(change func(*account)) *account {
	c := *a
	change(&c)
	return &c
}

func (a *account) check() error {
	if a.Format != recordFormat {
		return fmt.Errorf("its format is %d, not %d", a.Format, recordFormat)
	}
	_, err := decodeKey(a.Key)
	return err
}

// newAccount makes the key of a resolver's account.
func newAccount(r *Resolver) (*account, error) {
	key, err := newKey("EC256")
	return &account{Format: recordFormat, CA: r.CA, Email: r.Email, KeyID: r.EAB.KeyID, Key: key}, err
}

// thumbprintOf returns the thumbprint of an account's key, which is a part of all answers to challenges (RFC 8555, section 8.1).
func thumbprintOf(a *account) (string, error) {
	key, err := decodeKey(a.Key)
	if err != nil {
		return "", err
	}
	sum, err := (&jose.JSONWebKey{Key: key.Public()}).Thumbprint(crypto.SHA256)
	return base64.RawURLEncoding.EncodeToString(sum), err
}
