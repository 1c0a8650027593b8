package health

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// postgresLogin logs in at PostgreSQL 10 or later and asks for the server's role. The account needs no rights but to log in:
//
//	CREATE ROLE weir LOGIN PASSWORD '...';
type postgresLogin struct {
	target   target
	user     string
	password string
	startup  []byte
	cache    *scramCache
}

// defaultDatabase exists on every server, unless somebody has removed it.
const defaultDatabase = "postgres"

func newPostgresLogin(t target, l Login) (postgresLogin, error) {
	p := postgresLogin{target: t, user: l.User, password: l.Password, cache: new(scramCache)}
	if p.user == "" {
		p.user = defaultUser
	}
	database := l.Database
	if database == "" {
		database = defaultDatabase
	}
	if strings.ContainsRune(p.user+database+p.password, 0) {
		return p, errors.New("user, password and database cannot contain a zero byte")
	}
	p.startup = postgresStartup(p.user, database)
	return p, nil
}

func (p postgresLogin) same(other login) bool {
	o, ok := other.(postgresLogin)
	return ok && p.target.same(o.target) && p.password == o.password && bytes.Equal(p.startup, o.startup)
}

func (p postgresLogin) connect(ctx context.Context, addr netip.AddrPort) (*conversation, error) {
	greeted := false
	c, err := p.target.converse(ctx, addr, func(conn net.Conn) (*conversation, error) {
		conn, err := startPostgresTLS(conn, p.target.tls, p.target.probeAddr(addr))
		if err != nil {
			return nil, err
		}
		greeted = true
		if err := write(conn, "the startup message", p.startup); err != nil {
			return nil, err
		}
		r := bufio.NewReader(conn)
		if err := p.logIn(conn, r); err != nil {
			return nil, err
		}
		return &conversation{conn: conn, r: r, read: readPostgresAnswer, farewell: []byte{'X', 0, 0, 0, 4}}, nil
	})
	if greeted && isTimeout(err) { // PgBouncer may need a connection from its full pool to verify the password
		return nil, respondingError{err}
	}
	return c, err
}

// startPostgresTLS begins TLS if the server has it. If config is nil, the certificate is not verified, and a server
// without encryption will do.
func startPostgresTLS(conn net.Conn, config *tls.Config, addr netip.AddrPort) (net.Conn, error) {
	if err := write(conn, "the request for TLS", []byte{0, 0, 0, 8, 4, 210, 22, 47}); err != nil {
		return nil, err
	}
	var reply [1]byte // no more: what follows before TLS is not the server's
	if _, err := conn.Read(reply[:]); err != nil {
		return nil, fmt.Errorf("read the response to the request for TLS: %w", reason(err))
	}
	switch {
	case reply[0] == 'S':
	case reply[0] == 'N' && config == nil:
		return conn, nil
	case reply[0] == 'N':
		return nil, errors.New("the server has no TLS")
	default:
		return nil, fmt.Errorf("not PostgreSQL: response to the request for TLS begins with %s", quoted(reply[:]))
	}
	return encrypt(conn, cmp.Or(config, &tls.Config{InsecureSkipVerify: true}), addr)
}

// Kinds of authentication messages.
const (
	postgresLoggedIn  = 0
	postgresClearText = 3
	postgresMD5       = 5
	postgresSASL      = 10
	postgresSASLMore  = 11
	postgresSASLFinal = 12
)

// postgresLoginLimit is the maximum number of messages during a login. There are about 20.
const postgresLoginLimit = 100

// logIn authenticates and waits until the server is ready for a question.
func (p postgresLogin) logIn(conn net.Conn, r *bufio.Reader) error {
	var s *scram
	for range postgresLoginLimit {
		kind, body, err := readPostgresMessage(r)
		if err != nil {
			return fmt.Errorf("log in: %w", reason(err))
		}
		switch kind {
		case 'Z':
			return nil
		case postgresError:
			drain(conn) // the server closes after an error
			return p.refused(parsePostgresError(body))
		case postgresAuthentication:
			response, err := p.authenticate(conn, &s, body)
			if err != nil {
				drain(conn)
				return fmt.Errorf("%w: log in as %s: %w", errRoleUnknown, p.user, err)
			}
			if response == nil {
				continue
			}
			if err := write(conn, "the password", postgresPacket('p', response)); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("no session after %d messages", postgresLoginLimit)
}

// refused returns why a login has failed: because of the state of the server, or for a reason that says nothing about it.
func (p postgresLogin) refused(e postgresServerError) error {
	if err := e.failure(); err != nil {
		return stoppingError(err.Error())
	}
	if e.full() && e.routine == "InitializeSessionUserId" { // the message may be translated
		return fmt.Errorf("%w: %w: %s", errRoleUnknown, errAccountFull, quoted(e.message))
	}
	if e.full() {
		return fmt.Errorf("%w: %w: %s", errRoleUnknown, errFull, quoted(e.message))
	}
	return cmp.Or(e.outage(false), fmt.Errorf("%w: log in as %s: %s", errRoleUnknown, p.user, quoted(e.message)))
}

// authenticate returns the response to an authentication message, nil if it needs none.
func (p postgresLogin) authenticate(conn net.Conn, s **scram, body []byte) ([]byte, error) {
	if len(body) < 4 {
		return nil, errors.New("authentication message without a kind")
	}
	kind, data := binary.BigEndian.Uint32(body), body[4:]
	switch {
	case kind == postgresLoggedIn && *s != nil && !(*s).verified:
		return nil, errNoProof
	case kind == postgresLoggedIn:
		return nil, nil
	case p.password == "":
		return nil, errors.New("the server asks for a password, and passwordFile is not set or names an empty file")
	}
	switch kind {
	case postgresMD5:
		if len(data) != 4 {
			return nil, errors.New("salt of a wrong length")
		}
		return []byte("md5" + md5Hex(md5Hex(p.password+p.user)+string(data)) + "\x00"), nil
	case postgresClearText:
		if _, encrypted := conn.(*tls.Conn); !encrypted || p.target.tls == nil || p.target.tls.InsecureSkipVerify {
			return nil, errors.New("the server asks for the password itself, which weir tells only over TLS with a verified certificate (healthCheck.tls or serversTransport.tls)")
		}
		return []byte(p.password + "\x00"), nil
	case postgresSASL:
		var state *tls.ConnectionState
		if encrypted, ok := conn.(*tls.Conn); ok {
			of := encrypted.ConnectionState()
			state = &of
		}
		offered := strings.Split(strings.TrimRight(string(data), "\x00"), "\x00")
		begun, err := newSCRAM(p.password, offered, state)
		if err != nil {
			return nil, err
		}
		*s = begun
		hello := begun.hello()
		b := append([]byte(begun.mechanism), 0)
		b = binary.BigEndian.AppendUint32(b, uint32(len(hello)))
		return append(b, hello...), nil
	case postgresSASLMore:
		if *s != nil {
			return (*s).respond(data, p.cache)
		}
	case postgresSASLFinal:
		if *s != nil {
			return nil, (*s).verify(data)
		}
	}
	return nil, fmt.Errorf("the server wants a login by method %d, which weir does not have", kind)
}

func md5Hex(s string) string {
	sum := md5.Sum([]byte(s))
	return hex.EncodeToString(sum[:])
}

// postgresPacket returns a message: a type, a length that includes itself, and the body.
func postgresPacket(kind byte, body []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(body)+4)), body...)
}

// postgresRole asks for the role and what is needed to compare servers: the file of the log, whose name begins with the
// timeline, and the position. A standby that has replayed all that it got may be behind without knowing.
var postgresRole = postgresPacket('Q', []byte(`SELECT r, CASE WHEN r THEN '' ELSE pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()) END,
CASE WHEN r THEN pg_catalog.pg_last_wal_replay_lsn() ELSE pg_catalog.pg_current_wal_lsn() END,
CASE WHEN NOT r OR pg_catalog.pg_last_wal_receive_lsn() = pg_catalog.pg_last_wal_replay_lsn() THEN 0
ELSE EXTRACT(epoch FROM pg_catalog.now() - pg_catalog.pg_last_xact_replay_timestamp()) END
FROM pg_catalog.pg_is_in_recovery() r`+"\x00"))

// These queries are optional: compatible databases lack the functions, and an administrator can revoke them. pg_stat_wal_receiver shows
// every account a row while the standby is connected to its source.
var (
	postgresSystem = postgresPacket('Q', []byte(`SELECT s.system_identifier, c.timeline_id
FROM pg_catalog.pg_control_system() s, pg_catalog.pg_control_checkpoint() c`+"\x00"))
	// A promoted server shows where its replay has ended, until it restarts. Logical subscribers are no standbys.
	postgresStandbys = postgresPacket('Q', []byte(`SELECT pg_catalog.pg_last_wal_replay_lsn(),
EXISTS (SELECT FROM pg_catalog.pg_stat_replication r WHERE NOT EXISTS
(SELECT FROM pg_catalog.pg_replication_slots s WHERE s.active_pid = r.pid AND s.slot_type = 'logical'))`+"\x00"))
	postgresLink = postgresPacket('Q', []byte(`SELECT EXISTS (SELECT FROM pg_catalog.pg_stat_wal_receiver),
EXTRACT(epoch FROM pg_catalog.now() - pg_catalog.pg_last_xact_replay_timestamp())`+"\x00"))
)

func (p postgresLogin) standing(d dialog) (standing, error) {
	a, err := d.ask(postgresRole)
	if err != nil {
		return standing{}, err
	}
	if len(a.rows) != 1 || len(a.rows[0]) != 4 {
		return standing{}, fmt.Errorf("answer of %d rows to the question for the role", len(a.rows))
	}
	row := a.rows[0]
	st := standing{role: Primary, lag: -1}
	if row[0] == "t" {
		st.role = Replica
	}
	if len(row[1]) >= 8 {
		timeline, _ := strconv.ParseUint(row[1][:8], 16, 32) // 0 if it is none
		st.lineage.Timeline = uint32(timeline)
	}
	st.position = postgresPosition(row[2])
	st.lag = postgresSeconds(row[3])
	if st.role == Primary {
		if err := p.addStandbys(&st, d); err != nil {
			return st, err
		}
	}
	err = p.addOrigin(&st, d)
	if err == nil && st.role == Primary {
		err = addPostgresWriteWarning(&st, d)
	}
	return st, err
}

// postgresPosition parses a position in the log; 0 = NULL.
func postgresPosition(text string) uint64 {
	high, low, _ := strings.Cut(text, "/")
	h, _ := strconv.ParseUint(high, 16, 32)
	l, _ := strconv.ParseUint(low, 16, 32)
	return h<<32 | l
}

// postgresDenied reports whether a query has failed for lack of a privilege.
func postgresDenied(a answer) bool {
	return a.refusal != nil && strings.Contains(a.refusal.Error(), "PostgreSQL error 42501")
}

// addStandbys adds where a primary was promoted, and whether it has standbys.
func (p postgresLogin) addStandbys(st *standing, d dialog) error {
	a, err := d.try(postgresStandbys)
	if postgresDenied(a) {
		st.warning = fmt.Sprintf("user %s cannot see the standbys, so a promoted server with far older data would take over: "+
			"grant it SELECT ON pg_stat_replication, pg_replication_slots", p.user)
	}
	if len(a.rows) == 1 && len(a.rows[0]) == 2 {
		st.forkedAt = cmp.Or(postgresPosition(a.rows[0][0]), st.position)
		st.feeds = a.rows[0][1] == "t"
	}
	return err
}

// addOrigin adds the system of a server, and for a standby its link and the timeline that it follows.
func (p postgresLogin) addOrigin(st *standing, d dialog) error {
	if st.role == Replica {
		a, err := d.try(postgresLink)
		if err != nil {
			return err
		}
		if len(a.rows) == 1 && len(a.rows[0]) == 2 {
			st.link, st.age = linkDown, max(postgresSeconds(a.rows[0][1]), 0)
			if a.rows[0][0] == "t" {
				st.link = linkUp
			}
		}
	}
	a, err := d.try(postgresSystem)
	if postgresDenied(a) {
		st.warning = fmt.Sprintf("user %s cannot read the system identifier, so a server with other data would get clients: "+
			"grant it EXECUTE ON FUNCTION pg_control_system(), pg_control_checkpoint()", p.user)
	}
	if err != nil || len(a.rows) != 1 || len(a.rows[0]) != 2 {
		return err
	}
	system, checkpointTimeline := a.rows[0][0], a.rows[0][1]
	st.identity = fingerprint(system)
	st.lineage.System = st.identity
	if st.role == Replica {
		st.sources = []uint64{fingerprint(system + "/" + checkpointTimeline)}
		return nil
	}
	st.id = fingerprint(fmt.Sprint(system, "/", st.lineage.Timeline))
	return nil
}

// postgresSeconds parses a duration; -1 = NULL or not plausible.
func postgresSeconds(text string) time.Duration {
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds >= 0 && seconds < 1e9 {
		return time.Duration(seconds * float64(time.Second))
	}
	return -1
}

// postgresAnswerLimit is the maximum number of messages in an answer. There are four.
const postgresAnswerLimit = 100

// readPostgresAnswer reads until the server is ready for the next question. Messages that it sends unasked are skipped.
// An error after which it closes ends the conversation.
func readPostgresAnswer(r *bufio.Reader) (answer, error) {
	var a answer
	for range postgresAnswerLimit {
		kind, body, err := readPostgresMessage(r)
		switch {
		case err != nil && a.refusal != nil:
			return a, a.refusal
		case err != nil:
			return a, err
		case kind == 'Z':
			return a, nil
		case kind == 'D':
			row, err := postgresRow(body)
			if err != nil {
				return a, err
			}
			a.rows = append(a.rows, row)
		case kind == postgresError:
			e := parsePostgresError(body)
			a.refusal = cmp.Or(e.outage(true), fmt.Errorf("%w: PostgreSQL error %s: %s", errRoleUnknown, e.code, quoted(e.message)))
			if e.failure() != nil {
				a.refusal = stoppingError(e.failure().Error())
			}
		}
	}
	return a, fmt.Errorf("answer of more than %d messages", postgresAnswerLimit)
}

// postgresRow parses a DataRow: the number of columns, and a length and a value for each; length -1 is NULL.
func postgresRow(body []byte) ([]string, error) {
	const maxColumns = 16
	wrong := errors.New("malformed row in the answer")
	if len(body) < 2 || binary.BigEndian.Uint16(body) > maxColumns {
		return nil, wrong
	}
	row := make([]string, binary.BigEndian.Uint16(body))
	body = body[2:]
	for i := range row {
		if len(body) < 4 {
			return nil, wrong
		}
		n := int32(binary.BigEndian.Uint32(body))
		body = body[4:]
		if n < 0 {
			continue
		}
		if int64(n) > int64(len(body)) {
			return nil, wrong
		}
		row[i], body = string(body[:n]), body[n:]
	}
	return row, nil
}
