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

// account is a stored ACME account. It is immutable.
type account struct {
	Format  int       `json:"format"`
	CA      string    `json:"ca"`
	Email   string    `json:"email,omitempty"`
	KeyID   string    `json:"eabKeyID,omitempty"`
	Key     string    `json:"key"`              // PEM; saved before the account is registered
	URL     string    `json:"url,omitempty"`    // empty until the account is registered
	RetryAt time.Time `json:"retryAt,omitzero"` // the CA's Retry-After for the whole account
	Changed time.Time `json:"changed,omitzero"`

	unknown  unknownFields
	imported bool // imported from Traefik and not saved yet
}

// accountID identifies a resolver's account. Resolvers may share an account.
func accountID(r *Resolver) string {
	sum := sha256.Sum256([]byte(r.CA + "\n" + r.Email + "\n" + r.EAB.KeyID))
	return hex.EncodeToString(sum[:16])
}

func (a *account) id() string {
	return accountID(&Resolver{CA: a.CA, Email: a.Email, EAB: EAB{KeyID: a.KeyID}})
}

// with returns a modified copy.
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

// newAccount returns an unregistered account with a new key.
func newAccount(r *Resolver) (*account, error) {
	keyType := "EC256"
	if r.TraefikFile != "" {
		keyType = "RSA2048" // Traefik can only use an account with an RSA key
	}
	key, err := newKey(keyType)
	return &account{Format: recordFormat, CA: r.CA, Email: r.Email, KeyID: r.EAB.KeyID, Key: key}, err
}

// thumbprintOf returns the account key's thumbprint, a part of every key authorization (RFC 8555, section 8.1).
func thumbprintOf(a *account) (string, error) {
	key, err := decodeKey(a.Key)
	if err != nil {
		return "", err
	}
	sum, err := (&jose.JSONWebKey{Key: key.Public()}).Thumbprint(crypto.SHA256)
	return base64.RawURLEncoding.EncodeToString(sum), err
}
