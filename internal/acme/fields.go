package acme

import (
	"encoding/json"
	"maps"
	"reflect"
	"strings"
)

// fields are keys of a stored file that this version does not know. They are kept, so that a later version finds them again.
type fields map[string]json.RawMessage

// checker is a *Record or an *account.
type checker interface{ check() error }

// decode parses a file into v, a pointer to a struct, and returns the keys that v does not have.
func decode(data []byte, v checker) (fields, error) {
	if err := json.Unmarshal(data, v); err != nil {
		return nil, err
	}
	var all fields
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
func encode(v any, unknown fields) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	all := make(fields)
	maps.Copy(all, unknown)
	if err := json.Unmarshal(data, &all); err != nil {
		return nil, err
	}
	return json.MarshalIndent(all, "", " ")
}
