package simulation

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// database is the replication state of a server.
type database struct {
	source   *server // nil if it is no replica
	detached bool    // its replication is broken
	readOnly bool    // MySQL: although it is no replica
	identity int
	position int
	history  int // PostgreSQL's timeline, or the replication ID of Redis
	parent   int // the history before a promotion or a restart
	forkedAt int
	promoted bool // since its start
	started  time.Duration
}

func (s *server) isOnline() bool {
	return s.state != stopped && s.state != frozen && !s.is(cutOff, nil) && !s.is(unreachable, nil)
}

func (s *server) replicates() bool {
	return s.source != nil && !s.detached && s.isOnline() && s.source.isOnline() &&
		s.identity == s.source.identity && s.position <= s.source.position
}

func (s *server) replicas() (n int) {
	for _, other := range s.servers {
		if other.source == s && other.replicates() {
			n++
		}
	}
	return n
}

// replicate commits a transaction on the primary, and copies it.
func (w *world) replicate() {
	if p := w.primary; p != nil && p.isOnline() && !p.readOnly {
		p.position++
	}
	for _, s := range w.servers {
		if s.replicates() {
			s.position, s.history = s.source.position, s.source.history
		}
	}
}

func (s *server) beginHistory() {
	s.histories++
	s.parent, s.history, s.forkedAt = s.history, s.histories, s.position
}

func (s *server) restartDatabase() {
	s.started, s.promoted = s.now(), false
	if s.kind == redis && s.source == nil {
		s.beginHistory()
	}
}

func (s *server) promote() {
	s.logf("%s is promoted", s.name)
	s.source, s.promoted = nil, true
	s.beginHistory()
}

// follow rebuilds a server as a replica.
func (s *server) follow(source *server) {
	s.logf("%s replicates from %s", s.name, source.name)
	s.database = database{
		source: source, identity: source.identity, position: source.position, history: source.history,
		started: s.started,
	}
}

func (s *server) uptime() int { return int((s.now() - s.started) / second) }

// instance identifies the running instance.
func (s *server) instance() string { return fmt.Sprint(s.name, s.started) }

func either[T any](condition bool, yes, no T) T {
	if condition {
		return yes
	}
	return no
}

func speakRedis(s *server, st *stream, request string) (response string, closes bool) {
	switch {
	case st.loggedIn:
	case s.state == full:
		return "-ERR max number of clients reached\r\n", true
	case s.state == rejecting:
		return "-NOAUTH Authentication required.\r\n", false
	}
	st.loggedIn = true
	info := fmt.Sprintf("uptime_in_seconds:%d\r\nrun_id:%s\r\n", s.uptime(), s.instance())
	switch asksRole := strings.Contains(request, "ROLE"); {
	case strings.Contains(request, "PING"):
		return "+PONG\r\n", false
	case asksRole && s.source == nil:
		return fmt.Sprintf("*3\r\n+master\r\n:%d\r\n*0\r\n", s.position), false
	case asksRole:
		return fmt.Sprintf("*5\r\n+slave\r\n+%s\r\n:%d\r\n+%s\r\n:%d\r\n", s.source.addr.Addr(), s.kind.port,
			either(s.replicates(), "connected", "connect"), s.position), false
	case strings.Contains(request, "persistence") && s.state == noWrites:
		info = "rdb_last_bgsave_status:err\r\n"
	case strings.Contains(request, "replication"):
		info = fmt.Sprintf("connected_slaves:%d\r\nmaster_replid:%d\r\nmaster_replid2:%d\r\n"+
			"second_repl_offset:%d\r\nrepl_backlog_first_byte_offset:%d\r\n",
			s.replicas(), s.history, s.parent, s.forkedAt+1, either(s.promoted, 1, s.forkedAt+1))
	}
	return fmt.Sprintf("$%d\r\n%s\r\n", len(info), info), false
}

func speakPostgres(s *server, st *stream, request string) (response string, closes bool) {
	length := func(n int) string { return string(binary.BigEndian.AppendUint32(nil, uint32(n))) }
	packet := func(kind, body string) string { return kind + length(len(body)+4) + body }
	flag := func(b bool) string { return either(b, "t", "f") }
	lsn := func(position int) string { return fmt.Sprintf("0/%X", position<<10) }
	var row []string
	switch {
	case request[0] == 'X':
		return "", true
	case !st.loggedIn && len(request) == 8:
		return "N", false // no TLS
	case !st.loggedIn:
		if code := map[state]string{full: "53300", rejecting: "28P01", stopping: "57P03"}[s.state]; code != "" {
			return packet("E", "SFATAL\x00C"+code+"\x00M"+string(s.state)+"\x00\x00"), true
		}
		st.loggedIn = true
		return packet("R", length(0)) + packet("Z", "I"), false
	case strings.Contains(request, "pg_is_in_recovery"):
		file := either(s.source == nil, fmt.Sprintf("%08X", s.history), "")
		row = []string{flag(s.source != nil), file, lsn(s.position), "0"}
	case strings.Contains(request, "default_transaction_read_only"):
		row = []string{flag(s.state == noWrites), "f"}
	case strings.Contains(request, "pg_postmaster_start_time"):
		row = []string{s.instance()}
	case strings.Contains(request, "system_identifier"):
		row = []string{strconv.Itoa(s.identity), strconv.Itoa(s.history)}
	case strings.Contains(request, "pg_stat_replication"):
		row = []string{either(s.promoted, lsn(s.forkedAt), ""), flag(s.replicas() > 0)}
	case strings.Contains(request, "pg_stat_wal_receiver"):
		row = []string{flag(s.replicates()), "0", "f"}
	}
	body := length(len(row))[2:]
	for _, value := range row {
		body += length(len(value)) + value
	}
	return packet("D", body) + packet("Z", "I"), false
}

func speakMySQL(s *server, st *stream, request string) (response string, closes bool) {
	switch {
	case request == "" && s.state == full:
		return mysqlPacket(0, "\xff\x10\x04Too many connections"), true
	case request == "":
		return mysqlPacket(0, "\x0a8.4.0\x00....noncenon\x00\x00\x82...\x08\x00\x15..........cenoncenonce\x00"), false
	case !st.loggedIn && s.state == rejecting:
		return mysqlPacket(2, "\xff\x15\x04#28000Access denied"), true
	case !st.loggedIn:
		st.loggedIn = true
		return mysqlPacket(2, "\x00"), false
	case request[4] == 1:
		return "", true
	case strings.Contains(request, "GLOBAL VARIABLES"):
		return mysqlResult(2, "name", "value", "read_only", either(s.source != nil || s.readOnly, "ON", "OFF"),
			"server_id", s.name[1:], "server_uuid", s.uuid(), "gtid_mode", "ON"), false
	case strings.Contains(request, "GLOBAL STATUS"):
		return mysqlResult(2, "name", "value", "Uptime", strconv.Itoa(s.uptime())), false
	case strings.Contains(request, "UUID_SHORT"):
		return mysqlResult(1, "instance", s.instance()), false
	case strings.Contains(request, "gtid_executed"):
		return mysqlResult(1, "set", fmt.Sprintf("%d:1-%d", s.identity, s.position)), false
	case strings.Contains(request, "REPLICA STATUS") && s.source != nil:
		return mysqlResult(5,
			"Replica_IO_Running", "Replica_SQL_Running", "Source_Server_Id", "Source_UUID", "Seconds_Behind_Source",
			either(s.replicates(), "Yes", "Connecting"), "Yes", s.source.name[1:], s.source.uuid(),
			either(s.replicates(), "0", "")), false
	}
	return mysqlResult(1, "empty"), false
}

func (s *server) uuid() string { return s.name + "-" + strconv.Itoa(s.identity) }

func mysqlPacket(sequence byte, body string) string {
	return string([]byte{byte(len(body)), 0, 0, sequence}) + body
}

// mysqlResult encodes a table, whose first row has the names of the columns.
func mysqlResult(columns int, cells ...string) string {
	row := func(values ...string) (body string) {
		for _, v := range values {
			body += string(rune(len(v))) + v
		}
		return mysqlPacket(1, body)
	}
	result, end := mysqlPacket(1, string(rune(columns))), mysqlPacket(1, "\xfe")
	for _, name := range cells[:columns] {
		result += row("", "", "", "", name, "")
	}
	result += end
	for values := range slices.Chunk(cells[columns:], columns) {
		result += row(values...)
	}
	return result + end
}
