package cluster

import (
	"bytes"
	"slices"

	"github.com/hashicorp/memberlist"
)

// newKeyring returns the keys as memberlist needs them, nil if there are none.
func newKeyring(r KeyRing) (*memberlist.Keyring, error) {
	if len(r.Keys) == 0 {
		return nil, nil
	}
	var others [][]byte
	for _, k := range r.Keys[1:] {
		others = append(others, k[:])
	}
	return memberlist.NewKeyring(others, r.Keys[0][:])
}

// applyKeys replaces memberlist's keys while packets come and go. All new keys are added before one of them encrypts,
// and old keys are removed after that.
func applyKeys(keyring *memberlist.Keyring, wanted []EncryptionKey) error {
	for _, k := range wanted {
		if err := keyring.AddKey(k[:]); err != nil {
			return err
		}
	}
	if err := keyring.UseKey(wanted[0][:]); err != nil {
		return err
	}
	belongs := func(key []byte) bool {
		return slices.ContainsFunc(wanted, func(k EncryptionKey) bool { return bytes.Equal(k[:], key) })
	}
	keys := slices.Clone(keyring.GetKeys())
	first := slices.IndexFunc(keys, func(key []byte) bool { return !belongs(key) })
	if first < 0 {
		return nil
	}
	// RemoveKey shifts the keys within the slice that concurrent readers iterate over without a lock. Only removing the
	// last key shifts nothing. So remove all keys from the first unwanted one on, last first, and add the wanted ones
	// again.
	for _, key := range slices.Backward(keys[first:]) {
		if err := keyring.RemoveKey(key); err != nil {
			return err
		}
	}
	for _, key := range keys[first:] {
		if !belongs(key) {
			continue
		}
		if err := keyring.AddKey(key); err != nil {
			return err
		}
	}
	return nil
}
