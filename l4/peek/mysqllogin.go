package peek

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"errors"
)

// Capabilities that clients and servers of MySQL tell each other, as far as weir has to know them.
const (
	mysqlWithDatabase = 1 << 3
	mysqlWithTLS      = 1 << 11
	mysqlSecure       = 1 << 15 // the proof of the password has its length before it
	mysqlWithMethod   = 1 << 19 // the login names its method
	mysqlLongProof    = 1 << 21 // the length may take several bytes
)

const (
	// maxMySQLPacket is the size of the longest packet of a login, which has attributes of the client.
	maxMySQLPacket = 16 << 10
	// maxMySQLPackets is how many a login may have from each side. Two are common, and four with a password that the server has not in its cache.
	maxMySQLPackets = 50
	// mysqlHead is how much of a login comes before the user name. A request for TLS consists of it.
	mysqlHead = 32
)

// cachingSHA2 is the method by which a server without the password in its cache wants the password itself, encrypted.
const cachingSHA2 = "caching_sha2_password"

// errMySQLLogin means that a message does not belong to a login.
var errMySQLLogin = errors.New("not a login of MySQL")

// MySQLPacket returns the payload and the number of the packet at the start of b, which takes n bytes. A payload can
// be empty: so answers an account without a password. The error is ErrShort or final.
func MySQLPacket(b []byte) (payload []byte, number byte, n int, err error) {
	if len(b) < 4 {
		return nil, 0, 0, ErrShort
	}
	n = 4 + (int(b[0]) | int(b[1])<<8 | int(b[2])<<16)
	switch {
	case n > maxMySQLPacket:
		return nil, 0, 0, errMySQLLogin
	case len(b) < n:
		return nil, 0, 0, ErrShort
	}
	return b[4:n], b[3], n, nil
}

// MySQLLogin translates the messages of a login between a client and a server, until the server has let the client in or not. It is needed
// where only one of them has TLS, which changes the numbers of the packets and the way in which a password is sent, and where the client was
// greeted by weir.
type MySQLLogin struct {
	ClientTLS bool // weir has greeted the client and terminates its TLS
	ServerTLS bool
	Key       *rsa.PrivateKey // for passwords of clients without TLS

	ahead    byte   // number of a packet at the server less that at the client
	packets  int    // from the server so far
	method   string // of the login
	nonce    []byte // to which the client responds
	wantsAll bool   // the server wants the password itself
	password []byte // waits for the key of the server
}

// Greeting reads what the server says first.
func (l *MySQLLogin) Greeting(p []byte) error {
	version := bytes.IndexByte(p, 0)
	const fixed = 4 + 8 + 1 + 2 + 1 + 2 + 2 + 1 + 10 // from the number of the connection to the second part of the nonce
	if version < 0 || p[0] != 10 || len(p) < version+1+fixed+13 {
		return errMySQLLogin
	}
	rest := p[version+1:]
	capabilities := uint32(binary.LittleEndian.Uint16(rest[13:])) | uint32(binary.LittleEndian.Uint16(rest[18:]))<<16
	if l.ServerTLS && capabilities&mysqlWithTLS == 0 {
		return errors.New("the server has no TLS")
	}
	l.nonce = append(bytes.Clone(rest[4:12]), rest[fixed:fixed+12]...)
	method, _, _ := bytes.Cut(rest[fixed+13:], []byte{0})
	if capabilities&mysqlWithMethod != 0 {
		l.method = string(method)
	}
	return nil
}

// MySQLUnavailable reports whether a server that greets with an error stops, or has blocked the address of weir. Another one may take the client.
func MySQLUnavailable(p []byte) bool {
	const stops, blocked = 1053, 1129
	if len(p) < 3 {
		return false
	}
	code := binary.LittleEndian.Uint16(p[1:])
	return code == stops || code == blocked
}

// MySQLAsksTLS reports whether a client's first message asks for TLS.
func MySQLAsksTLS(p []byte) bool {
	return len(p) == mysqlHead && binary.LittleEndian.Uint32(p)&mysqlWithTLS != 0
}

// Request returns the request for TLS that belongs to a client's login.
func (l *MySQLLogin) Request(login []byte) ([]byte, error) {
	if len(login) <= mysqlHead {
		return nil, errMySQLLogin
	}
	return mysqlMessage(1, withTLSFlag(login[:mysqlHead], true)), nil
}

// withTLSFlag returns a copy of a login that says whether the connection has TLS.
func withTLSFlag(login []byte, on bool) []byte {
	login = bytes.Clone(login)
	flags := binary.LittleEndian.Uint32(login) &^ mysqlWithTLS
	if on {
		flags |= mysqlWithTLS
	}
	binary.LittleEndian.PutUint32(login, flags)
	return login
}

// Login returns the message with which the server gets a client's login. number is that of the client's.
func (l *MySQLLogin) Login(login []byte, number byte) ([]byte, error) {
	if len(login) <= mysqlHead {
		return nil, errMySQLLogin
	}
	login = withTLSFlag(login, l.ServerTLS)
	if l.ClientTLS {
		// The client has responded to a nonce of weir's. With a method that no account has, the server asks again, with its own.
		start, end, err := mysqlMethod(login)
		if err != nil {
			return nil, err
		}
		login = append(append(login[:start:start], "none"...), login[end:]...)
	}
	to := byte(1)
	if l.ServerTLS {
		to = 2
	}
	l.ahead = to - number
	return mysqlMessage(to, login), nil
}

// mysqlMethod returns where the name of the method is in a login.
func mysqlMethod(login []byte) (start, end int, err error) {
	flags := binary.LittleEndian.Uint32(login)
	if flags&mysqlWithMethod == 0 || flags&(mysqlSecure|mysqlLongProof) == 0 {
		return 0, 0, errMySQLLogin // a client of the last century
	}
	text := func(from int) int { // the position after a text that ends with a zero byte
		if from > len(login) {
			return len(login) + 1
		}
		n := bytes.IndexByte(login[from:], 0)
		if n < 0 {
			return len(login) + 1
		}
		return from + n + 1
	}
	start = text(mysqlHead) // after the user name
	if start >= len(login) {
		return 0, 0, errMySQLLogin
	}
	size := int(login[start])
	start++
	if size > 250 && flags&mysqlLongProof != 0 {
		return 0, 0, errMySQLLogin // no proof is that long
	}
	start += size
	if flags&mysqlWithDatabase != 0 {
		start = text(start)
	}
	end = text(start) - 1
	if start > len(login) || end > len(login) {
		return 0, 0, errMySQLLogin
	}
	return start, end, nil
}

// FromServer returns what a message of the server causes: one to the client, or one to the server. done means that the login is over.
func (l *MySQLLogin) FromServer(p []byte, number byte) (toClient, toServer []byte, done bool, err error) {
	if l.packets++; l.packets > maxMySQLPackets || len(p) == 0 {
		return nil, nil, false, errMySQLLogin
	}
	if l.password != nil {
		encrypted, err := encryptMySQL(p, l.password, l.nonce)
		l.password = nil
		return nil, mysqlMessage(number+1, encrypted), false, err
	}
	switch p[0] {
	case 0, 0xff: // welcome, or an error
		done = true
	case 0xfe, 2: // another method, or a second one
		method, nonce, _ := bytes.Cut(p[1:], []byte{0})
		l.method, l.nonce = string(method), bytes.Clone(bytes.TrimSuffix(nonce, []byte{0}))
	case 1:
		l.wantsAll = l.method == cachingSHA2 && len(p) == 2 && p[1] == 4
	}
	return mysqlMessage(number-l.ahead, p), nil, done, nil
}

// FromClient returns what a message of the client causes, as FromServer does.
func (l *MySQLLogin) FromClient(p []byte, number byte) (toClient, toServer []byte, err error) {
	to := number + l.ahead
	switch {
	case !l.wantsAll || l.ClientTLS == l.ServerTLS:
	case l.ClientTLS: // the server has no TLS, and gets the password encrypted by its key, for which it is asked
		l.wantsAll, l.password = false, bytes.Clone(p)
		l.ahead += 2
		return nil, mysqlMessage(to, []byte{2}), nil
	case len(p) == 1 && p[0] == 2: // the client asks for the key
		der, err := x509.MarshalPKIXPublicKey(&l.Key.PublicKey)
		l.ahead -= 2
		return mysqlMessage(number+1, append([]byte{1}, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})...)), nil, err
	default:
		l.wantsAll = false
		if p, err = rsa.DecryptOAEP(sha1.New(), nil, l.Key, p, nil); err != nil {
			return nil, nil, err
		}
		mask(p, l.nonce)
	}
	return nil, mysqlMessage(to, p), nil
}

// encryptMySQL encrypts a password with the key in a server's message.
func encryptMySQL(message, password, nonce []byte) ([]byte, error) {
	block, _ := pem.Decode(message[1:])
	if block == nil {
		return nil, errMySQLLogin
	}
	parsed, err := x509.ParsePKIXPublicKey(block.Bytes)
	if err != nil {
		return nil, err
	}
	const maxBits = 8192 // larger ones only cost time
	key, ok := parsed.(*rsa.PublicKey)
	if !ok || key.N.BitLen() > maxBits {
		return nil, errMySQLLogin
	}
	mask(password, nonce)
	return rsa.EncryptOAEP(sha1.New(), rand.Reader, key, password, nil)
}

// mask combines a password with the nonce, or undoes it.
func mask(password, nonce []byte) {
	for i := range password {
		if len(nonce) > 0 {
			password[i] ^= nonce[i%len(nonce)]
		}
	}
}

func mysqlMessage(number byte, payload []byte) []byte {
	n := len(payload)
	return append([]byte{byte(n), byte(n >> 8), byte(n >> 16), number}, payload...)
}

// MySQLRefusal returns error 1053, server shutdown in progress, as the message with the given sequence number. In place of the greeting it
// has no SQL state, because the client does not expect one before the handshake.
func MySQLRefusal(number byte, text string) []byte {
	if number > 0 {
		text = "#08S01" + text
	}
	return mysqlMessage(number, []byte("\xff\x1d\x04"+text))
}
