package protocol

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/weirlb/weir/health/internal/failure"
)

// mysqlAccount logs in at MySQL, MariaDB and Galera and asks for the server's role. The account needs no privileges, but sees more with
// the one for the replication status, which MaxLag requires:
//
//	CREATE USER weir@'10.0.0.%' IDENTIFIED BY '...';
//	GRANT REPLICA MONITOR ON *.* TO weir@'10.0.0.%'; -- MySQL: REPLICATION CLIENT
type mysqlAccount struct {
	target   target
	user     string
	password string
	lag      bool // ask how far a replica is
}

func newMySQLAccount(t target, l Login, lag bool) (login, error) {
	p := mysqlAccount{target: t, user: l.User, password: l.Password, lag: lag}
	if p.user == "" {
		p.user = defaultUser
	}
	if strings.ContainsRune(p.user+p.password, 0) || len(p.user) > 128 {
		return nil, errors.New("user is longer than 128 bytes, or user or password contain a zero byte")
	}
	return p, nil
}

// same is false for one that asks more, since a session has the login of the first who uses it.
func (p mysqlAccount) same(other login) bool {
	o, ok := other.(mysqlAccount)
	return ok && p.target.same(o.target) && p.user == o.user && p.password == o.password && p.lag == o.lag
}

func (p mysqlAccount) connect(ctx context.Context, req Request) (*conversation, error) {
	greeted := false
	c, err := p.target.converse(ctx, req, func(conn net.Conn) (*conversation, error) {
		r := bufio.NewReader(conn)
		sequence, payload, err := readMySQLPacket(r)
		if err != nil {
			return nil, fmt.Errorf("read the greeting: %w", failure.Reason(err))
		}
		greeting, err := parseMySQLGreeting(payload)
		if refused := (*mysqlServerError)(nil); errors.As(err, &refused) {
			return nil, refused.meaning()
		}
		if err != nil {
			return nil, err
		}
		if greeting.capabilities&mysqlPluginAuth == 0 || len(greeting.nonce) != mysqlNonce {
			return nil, fmt.Errorf("%w: server %s is older than MySQL 5.5", failure.ErrRoleUnknown, failure.Quoted(greeting.version))
		}
		if greeting.capabilities&mysqlTLS != 0 || p.target.tls != nil {
			sequence++
			if conn, err = startMySQLTLS(conn, p.target, req.Addr, greeting, sequence); err != nil {
				return nil, err
			}
			r = bufio.NewReader(conn)
		}
		greeted = true
		if err := p.logIn(conn, r, sequence, greeting); err != nil {
			return nil, err
		}
		return &conversation{conn: conn, r: r, read: readMySQLAnswer, farewell: mysqlPacket(0, []byte{1})}, nil
	})
	if greeted && failure.IsTimeout(err) {
		return nil, fmt.Errorf("%w: %w", failure.ErrLoginUnanswered, err)
	}
	return c, err
}

// startMySQLTLS begins TLS after the greeting. If the target has no TLS settings, the certificate is not verified.
func startMySQLTLS(conn net.Conn, t target, addr netip.AddrPort, g mysqlGreeting, sequence byte) (net.Conn, error) {
	if g.capabilities&mysqlTLS == 0 {
		return nil, errors.New("the server has no TLS")
	}
	if err := write(conn, "the request for TLS", mysqlPacket(sequence, mysqlHead(mysqlTLS))); err != nil {
		return nil, err
	}
	return encrypt(conn, t.sqlTLS(addr), t.probeAddr(addr))
}

const (
	mysqlTLS   = 1 << 11 // capability flag
	mysqlNonce = 20      // bytes

	mysqlNative = "mysql_native_password"
	mysqlSHA2   = "caching_sha2_password"
)

// mysqlHead returns the beginning of a handshake response. Alone it asks for TLS.
func mysqlHead(more uint32) []byte {
	const utf8 = 33
	b := binary.LittleEndian.AppendUint32(nil, mysqlProtocol41|mysqlSecureConnection|mysqlPluginAuth|more)
	b = binary.LittleEndian.AppendUint32(b, mysqlPacketLimit)
	return append(append(b, utf8), make([]byte, 23)...)
}

func (p mysqlAccount) logIn(conn net.Conn, r *bufio.Reader, sequence byte, g mysqlGreeting) error {
	_, encrypted := conn.(*tls.Conn)
	more := uint32(0)
	if encrypted {
		more = mysqlTLS
	}
	method, nonce := g.plugin, g.nonce
	if method != mysqlSHA2 {
		method = mysqlNative
	}
	proof := p.proof(method, nonce)
	hello := append(append(mysqlHead(more), p.user...), 0, byte(len(proof)))
	hello = append(append(append(hello, proof...), method...), 0)
	// unable is why the server will refuse the login. It gets a wrong answer nevertheless: it counts a login that is broken off as a connection
	// error, and blocks weir's address after too many (see mysqlProber).
	var unable error
	for response := hello; ; {
		if response != nil {
			if err := write(conn, "the login", mysqlPacket(sequence+1, response)); err != nil {
				return err
			}
		}
		last := sequence
		var payload []byte
		var err error
		if sequence, payload, err = readMySQLPacket(r); err != nil {
			return cmp.Or(unable, fmt.Errorf("log in: %w", failure.Reason(err)))
		}
		switch {
		case len(payload) == 0 || sequence <= last: // more than 255 packets
			return errors.New("malformed response to the login")
		case payload[0] == mysqlOK:
			return nil
		case payload[0] == mysqlError:
			refused, err := parseMySQLError(payload)
			if err != nil {
				return err
			}
			drain(conn) // the server closes after the error
			return cmp.Or(unable, refused.meaning())
		case payload[0] == mysqlSwitch:
			name, data, _ := bytes.Cut(payload[1:], []byte{0})
			method, nonce = string(name), bytes.TrimSuffix(data, []byte{0})
			if response = p.proof(method, nonce); response == nil {
				unable = fmt.Errorf("%w: user %s logs in by %s, which weir does not have: use %s", failure.ErrRoleUnknown, p.user, failure.Quoted(method), mysqlNative)
				response = append([]byte{}, mysqlNoPassword(payload)...)
			}
		case bytes.Equal(payload, []byte{mysqlMoreData, 3}): // the hash was right
			response = nil
		case bytes.Equal(payload, []byte{mysqlMoreData, 4}) && encrypted: // the server has not cached the hash
			response = append([]byte(p.password), 0)
		case payload[0] == mysqlMoreData:
			unable = cmp.Or(unable, fmt.Errorf("%w: the server wants the password of user %s, which weir tells only over TLS", failure.ErrRoleUnknown, p.user))
			response = []byte{0}
		default:
			return fmt.Errorf("response to the login begins with %#x", payload[0])
		}
	}
}

// proof returns the response to a nonce, which shows that weir knows the password; nil if the method is unknown.
func (p mysqlAccount) proof(method string, nonce []byte) []byte {
	if p.password == "" && (method == mysqlNative || method == mysqlSHA2) {
		return []byte{}
	}
	switch method {
	case mysqlNative:
		once := sha1.Sum([]byte(p.password))
		twice := sha1.Sum(once[:])
		mask := sha1.Sum(append(bytes.Clone(nonce), twice[:]...))
		subtle.XORBytes(mask[:], mask[:], once[:])
		return mask[:]
	case mysqlSHA2:
		once := sha256.Sum256([]byte(p.password))
		twice := sha256.Sum256(once[:])
		mask := sha256.Sum256(append(twice[:], nonce...))
		subtle.XORBytes(mask[:], mask[:], once[:])
		return mask[:]
	}
	return nil
}

// meaning returns what an error says about the server: that it stops, or nothing about its role.
func (e *mysqlServerError) meaning() error {
	if slices.Contains([]uint16{1053, 1077, 1079, 1927}, e.code) { // shutdown, or connection killed
		return failure.Stopping(e.Error())
	}
	if e.code == 1203 || e.code == 1226 {
		return fmt.Errorf("%w: %w: %w", failure.ErrRoleUnknown, errAccountFull, e)
	}
	if e.code == mysqlTooManyConnections {
		return fmt.Errorf("%w: %w: %w", failure.ErrRoleUnknown, failure.ErrFull, e)
	}
	if e.healthy() || e.code == 1227 {
		return fmt.Errorf("%w: %w", failure.ErrRoleUnknown, e)
	}
	return e
}

// mysqlQuery returns a query.
func mysqlQuery(text string) []byte { return mysqlPacket(0, append([]byte{3}, text...)) }

// pairs returns the rows of a SHOW statement by name.
func (a answer) pairs() map[string]string {
	all := make(map[string]string, len(a.rows))
	for _, row := range a.rows {
		if len(row) == 2 {
			all[row[0]] = row[1]
		}
	}
	return all
}

// Limits of a result. SHOW REPLICA STATUS has about 60 columns, and a row for each source.
const (
	mysqlColumnLimit = 200
	mysqlRowLimit    = 100
	mysqlRowSize     = 256 << 10 // bytes; a row has GTID sets, which grow with every server that was ever a primary
)

// readMySQLAnswer reads an OK or ERR packet, or a result: the number of columns, their descriptions, EOF, the rows, EOF.
func readMySQLAnswer(r *bufio.Reader) (answer, error) {
	var a answer
	_, payload, err := readMySQLPacket(r)
	switch {
	case err != nil:
		return a, err
	case len(payload) == 0:
		return a, errors.New("not MySQL: empty answer")
	case payload[0] == mysqlOK:
		return a, nil
	case payload[0] == mysqlError:
		e, err := parseMySQLError(payload)
		if err != nil {
			return a, err
		}
		a.refusal = e.meaning()
		if mysqlSyntax(e) {
			a.refusal = fmt.Errorf("%w: %w", failure.ErrRoleUnknown, e)
		}
		if errors.As(a.refusal, new(*failure.RoleError)) {
			return a, a.refusal // it closes
		}
		return a, nil
	case payload[0] > mysqlColumnLimit:
		return a, fmt.Errorf("answer begins with %s", failure.Quoted(payload))
	}
	columns := int(payload[0])
	for range columns {
		fields, err := readMySQLRow(r, 6) // catalog, schema, table, original table, name, original name
		if err != nil || fields == nil {
			return a, cmp.Or(err, errors.New("not MySQL: description of a column is missing"))
		}
		a.columns = append(a.columns, fields[4])
	}
	if end, err := readMySQLRow(r, 0); err != nil || end != nil {
		return a, cmp.Or(err, errors.New("not MySQL: no end of the columns"))
	}
	for range mysqlRowLimit {
		row, err := readMySQLRow(r, columns)
		if err != nil || row == nil {
			return a, err
		}
		a.rows = append(a.rows, row)
	}
	return a, fmt.Errorf("answer of more than %d rows", mysqlRowLimit)
}

// readMySQLRow reads a packet with at least n texts, each with its length before it; nil is an EOF packet.
func readMySQLRow(r *bufio.Reader, n int) ([]string, error) {
	_, b, err := readMySQLPacketUpTo(r, mysqlRowSize)
	if err != nil {
		return nil, err
	}
	if len(b) > 0 && len(b) < 9 && b[0] == mysqlSwitch {
		return nil, nil
	}
	if e, err := parseMySQLError(b); err == nil { // the query has failed after its first results
		return nil, e
	}
	wrong := fmt.Errorf("not MySQL: row begins with %s", failure.Quoted(b))
	row := make([]string, n)
	for i := range row {
		if len(b) == 0 {
			return nil, wrong
		}
		size, head := int(b[0]), 1
		switch {
		case b[0] == 0xfb: // NULL
			size = 0
		case b[0] == 0xfc && len(b) >= 3:
			size, head = int(binary.LittleEndian.Uint16(b[1:])), 3
		case b[0] == 0xfd && len(b) >= 4:
			size, head = int(binary.LittleEndian.Uint32(b)>>8), 4
		case b[0] > 0xfb:
			return nil, wrong
		}
		if len(b) < head+size {
			return nil, wrong
		}
		row[i], b = string(b[head:head+size]), b[head+size:]
	}
	return row, nil
}
