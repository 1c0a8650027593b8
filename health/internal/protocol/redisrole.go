package protocol

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/health/internal/election"
	"github.com/weirlb/weir/health/internal/failure"
)

// redisLogin asks Redis and Valkey for the server's role. The account needs ROLE; with INFO, the check also sees promotions:
//
//	ACL SETUSER weir on >... -@all +role +info
type redisLogin struct {
	target target
	auth   []byte // the command that logs in; empty = none
}

func newRedisLogin(t target, l Login) login {
	return redisLogin{target: t, auth: redisAuth(l.User, l.Password)}
}

// redisAuth returns the command that logs in; nil without a password.
func redisAuth(user, password string) []byte {
	switch {
	case password == "":
		return nil
	case user == "":
		return redisCommand("AUTH", password)
	}
	return redisCommand("AUTH", user, password)
}

// redisCommand encodes a command.
func redisCommand(words ...string) []byte {
	b := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, w := range words {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(w), w)
	}
	return b
}

func (p redisLogin) same(other login) bool {
	o, ok := other.(redisLogin)
	return ok && p.target.same(o.target) && bytes.Equal(p.auth, o.auth)
}

func (p redisLogin) connect(ctx context.Context, req Request) (*conversation, error) {
	return p.target.converse(ctx, req, func(conn net.Conn) (*conversation, error) {
		if p.target.tls != nil {
			encrypted, err := encrypt(conn, p.target.tls, p.target.probeAddr(req.Addr))
			if err != nil {
				return nil, err
			}
			conn = encrypted
		}
		r := bufio.NewReader(conn)
		first := p.auth
		if len(first) == 0 {
			first = redisCommand("ROLE") // only a response shows whether the server has reached maxclients
		}
		if err := write(conn, "the login", first); err != nil {
			return nil, err
		}
		a, err := readRedisAnswer(r)
		if err != nil {
			return nil, fmt.Errorf("log in: %w", failure.Reason(err))
		}
		if a.refusal != nil {
			return nil, a.refusal
		}
		return &conversation{conn: conn, r: r, read: readRedisAnswer}, nil
	})
}

func (p redisLogin) standing(d dialog) (election.Standing, error) {
	a, err := d.ask(redisCommand("ROLE"))
	if err != nil {
		return election.Standing{}, err
	}
	row := append(a.rows[0], "", "", "", "", "")
	st := election.Standing{Lag: -1}
	offset := row[1]
	switch row[0] {
	case "master":
		st.Role = failure.Primary
	case "slave":
		st.Role, st.Link, offset = failure.Replica, election.LinkDown, row[4]
		if row[3] == "connected" {
			st.Link = election.LinkUp
		}
		st.Source, _ = netip.ParseAddrPort(net.JoinHostPort(row[1], row[2])) // zero for a host name
	default:
		return st, fmt.Errorf("the role is %s", failure.Quoted(row[0]))
	}
	st.Position, _ = strconv.ParseUint(offset, 10, 64) // 0 = unknown
	if st.Role == failure.Replica && offset == "" {
		st.Stalled = lagUnknown()
		warn(&st, "ROLE returns no offset, so the check cannot detect lag")
	}
	a, err = d.try(redisCommand("INFO", "replication"))
	if a.refusal != nil {
		warn(&st, "the server refuses INFO, so the check cannot detect promotions or refused writes: "+
			"grant the check's user +info")
	}
	if err == nil && len(a.rows) == 1 && len(a.rows[0]) == 1 {
		if err := addRedisInfo(&st, row[0], a.rows[0][0]); err != nil {
			return st, err
		}
		if err := addRedisInstance(&st, d); err != nil {
			return st, err
		}
		err = addRedisRefusals(&st, d, a.rows[0][0])
	}
	return st, err
}

// asShardConflict rewords a conflict for a node of a Redis Cluster, where several masters are normal.
func asShardConflict(err error) error {
	role, ok := errors.AsType[*failure.RoleError](err)
	if !ok || !role.Conflict {
		return err
	}
	shard := *role
	shard.Sharded, shard.Reason = true, "is one of several masters of a Redis Cluster, but a role check allows only one"
	return &shard
}

// redisPingPeriod is the default of repl-ping-replica-period, the longest time for which a master sends nothing, plus a second for rounding.
const redisPingPeriod = 11 * time.Second

// addRedisInfo adds the replication section of INFO. role is what ROLE has returned just before.
func addRedisInfo(st *election.Standing, role, info string) error {
	fields := redisFields(info)
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(fields[name], 10, 64) // 0 if it is missing
		return n
	}
	if cmp.Or(fields["role"], role) != role {
		return errRoleChanged
	}
	history := election.Fingerprint(fields["master_replid"])
	if st.Role == failure.Replica {
		if fields["master_link_status"] == "up" { // compatible servers have other words for this in ROLE
			st.Link = election.LinkUp
		}
		if history != 0 {
			st.Sources = []uint64{history}
		}
		st.Unsynced = number("master_link_down_since_seconds") == -1 && number("slave_repl_offset") <= 1
		st.Silence = max(time.Duration(min(max(number("master_last_io_seconds_ago"), 0), math.MaxInt32))*time.Second-redisPingPeriod, 0)
		return nil
	}
	st.ID, st.Lineage.History = history, history
	st.Feeds = number("connected_slaves") > 0
	if parent := fields["master_replid2"]; strings.Trim(parent, "0") != "" {
		// A server that loads a snapshot starts its backlog where the former history ends.
		st.Parent, st.PromotedLive = election.Fingerprint(parent), number("repl_backlog_first_byte_offset") < number("second_repl_offset")
		st.ForkedAt = election.ParseCount(fields["second_repl_offset"])
	}
	return nil
}

// Limits of an answer of Redis.
const (
	redisTextLimit  = 16 << 10
	redisValueLimit = 4 << 10
	redisDepthLimit = 4
)

// readRedisAnswer reads one value. An array becomes a row, with those inside in order.
func readRedisAnswer(r *bufio.Reader) (answer, error) {
	var row []string
	err := readRedisValue(r, &row, 0)
	var refused redisRefusal
	if errors.As(err, &refused) {
		return answer{refusal: refused.meaning()}, nil
	}
	return answer{rows: [][]string{row}}, err
}

// errBusy marks a refusal that lasts only as long as a script or a module's command.
var errBusy = errors.New("the server is busy")

// redisRefusal is an error message of Redis, without the sign before it.
type redisRefusal string

func (e redisRefusal) Error() string { return failure.Quoted(string(e)) }

// meaning returns what a refusal says about the server.
func (e redisRefusal) meaning() error {
	switch code, _, _ := strings.Cut(string(e), " "); code {
	case "LOADING", "MASTERDOWN":
		return &failure.RoleError{Reason: "not ready: " + e.Error()}
	case "BUSY":
		return fmt.Errorf("%w: %w: %s", failure.ErrRoleUnknown, errBusy, e.Error())
	}
	if strings.HasPrefix(string(e), "ERR max number of clients") {
		return fmt.Errorf("%w: %w: %s", failure.ErrRoleUnknown, failure.ErrFull, e.Error())
	}
	return fmt.Errorf("%w: %s", failure.ErrRoleUnknown, e.Error())
}

func readRedisValue(r *bufio.Reader, row *[]string, depth int) error {
	line, err := r.ReadSlice('\n') // at most 4 KiB
	if err != nil {
		return err
	}
	text, ok := strings.CutSuffix(string(line), "\r\n")
	if !ok || text == "" || len(*row) >= redisValueLimit {
		return fmt.Errorf("not Redis: line is %s", failure.Quoted(line))
	}
	switch kind, text := text[0], text[1:]; kind {
	case '+', ':':
		*row = append(*row, text)
		return nil
	case '-':
		return redisRefusal(text)
	case '$', '*':
		n, err := strconv.Atoi(text)
		switch {
		case err != nil || n < -1 || n > redisTextLimit || (kind == '*' && n > redisValueLimit) || depth == redisDepthLimit:
			return fmt.Errorf("not Redis: line is %s", failure.Quoted(line))
		case n < 0:
			*row = append(*row, "")
			return nil
		case kind == '$':
			return readRedisText(r, row, n)
		}
		for range n {
			if err := readRedisValue(r, row, depth+1); err != nil {
				return err
			}
		}
		return nil
	}
	return fmt.Errorf("not Redis: line is %s", failure.Quoted(line))
}

func readRedisText(r *bufio.Reader, row *[]string, n int) error {
	text := make([]byte, n+2)
	if _, err := io.ReadFull(r, text); err != nil {
		return err
	}
	*row = append(*row, string(text[:n]))
	return nil
}
