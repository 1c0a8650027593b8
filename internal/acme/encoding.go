package acme

import (
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"strings"
)

// unknownFields are the JSON fields of a stored file that this version does not know. They are kept for later versions.
type unknownFields map[string]json.RawMessage

// checker is a *Record or an *account.
type checker interface{ check() error }

// decode parses a file into v, checks v, and returns the fields that v does not have.
func decode(data []byte, v checker) (unknownFields, error) {
	if err := json.Unmarshal(data, v); err != nil {
		return nil, err
	}
	var all unknownFields
	if err := json.Unmarshal(data, &all); err != nil {
		return nil, err
	}
	for _, f := range reflect.VisibleFields(reflect.TypeOf(v).Elem()) {
		key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		delete(all, key)
	}
	return all, v.check()
}

// encode is the inverse of decode.
func encode(v any, unknown unknownFields) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	all := make(unknownFields)
	maps.Copy(all, unknown)
	if err := json.Unmarshal(data, &all); err != nil {
		return nil, err
	}
	return json.MarshalIndent(all, "", " ")
}

// Keys encrypt the files that a cluster node stores.
type Keys interface {
	ID() string // identifies the current encryption key
	Seal(plaintext []byte) ([]byte, error)
	// Open decrypts the result of Seal. current is false if it was not encrypted with the current key.
	Open(sealed []byte) (plaintext []byte, current bool, err error)
}

type encryptedFile struct {
	Format int    `json:"format"`
	Sealed []byte `json:"sealed"`
}

// encrypt returns the content of an encrypted file, or the plaintext if k is nil.
func encrypt(plaintext []byte, k Keys) ([]byte, error) {
	if k == nil {
		return plaintext, nil
	}
	sealed, err := k.Seal(plaintext)
	if err != nil {
		return nil, err
	}
	return json.Marshal(encryptedFile{recordFormat, sealed})
}

// decrypt is the inverse of encrypt. current is false if the file must be encrypted again with the current key.
func decrypt(data []byte, k Keys) (plaintext []byte, current bool, err error) {
	var f encryptedFile
	if json.Unmarshal(data, &f) != nil || f.Sealed == nil {
		return data, k == nil, nil // not encrypted, or corrupt
	}
	if k == nil {
		return nil, false, errors.New("it is encrypted with the keys of a cluster, but this node is not in it")
	}
	return k.Open(f.Sealed)
}
