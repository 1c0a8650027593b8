package cluster

import (
	"encoding/base64"
	"testing"
)

func TestStorageKeys(t *testing.T) {
	old, next, other := EncryptionKey{1}, EncryptionKey{2}, EncryptionKey{3}
	sealed, err := StorageKeys{[]EncryptionKey{old}}.Seal([]byte("secret"))
	if err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		name    string
		keys    []EncryptionKey
		opens   bool
		current bool
	}{
		{"the same key", []EncryptionKey{old, next}, true, true},
		{"after a change of the key", []EncryptionKey{next, old}, true, false},
		{"without the key", []EncryptionKey{next, other}, false, false},
	}
	for _, tt := range tests {
		text, current, err := StorageKeys{tt.keys}.Open(sealed)
		if opened := err == nil && string(text) == "secret"; opened != tt.opens || current != tt.current {
			t.Errorf("%s: %q, current %v, %v", tt.name, text, current, err)
		}
	}
	sealed[len(sealed)-1] ^= 1
	if _, _, err := (StorageKeys{[]EncryptionKey{old}}).Open(sealed); err == nil {
		t.Error("a changed text is accepted")
	}
	if _, _, err := (StorageKeys{[]EncryptionKey{old}}).Open(nil); err == nil {
		t.Error("no text is accepted")
	}
}

// What the first version has encrypted can be read by every later one.
func TestStorageFormat1(t *testing.T) {
	const sealed = "gfIE7Sg22a4fxLlVshlgboE/aMDiYclk1ksM02BUBvdA1Q=="
	text, err := base64.StdEncoding.DecodeString(sealed)
	if err != nil {
		t.Fatal(err)
	}
	if got, _, err := (StorageKeys{[]EncryptionKey{{1}}}).Open(text); err != nil || string(got) != "secret" {
		t.Errorf("%q, %v", got, err)
	}
}
