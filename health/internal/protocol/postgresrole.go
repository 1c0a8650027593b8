package protocol

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/health/internal/election"
	"github.com/weirlb/weir/health/internal/failure"
)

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
	// Every transaction locks its virtual ID. Only the processes of clients have a database.
	postgresLink = postgresPacket('Q', []byte(`SELECT EXISTS (SELECT FROM pg_catalog.pg_stat_wal_receiver),
EXTRACT(epoch FROM pg_catalog.now() - pg_catalog.pg_last_xact_replay_timestamp()),
EXISTS (SELECT FROM pg_catalog.pg_lock_status() l, pg_catalog.pg_stat_get_activity(l.pid) a
WHERE l.locktype = 'virtualxid' AND l.pid <> pg_catalog.pg_backend_pid() AND a.datid IS NOT NULL)`+"\x00"))
)

func (p postgresLogin) standing(d dialog) (election.Standing, error) {
	a, err := d.prefer(postgresRole)
	if a.unsupported {
		return p.standingWithoutPositions(d, a.refusal)
	}
	if err != nil {
		return election.Standing{}, err
	}
	if len(a.rows) != 1 || len(a.rows[0]) != 4 {
		return election.Standing{}, fmt.Errorf("answer of %d rows to the question for the role", len(a.rows))
	}
	row := a.rows[0]
	st := election.Standing{Role: failure.Primary, Lag: -1}
	if row[0] == "t" {
		st.Role = failure.Replica
	}
	if len(row[1]) >= 8 {
		timeline, _ := strconv.ParseUint(row[1][:8], 16, 32) // 0 if it is none
		st.Lineage.Timeline = uint32(timeline)
	}
	st.Position = postgresPosition(row[2])
	st.Lag = postgresSeconds(row[3])
	if st.Role == failure.Primary {
		if err := p.addStandbys(&st, d); err != nil {
			return st, err
		}
	}
	err = p.addOrigin(&st, d)
	if err == nil && st.Role == failure.Primary {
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

// addStandbys adds where a primary was promoted, and whether it has standbys.
func (p postgresLogin) addStandbys(st *election.Standing, d dialog) error {
	a, err := d.try(postgresStandbys)
	if a.refusal != nil {
		warn(st, "user %s cannot see the standbys, so a promoted server with far older data would take over: "+
			"grant it SELECT ON pg_stat_replication, pg_replication_slots", p.user)
	}
	if len(a.rows) == 1 && len(a.rows[0]) == 2 {
		st.ForkedAt = cmp.Or(postgresPosition(a.rows[0][0]), st.Position)
		st.Feeds = a.rows[0][1] == "t"
	}
	return err
}

// addOrigin adds the system of a server, and for a standby its link and the timeline that it follows.
func (p postgresLogin) addOrigin(st *election.Standing, d dialog) error {
	if err := addInstance(st, d, postgresInstance); err != nil {
		return err
	}
	if st.Role == failure.Replica {
		a, err := d.try(postgresLink)
		if err != nil {
			return err
		}
		if a.refusal != nil {
			st.Stalled = lagUnknown()
			warn(st, "user %s cannot see the link to the primary, so the check cannot detect broken replication: "+
				"grant it SELECT ON pg_stat_wal_receiver", p.user)
		}
		if len(a.rows) == 1 && len(a.rows[0]) == 3 {
			st.InTransaction = a.rows[0][2] == "t"
			st.Link, st.Age = election.LinkDown, max(postgresSeconds(a.rows[0][1]), 0)
			if a.rows[0][0] == "t" {
				st.Link = election.LinkUp
			}
		}
	}
	a, err := d.try(postgresSystem)
	if a.refusal != nil {
		st.NoIdentity = true
		warn(st, "user %s cannot read the system identifier, so the check cannot compare the server's data: "+
			"grant it EXECUTE ON FUNCTION pg_control_system(), pg_control_checkpoint()", p.user)
	}
	if err != nil || len(a.rows) != 1 || len(a.rows[0]) != 2 {
		return err
	}
	system, checkpointTimeline := a.rows[0][0], a.rows[0][1]
	st.Identity = election.Fingerprint(system)
	st.Lineage.System = st.Identity
	if st.Role == failure.Replica {
		st.Sources = []uint64{election.Fingerprint(system + "/" + checkpointTimeline)}
		return nil
	}
	st.ID = election.Fingerprint(fmt.Sprint(system, "/", st.Lineage.Timeline))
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
			a.refusal = cmp.Or(e.outage(true), fmt.Errorf("%w: PostgreSQL error %s: %s", failure.ErrRoleUnknown, e.code, failure.Quoted(e.message)))
			a.unsupported = e.unsupported()
			if e.failure() != nil {
				a.refusal = failure.Stopping(e.failure().Error())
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
