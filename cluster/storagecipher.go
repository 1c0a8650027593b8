package cluster

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"
)

// StorageKeys encrypt what a program stores beside the state file. They follow from the encryption keys of the cluster, so only who has
// those can read it.
type StorageKeys struct {
	keys []EncryptionKey // the first encrypts
}

// StorageKeys returns the keys at present. The error is ErrPlain if the cluster is not encrypted.
func (n *Node) StorageKeys() (StorageKeys, error) {
	var k StorageKeys
	err := n.do(func(l *loop, _ time.Time) {
		if l.keys.memberlistKeys != nil {
			k.keys = slices.Concat(l.keys.keyRing.Keys, l.keys.retiring)
		}
	})
	if err == nil && len(k.keys) == 0 {
		err = ErrPlain
	}
	return k, err
}

// ID identifies the key that encrypts, without revealing it.
func (k StorageKeys) ID() string { return k.keys[0].Fingerprint() }

// Seal encrypts a text.
func (k StorageKeys) Seal(text []byte) ([]byte, error) {
	aead, err := k.keys[0].storageCipher()
	if err != nil {
		return nil, err
	}
	return aead.Seal(nil, nil, text, nil), nil
}

// Open decrypts what Seal has returned. current is false if another key encrypts now.
func (k StorageKeys) Open(sealed []byte) (text []byte, current bool, err error) {
	for i, key := range k.keys {
		aead, err := key.storageCipher()
		if err != nil {
			return nil, false, err
		}
		if text, err := aead.Open(nil, nil, sealed, nil); err == nil {
			return text, i == 0, nil
		}
	}
	return nil, false, errors.New("none of the cluster's keys decrypts it")
}

// storageCipher returns AES-256-GCM with random nonces, which it puts before the encrypted text.
func (k EncryptionKey) storageCipher() (cipher.AEAD, error) {
	secret, err := hkdf.Key(sha256.New, k[:], nil, "weir stored files", len(k))
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	return cipher.NewGCMWithRandomNonce(block)
}
