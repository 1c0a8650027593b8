package middleware

import (
	"bytes"
	"encoding/base64"
	"strings"
	"testing"
	"time"
)

// A verified password is cached for passwordTTL; other passwords are not.
func TestBasicAuthRemembers(t *testing.T) {
	p := newPasswordCache()
	start := time.Unix(1000, 0)
	valid, wrong := p.mac("a", "b"), p.mac("a", "c")
	if p.has(&valid, start) {
		t.Error("an empty cache has the password")
	}
	p.put(&valid, start)
	if !p.has(&valid, start.Add(passwordTTL-1)) || p.has(&valid, start.Add(passwordTTL)) {
		t.Error("the password is not cached for exactly passwordTTL")
	}
	if p.has(&wrong, start) || newPasswordCache().mac("a", "b") == valid {
		t.Error("another password or another key gives the same hash")
	}
	other := newPasswordCache()
	for i := range 3 * passwordSlots {
		mac := other.mac("u", string(rune(i)))
		other.put(&mac, start)
		if !other.has(&mac, start) {
			t.Fatal("the newest entry is missing")
		}
	}
}

func FuzzCredentials(f *testing.F) {
	f.Add([]byte("Basic dGVzdDp0ZXN0"))
	f.Add([]byte("basic"))
	f.Fuzz(func(t *testing.T, value []byte) {
		if bytes.ContainsAny(value, "\r\n") {
			return // a field value cannot contain them
		}
		user, password, ok := credentials(value)
		if !ok {
			return
		}
		if user == "" || strings.Contains(user, ":") || len(user)+len(password) > maxCredentials+3 {
			t.Errorf("%q is parsed as %q and %q", value, user, password)
		}
		again := base64.StdEncoding.EncodeToString([]byte(user + ":" + password))
		if !strings.HasSuffix(strings.TrimRight(string(value), " \t"), again) {
			t.Errorf("encoding the result gives %q, want the end of %q", again, value)
		}
	})
}
