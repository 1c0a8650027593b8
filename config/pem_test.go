package config

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"strings"
	"testing"

	"github.com/weirlb/weir/config/internal/tree"
)

// inOneCertificate returns a configuration with one certificate and key.
func inOneCertificate(cert, key string) []byte {
	text, _ := json.Marshal(map[string]any{"tls": map[string]any{"certificates": []any{map[string]string{"certFile": cert, "keyFile": key}}}})
	return text
}

func TestCertificateAsText(t *testing.T) {
	cert, key := makeCertificate(t, "a.example.com")
	indent := func(s string) string { return "  " + strings.ReplaceAll(s, "\n", "\n  ") }
	for name, change := range map[string]func(string) string{
		"as it is":              func(s string) string { return s },
		"without a last line":   strings.TrimSpace,
		"from Windows":          func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") },
		"byte-order mark":       func(s string) string { return "\ufeff" + s },
		"indented":              indent,
		"on one line":           func(s string) string { return strings.ReplaceAll(s, "\n", " ") },
		"with escapes for ends": func(s string) string { return strings.ReplaceAll(s, "\n", `\n`) },
		"with a text around it": func(s string) string { return "subject: CN=a\n" + s + "end" },
	} {
		cfg, err := Parse("x.json", inOneCertificate(change(cert), change(key)))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		c := cfg.TLS.Certificates[0]
		if pair, err := ParseKeyPair([]byte(c.CertFile), []byte(c.KeyFile)); err != nil || pair.Leaf.DNSNames[0] != "a.example.com" {
			t.Errorf("%s: %v", name, err)
		}
		if files := cfg.Files(); len(files) > 0 || len(cfg.NamedFiles()) > 0 || cfg.CheckFiles() != nil {
			t.Errorf("%s: text counts as the files %q", name, files)
		}
	}
}

func TestWrongCertificateText(t *testing.T) {
	cert, key := makeCertificate(t, "a.example.com")
	other, otherKey := makeCertificate(t, "b.example.com")
	block, _ := pem.Decode([]byte(key))
	body := base64.StdEncoding.EncodeToString(block.Bytes)
	unreadable := bytes.Repeat([]byte{0xa5}, 200)
	encrypted := string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: unreadable}))
	old := string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED", "DEK-Info": "AES-256-CBC,00"}, Bytes: unreadable}))
	for _, tt := range []struct{ name, cert, key, want string }{
		{"the key of another", cert, otherKey, "tls.certificates[0]: not a certificate and its key: private key does not match public key"},
		{"encrypted", cert, encrypted, "tls.certificates[0]: not a certificate and its key: the key is encrypted"},
		{"encrypted in the old form", cert, old, "the key is encrypted"},
		{"interchanged", key, cert, "the certificate and the key are interchanged"},
		{"wrong order", other + cert, key, "the key belongs to certificate 2 of the chain"},
		{"cut off", cert, key[:len(key)/2], "tls.certificates[0].keyFile: the PEM text is cut off"},
		{"without its first line", cert, body, "tls.certificates[0].keyFile: is a certificate or key without its first and last line"},
		{"in lines", cert, body[:64] + "\n" + body[64:], "tls.certificates[0].keyFile: is a certificate or key without"},
		{"in base64", cert, base64.StdEncoding.EncodeToString([]byte(key)), "tls.certificates[0].keyFile: is PEM text in base64"},
		{"another text", cert, "the key\nof a.example.com", "tls.certificates[0].keyFile: is neither the name of a file nor PEM text"},
	} {
		_, err := Parse("x.json", inOneCertificate(tt.cert, tt.key))
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
			continue
		}
		for secret := range strings.FieldsSeq(strings.ReplaceAll(body, "/", " ")) {
			if len(secret) > 8 && strings.Contains(err.Error(), secret[:8]) {
				t.Errorf("%s: the message shows a part of the key: %v", tt.name, err)
			}
		}
	}
}

// TestKeysAreHidden checks that a private key is not shown, whichever key of the configuration has it.
func TestKeysAreHidden(t *testing.T) {
	cert, key := makeCertificate(t, "a.example.com")
	secret := strings.Split(key, "\n")[1]
	cfg, err := Parse("x.json", inOneCertificate(key+cert, key))
	if err != nil {
		t.Fatal(err)
	}
	dump, err := cfg.DumpHidden()
	if err != nil || bytes.Contains(dump, []byte(secret)) {
		t.Errorf("the dump has the key (%v):\n%s", err, dump)
	}
	renewed, newKey := makeCertificate(t, "a.example.com")
	if next, err := Parse("x.json", inOneCertificate(renewed, newKey)); err != nil || next.Sum() == cfg.Sum() {
		t.Errorf("another certificate has the same sum (%v)", err)
	}
	for _, text := range []string{`{"log": {"level": KEY}}`, `{"tls": {"options": {"a": {"minVersion": KEY}}}}`, `{"tls": {"options": {"a": {"sniStrict": KEY}}}}`, `{KEY: 1}`, `{"http": {"routers": {KEY: 5}}}`} {
		quoted, _ := json.Marshal(key)
		if _, err := Parse("x.json", []byte(strings.ReplaceAll(text, "KEY", string(quoted)))); err == nil || strings.Contains(err.Error(), secret[:20]) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// FuzzPEM checks that PEM finds all blocks that pem.Decode does, and that its result is stable.
func FuzzPEM(f *testing.F) {
	block := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("some bytes that are no certificate, but long enough for two lines")}))
	for _, text := range []string{block, block + block, strings.ReplaceAll(block, "\n", "\r\n"), "a: b\n" + block, "-----BEGIN -----BEGIN A-----END A-----", "-----BEGIN X-----\nDEK-Info: a\n\nAAAA\n-----END X-----"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		blocks, ok := PEM(text)
		again, _ := PEM(string(blocks))
		if ok != tree.IsPEM(text) || !bytes.Equal(again, blocks) {
			t.Errorf("%q becomes %q, then %q", text, blocks, again)
		}
		if strings.Contains(text, `\n`) || strings.Count(text, "-----") != 4*strings.Count(text, "-----BEGIN ") {
			return // pem.Decode looks for a later block
		}
		if found, was := blocksOf(blocks), blocksOf([]byte(text)); len(found) < len(was) {
			t.Errorf("%q has %d blocks, afterwards %d", text, len(was), len(found))
		}
	})
}

func TestProviderTLSClient(t *testing.T) {
	cert, key := makeCertificate(t, "a.example.com")
	_, otherKey := makeCertificate(t, "b.example.com")
	dir := t.TempDir()
	certFile, keyFile := write(t, dir, "a.crt", cert), write(t, dir, "a.key", key)
	for _, tt := range []struct {
		name, want string
		tls        *ProviderTLS
	}{
		{"files", "", &ProviderTLS{CA: certFile, Cert: certFile, Key: keyFile}},
		{"text", "", &ProviderTLS{CA: cert, Cert: cert, Key: key}},
		{"text and file", "", &ProviderTLS{Cert: cert, Key: keyFile}},
		{"the key of another", "tls.cert and tls.key are not a certificate and its key", &ProviderTLS{Cert: cert, Key: otherKey}},
		{"no CA", "a.key holds no certificate", &ProviderTLS{CA: keyFile}},
		{"no file", "nowhere cannot be read", &ProviderTLS{CA: dir + "/nowhere"}},
	} {
		c, err := tt.tls.Client()
		switch {
		case tt.want == "" && (err != nil || len(c.Certificates) != 1 || (c.RootCAs == nil) != (tt.tls.CA == "")):
			t.Errorf("%s: %+v, %v", tt.name, c, err)
		case tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "PRIVATE")):
			t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
		}
	}
	if c, err := (*ProviderTLS)(nil).Client(); c != nil || err != nil {
		t.Errorf("without settings: %v, %v", c, err)
	}
}

func TestSecretsSavedAsUTF16(t *testing.T) {
	saved := func(ascii string) []byte {
		data := []byte{0xff, 0xfe}
		for _, c := range []byte(strings.ReplaceAll(ascii, "\n", "\r\n")) {
			data = append(data, c, 0)
		}
		return data
	}
	if token, err := ParseAdminToken(saved("0123456789abcdef\n")); token != "0123456789abcdef" {
		t.Errorf("token %q: %v", token, err)
	}
	if keys, err := ParseClusterKeys("keys", saved("MDEyMzQ1Njc4OWFiY2RlZg==\n")); err != nil || string(keys[0]) != "0123456789abcdef" {
		t.Errorf("cluster keys %q: %v", keys, err)
	}
	cert, key := makeCertificate(t, "shop.example.com")
	if _, err := ParseKeyPair(saved(cert), saved(key)); err != nil {
		t.Errorf("key pair: %v", err)
	}
	if _, err := authoritiesIn(saved(cert)); err != nil {
		t.Errorf("CA: %v", err)
	}
}
