package peek

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/x509"
	"encoding/pem"
	"strings"
	"testing"
)

// loginOf returns a client's login with a database and a method.
func loginOf(flags string) []byte {
	return []byte(flags + "\x00\x00\x00\x01\x21" + strings.Repeat("\x00", 23) + "shop\x00\x03abcitems\x00mysql_native_password\x00attributes")
}

const (
	plainFlags = "\x08\x82\x28\x00" // with a database, a method and a proof of any length
	greeting   = "\x0a8.0\x00\x07\x00\x00\x0012345678\x00\x00\x88\x21\x02\x00\x08\x00\x15\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00901234567890\x00caching_sha2_password\x00"
)

func TestMySQLLoginForms(t *testing.T) {
	l := MySQLLogin{ServerTLS: true}
	if err := l.Greeting([]byte(greeting)); err != nil || string(l.nonce) != "12345678901234567890" || l.method != cachingSHA2 {
		t.Fatalf("%v, nonce %q, method %q", err, l.nonce, l.method)
	}
	got, err := l.Login(loginOf(plainFlags), 1)
	if err != nil || got[3] != 2 || got[5]&8 == 0 || !bytes.Contains(got, []byte("items\x00mysql_native_password\x00attr")) {
		t.Errorf("to a server with TLS: %q, %v", got, err)
	}
	l = MySQLLogin{ClientTLS: true}
	got, err = l.Login(loginOf("\x08\x8a\x28\x00"), 2)
	if err != nil || got[3] != 1 || got[5]&8 != 0 || !bytes.HasSuffix(got, []byte("\x03abcitems\x00none\x00attributes")) {
		t.Errorf("to a server without TLS: %q, %v", got, err)
	}
	if l := (MySQLLogin{ServerTLS: true}); l.Greeting([]byte(strings.Replace(greeting, "\x00\x88", "\x00\x80", 1))) == nil {
		t.Error("a server without TLS is accepted")
	}
}

// TestMySQLPassword: the server wants the password itself, and gets it as its connection needs it. The numbers of the messages have no gap.
func TestMySQLPassword(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	const nonce, password = "12345678901234567890", "secret\x00"
	encrypted := func(to *rsa.PublicKey) []byte {
		p := []byte(password)
		mask(p, []byte(nonce))
		out, err := rsa.EncryptOAEP(sha1.New(), rand.Reader, to, p, nil)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	begin := func(l *MySQLLogin, flags string, number byte) (next byte) {
		if err := l.Greeting([]byte(greeting)); err != nil {
			t.Fatal(err)
		}
		message, err := l.Login(loginOf(flags), number)
		if err != nil {
			t.Fatal(err)
		}
		toClient, _, done, err := l.FromServer([]byte("\x01\x04"), message[3]+1)
		if err != nil || done || toClient[3] != number+1 {
			t.Fatalf("%q, %t, %v", toClient, done, err)
		}
		return message[3] + 2
	}
	t.Run("a client without TLS", func(t *testing.T) {
		l := &MySQLLogin{ServerTLS: true, Key: key}
		next := begin(l, plainFlags, 1)
		toClient, toServer, err := l.FromClient([]byte{2}, 3)
		if err != nil || toServer != nil || toClient[3] != 4 || toClient[4] != 1 {
			t.Fatalf("%q, %q, %v", toClient, toServer, err)
		}
		block, _ := pem.Decode(toClient[5:])
		public, err := x509.ParsePKIXPublicKey(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}
		_, toServer, err = l.FromClient(encrypted(public.(*rsa.PublicKey)), 5)
		if err != nil || toServer[3] != next || string(toServer[4:]) != password {
			t.Fatalf("%q, %v", toServer, err)
		}
		if toClient, _, done, err := l.FromServer([]byte{0}, next+1); err != nil || !done || toClient[3] != 6 {
			t.Errorf("%q, %t, %v", toClient, done, err)
		}
	})
	t.Run("a server without TLS", func(t *testing.T) {
		l := &MySQLLogin{ClientTLS: true}
		next := begin(l, "\x08\x8a\x28\x00", 2)
		_, toServer, err := l.FromClient([]byte(password), 4)
		if err != nil || toServer[3] != next || string(toServer[4:]) != "\x02" {
			t.Fatalf("%q, %v", toServer, err)
		}
		der, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
		if err != nil {
			t.Fatal(err)
		}
		_, toServer, _, err = l.FromServer(append([]byte{1}, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})...), next+1)
		if err != nil || toServer[3] != next+2 {
			t.Fatalf("%q, %v", toServer, err)
		}
		got, err := rsa.DecryptOAEP(sha1.New(), nil, key, toServer[4:], nil)
		mask(got, []byte(nonce))
		if err != nil || string(got) != password {
			t.Errorf("the server gets %q, %v", got, err)
		}
		if toClient, _, done, err := l.FromServer([]byte{0}, next+3); err != nil || !done || toClient[3] != 5 {
			t.Errorf("%q, %t, %v", toClient, done, err)
		}
	})
}

func FuzzMySQLLogin(f *testing.F) {
	f.Add(true, []byte(greeting), loginOf(plainFlags), []byte("\xfecaching_sha2_password\x0012345678901234567890\x00"), []byte("secret\x00"))
	f.Add(false, []byte(greeting), loginOf(plainFlags), []byte("\x01\x04"), []byte("\x02"))
	key, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, clientTLS bool, greeting, login, fromServer, fromClient []byte) {
		l := &MySQLLogin{ClientTLS: clientTLS, ServerTLS: !clientTLS, Key: key}
		_, _, _, _ = MySQLPacket(login)
		if l.Greeting(greeting) != nil {
			return
		}
		if _, err := l.Login(login, 1); err != nil {
			return
		}
		for range 3 {
			if _, _, done, err := l.FromServer(fromServer, 3); done || err != nil {
				return
			}
			if _, _, err := l.FromClient(fromClient, 3); err != nil {
				return
			}
		}
	})
}
