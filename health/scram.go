package health

import (
	"bytes"
	"crypto"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	_ "crypto/sha512" // for endPointHash
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// maxIterations limits the work that a server can demand for a login: about 0.3 s.
const maxIterations = 1_000_000

const (
	scramPlain = "SCRAM-SHA-256"
	scramBound = "SCRAM-SHA-256-PLUS"
)

// scram is the client side of a login with SCRAM-SHA-256 (RFC 5802, RFC 7677).
type scram struct {
	password  string
	mechanism string
	header    string // of GS2: whether the login is bound to the TLS connection
	binding   []byte // what it is bound to
	first     string // client-first-message-bare
	proof     []byte // that the server knows the password: its signature
	verified  bool   // the server has sent it
}

// newSCRAM chooses one of the mechanisms that the server offers. state is that of the TLS connection; nil = none. With
// TLS the login is bound to the server's certificate, so that nobody between can use it, whoever has issued the certificate.
func newSCRAM(password string, offered []string, state *tls.ConnectionState) (*scram, error) {
	s := &scram{password: saslprep(password), mechanism: scramPlain, header: "n,,"}
	if state != nil && len(state.PeerCertificates) > 0 {
		if hash := endPointHash(state.PeerCertificates[0]); hash != nil {
			s.header = "y,,"
			if slices.Contains(offered, scramBound) {
				s.mechanism, s.header, s.binding = scramBound, "p=tls-server-end-point,,", hash
			}
		}
	}
	if !slices.Contains(offered, s.mechanism) {
		return nil, fmt.Errorf("the server wants a login by %s", quoted(strings.Join(offered, ", ")))
	}
	nonce := rand.Text()
	s.first = "n=,r=" + nonce // PostgreSQL has the user name already
	return s, nil
}

// endPointHash returns the hash of a certificate for tls-server-end-point (RFC 5929, section 4.1), nil if there is none.
func endPointHash(c *x509.Certificate) []byte {
	h := crypto.SHA256
	switch c.SignatureAlgorithm {
	case x509.SHA384WithRSA, x509.SHA384WithRSAPSS, x509.ECDSAWithSHA384:
		h = crypto.SHA384
	case x509.SHA512WithRSA, x509.SHA512WithRSAPSS, x509.ECDSAWithSHA512:
		h = crypto.SHA512
	case x509.PureEd25519, x509.UnknownSignatureAlgorithm:
		return nil
	}
	sum := h.New()
	sum.Write(c.Raw)
	return sum.Sum(nil)
}

// hello returns the first message.
func (s *scram) hello() []byte { return []byte(s.header + s.first) }

// respond returns the response to the challenge of the server: r=nonce,s=salt,i=iterations.
func (s *scram) respond(challenge []byte, cache *scramCache) ([]byte, error) {
	fields := strings.Split(string(challenge), ",")
	if len(fields) < 3 || !strings.HasPrefix(fields[0], "r=") || !strings.HasPrefix(fields[1], "s=") || !strings.HasPrefix(fields[2], "i=") {
		return nil, fmt.Errorf("challenge is %s", quoted(challenge))
	}
	nonce := fields[0][2:]
	salt, wrong := base64.StdEncoding.DecodeString(fields[1][2:])
	iterations, err := strconv.Atoi(fields[2][2:])
	own := strings.TrimPrefix(s.first, "n=,r=")
	switch {
	case !strings.HasPrefix(nonce, own) || len(nonce) == len(own):
		return nil, errors.New("challenge is for another login")
	case wrong != nil || err != nil || iterations < 1 || iterations > maxIterations:
		return nil, fmt.Errorf("challenge is %s", quoted(challenge))
	}
	salted, err := cache.saltedPassword(scramInput{s.password, string(salt), iterations})
	if err != nil {
		return nil, err
	}
	final := "c=" + base64.StdEncoding.EncodeToString(append([]byte(s.header), s.binding...)) + ",r=" + nonce
	all := s.first + "," + string(challenge) + "," + final
	client := sign(salted, "Client Key")
	stored := sha256.Sum256(client)
	proof := make([]byte, len(client))
	subtle.XORBytes(proof, client, sign(stored[:], all))
	s.proof = sign(sign(salted, "Server Key"), all)
	return []byte(final + ",p=" + base64.StdEncoding.EncodeToString(proof)), nil
}

var errNoProof = errors.New("the server does not know the password of the login")

// verify checks the final message of the server, v=signature: it knows the password, too.
func (s *scram) verify(final []byte) error {
	signature, ok := bytes.CutPrefix(final, []byte("v="))
	got, err := base64.StdEncoding.DecodeString(string(signature))
	if !ok || err != nil || s.proof == nil || !hmac.Equal(got, s.proof) {
		return errNoProof
	}
	s.verified = true
	return nil
}

func sign(key []byte, text string) []byte {
	m := hmac.New(sha256.New, key)
	m.Write([]byte(text))
	return m.Sum(nil)
}
