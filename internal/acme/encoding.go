package acme

import (
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"strings"
)

// unknownFields are keys of a stored file that this version does not know. They are kept, so that a later version finds them again.
type unknownFields map[string]json.RawMessage

// checker is a *Record or an *account.
type checker interface{ check() error }

// decode parses a file into v, a pointer to a struct, and returns the keys that v does not have.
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

// encode is the reverse of decode.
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

// Keys encrypt the files of a node of a cluster.
type Keys interface {
	ID() string // of the key that encrypts
	Seal(plaintext []byte) ([]byte, error)
	// Open is the reverse of Seal. current is false if another key encrypts now.
	Open(sealed []byte) (plaintext []byte, current bool, err error)
}

// encryptedFile is an encrypted file.
type encryptedFile struct {
	Format int    `json:"format"`
	Sealed []byte `json:"sealed"`
}

// encrypt encrypts the text of a file, unless there are no keys.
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

// decrypt returns the text of a file. current is false if it is to be written again, because it would be encrypted otherwise now.
func decrypt(data []byte, k Keys) (plaintext []byte, current bool, err error) {
	var f encryptedFile
	if json.Unmarshal(data, &f) != nil || f.Sealed == nil {
		return data, k == nil, nil // not encrypted, or broken
	}
	if k == nil {
		return nil, false, errors.New("it is encrypted with the keys of a cluster, in which this weir is not")
	}
	return k.Open(f.Sealed)
}
