package health

import (
	"bytes"
	"crypto/pbkdf2"
	"crypto/sha256"
	"strconv"
	"testing"
)

func TestSCRAMCache(t *testing.T) {
	inputs := []scramInput{{"a", "salt", 1}, {"b", "salt", 1}, {"b", "salt", 2}}
	for i := range maxSaltedPasswords {
		inputs = append(inputs, scramInput{"a", strconv.Itoa(i), 1})
	}
	var c scramCache
	for _, in := range inputs {
		want, _ := pbkdf2.Key(sha256.New, in.password, []byte(in.salt), in.iterations, sha256.Size)
		got, err := c.saltedPassword(in)
		if err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%v: got %x, %v, want %x", in, got, err, want)
		}
		if again, _ := c.saltedPassword(in); &again[0] != &got[0] {
			t.Fatalf("%v: the key was derived twice", in)
		}
	}
	if len(c.salted) > maxSaltedPasswords {
		t.Errorf("the cache has %d keys", len(c.salted))
	}
}
