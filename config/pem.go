package config

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/file/textfile"
)

// PEM returns the PEM text in a value or file. ok is false if there is none, so that a value is the name of a file. Line ends and indentation
// are mended: text gets through YAML, environment variables and key-value stores in many forms.
func PEM(text string) (blocks []byte, ok bool) {
	const begin, end, dashes = tree.PEMBegin + " ", "-----END ", "-----"
	ok = tree.IsPEM(text)
	text = strings.ReplaceAll(text, `\n`, "\n") // neither base64 nor headers have a backslash
	for {
		_, rest, found := strings.Cut(text, begin)
		if !found {
			return blocks, ok
		}
		kind, rest, _ := strings.Cut(rest, dashes)
		body, rest, _ := strings.Cut(rest, end)
		closed, rest, _ := strings.Cut(rest, dashes)
		lines := strings.Fields(body)
		if strings.Contains(body, ":") { // headers of an encrypted key
			lines = strings.Split(strings.TrimSpace(strings.ReplaceAll(body, "\r", "")), "\n")
		}
		blocks = fmt.Appendf(blocks, "%s%s%s\n%s\n%s%s%s\n", begin, kind, dashes, strings.Join(lines, "\n"), end, closed, dashes)
		text = rest
	}
}

// FileName returns the value of a key that takes the name of a file or PEM text, for people. The text may be secret: instead is returned in its
// place.
func FileName(value, instead string) string {
	if tree.IsPEM(value) {
		return instead
	}
	return value
}

// ParseKeyPair parses a certificate chain and its key in PEM form. Leaf is set. The error says what is wrong with which of them, and repeats
// neither.
func ParseKeyPair(chain, key []byte) (*tls.Certificate, error) {
	blocks, _ := PEM(string(textfile.Decode(chain)))
	own, _ := PEM(string(textfile.Decode(key)))
	cert, err := tls.X509KeyPair(blocks, own)
	if err != nil {
		return nil, explainKeyPair(blocks, own, err)
	}
	if cert.Leaf == nil {
		if cert.Leaf, err = x509.ParseCertificate(cert.Certificate[0]); err != nil {
			return nil, err
		}
	}
	return &cert, nil
}

// explainKeyPair returns why a certificate chain and a key cannot be used.
func explainKeyPair(chain, key []byte, err error) error {
	certificates, keys := blocksOf(chain), blocksOf(key)
	private := func(b *pem.Block) bool { return strings.HasSuffix(b.Type, "PRIVATE KEY") }
	for _, b := range keys {
		if b.Type == "ENCRYPTED PRIVATE KEY" || b.Headers["DEK-Info"] != "" {
			return errors.New("the key is encrypted, and weir cannot ask for its passphrase: openssl pkey -in KEY -out NEW writes it without")
		}
	}
	switch {
	case len(certificates) == 0:
		return errors.New("the certificate is not in PEM form, or cut off")
	case len(keys) == 0:
		return errors.New("the key is not in PEM form, or cut off")
	case private(certificates[0]) && !private(keys[len(keys)-1]):
		return errors.New("the certificate and the key are interchanged")
	}
	if position := positionOf(certificates, key); position > 0 {
		return fmt.Errorf("the key belongs to certificate %d of the chain, which has to be the first", position+1)
	}
	return errors.New(strings.TrimPrefix(err.Error(), "tls: "))
}

func blocksOf(text []byte) (blocks []*pem.Block) {
	for {
		b, rest := pem.Decode(text)
		if b == nil {
			return blocks
		}
		blocks, text = append(blocks, b), rest
	}
}

// positionOf returns the index of the certificate that a key belongs to, or -1.
func positionOf(certificates []*pem.Block, key []byte) int {
	for i, b := range certificates {
		one := pem.EncodeToMemory(b)
		if _, err := tls.X509KeyPair(one, key); err == nil {
			return i
		}
	}
	return -1
}

// authoritiesIn returns the certificates of CAs in PEM text, or an error that does not repeat the text.
func authoritiesIn(text []byte) (*x509.CertPool, error) {
	blocks, _ := PEM(string(textfile.Decode(text)))
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(blocks) {
		return nil, errors.New("holds no certificate")
	}
	return pool, nil
}

// fileOrPEM checks a value that is the name of a file or PEM text. It rejects what is neither, such as a key without its first line, because
// messages repeat the names of files.
func (c *checker) fileOrPEM(at, value string) {
	if text, inline := PEM(value); inline {
		if len(blocksOf(text)) == 0 {
			c.fail(at, "the PEM text is cut off", "it ends with a line such as -----END CERTIFICATE-----")
		}
		return
	}
	const form = "PEM text begins with " + tree.PEMBegin
	raw, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(value), ""))
	switch {
	case err == nil && tree.IsPEM(string(raw)):
		c.fail(at, "is PEM text in base64", "decode it first, as with base64 -d")
	case err == nil && len(raw) > 40 && raw[0] == 0x30: // how each certificate and key begins
		c.fail(at, "is a certificate or key without its first and last line", form)
	case strings.ContainsAny(value, "\r\n\x00"):
		c.fail(at, "is neither the name of a file nor PEM text", form)
	}
}

// checkInlineKeyPair checks a certificate and its key if both are PEM text. The server checks those in files.
func checkInlineKeyPair(c *checker, p keyPair) {
	if !tree.IsPEM(p.cert) || !tree.IsPEM(p.key) || c.brokenWithin(p.at) {
		return
	}
	if _, err := ParseKeyPair([]byte(p.cert), []byte(p.key)); err != nil {
		c.fail(p.at, "not a certificate and its key: "+err.Error(), "")
	}
}

// checkInlineAuthority checks the certificates of CAs if they are PEM text.
func checkInlineAuthority(c *checker, at, value string) {
	if _, err := authoritiesIn([]byte(value)); err != nil && tree.IsPEM(value) {
		c.fail(at, err.Error(), "")
	}
}

// readPEM returns PEM text, or the content of the file that is named in its place.
func readPEM(value string) ([]byte, error) {
	if text, inline := PEM(value); inline {
		return text, nil
	}
	data, err := readBounded(value)
	if err != nil {
		return nil, fmt.Errorf("%s cannot be read: %s%s", value, fileErrorText(err), relativeNote(value, err))
	}
	return data, nil
}

// clientTLS checks the TLS files for connections that weir opens by itself.
func (c *checker) clientTLS(at, ca, cert, key string) {
	c.fileOrPEM(at+".ca", ca)
	c.fileOrPEM(at+".cert", cert)
	c.fileOrPEM(at+".key", key)
	checkInlineAuthority(c, at+".ca", ca)
	checkInlineKeyPair(c, keyPair{at, cert, key})
	if (cert == "") != (key == "") {
		c.fail(at, "cert and key go together", "")
	}
}
