package health

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

var (
	// SHOW VARIABLES would cut the set off after 1,024 characters.
	mysqlGTIDs = mysqlQuery("SELECT IF(LENGTH(@@global.gtid_executed) < 200000, @@global.gtid_executed, '')")
	mysqlGroup = mysqlQuery("SELECT member_id, member_state FROM performance_schema.replication_group_members")
)

// galeraEvidence interprets the status of a Galera server.
func galeraEvidence(status, variables map[string]string) (e evidence) {
	if uuid := status["wsrep_cluster_state_uuid"]; strings.Trim(uuid, "0-") != "" {
		e.identity = fingerprint(uuid)
	}
	e.instance = fingerprint(status["wsrep_gcomm_uuid"])
	e.transactions = parseCount(status["wsrep_last_committed"])
	if status["wsrep_cluster_status"] == "Primary" {
		e.members, _ = strconv.Atoi(status["wsrep_cluster_size"]) // 0 = unknown
	}
	// wsrep_desync alone only turns flow control off.
	onlyDesynced := variables["wsrep_desync"] == "ON" && status["wsrep_desync_count"] == "1"
	e.donor = status["wsrep_local_state"] == galeraDonor && !onlyDesynced
	e.waiting = parseCount(status["Threads_running"]) > 1 || parseCount(status["wsrep_local_recv_queue"]) > 0
	return e
}

// addEvidence adds the evidence of a server without Galera. channels is its replication status.
func (p mysqlAccount) addEvidence(st *standing, d dialog, variables map[string]string, channels answer) error {
	st.instance = fingerprint(variables["server_uuid"])
	st.transactions = max(countMariaDBGTIDs(variables["gtid_binlog_pos"]), countMariaDBGTIDs(variables["gtid_current_pos"]))
	st.gtids = mariaDBOrigins(variables)
	if strings.HasPrefix(variables["gtid_mode"], "ON") {
		a, err := d.try(mysqlGTIDs)
		if err != nil {
			return err
		}
		if len(a.rows) == 1 && len(a.rows[0]) == 1 {
			st.transactions = countMySQLGTIDs(a.rows[0][0])
			st.gtids = mysqlOrigins(a.rows[0][0], variables["server_uuid"])
		}
	}
	st.outside = st.role == Primary && !st.replicates
	unconfigured := channels.refusal == nil && len(channels.rows) == 0 && variables["innodb_read_only"] != "ON"
	st.standalone = st.outside || st.multiPrimary || unconfigured

	name := variables["group_replication_group_name"]
	if name == "" {
		return nil
	}
	a, err := d.try(mysqlGroup)
	if err != nil {
		return err
	}
	if a.refusal != nil {
		st.evidence = evidence{}
		st.warning = fmt.Sprintf("user %s cannot see the members of the group, so a primary without a majority keeps its "+
			"clients: grant it SELECT ON performance_schema.replication_group_members", p.user)
		return nil
	}
	st.identity = fingerprint(name)
	st.standalone = st.standalone && st.role == Primary // a member needs no channel to catch up
	st.addGroup(a.pairs(), variables["server_uuid"])
	return nil
}

// addGroup adds a server's view of its group: the state of each member.
func (st *standing) addGroup(states map[string]string, self string) {
	reachable := 0
	for _, state := range states {
		if state == "ONLINE" || state == "RECOVERING" {
			reachable++
		}
	}
	own := cmp.Or(states[self], "OFFLINE")
	st.outside = own != "ONLINE" && (st.outside || st.multiPrimary)
	switch {
	case own != "ONLINE" && st.link == linkUp: // an asynchronous replica with the group's settings
	case own != "ONLINE":
		st.broken = "its state in the group is " + quoted(own)
	case 2*reachable <= len(states):
		st.minority = true
		st.broken = "it cannot reach a majority of its group"
	default:
		st.members = len(states)
	}
}

// countMariaDBGTIDs adds up the sequence numbers in a position such as "0-1-70,1-2-5".
func countMariaDBGTIDs(position string) (n uint64) {
	for gtid := range strings.SplitSeq(position, ",") {
		n += parseCount(gtid[strings.LastIndexByte(gtid, '-')+1:])
	}
	return n
}

// countMySQLGTIDs returns the size of a set such as "UUID:1-70:72,UUID:tag:1-5".
func countMySQLGTIDs(set string) (n uint64) {
	for source := range strings.SplitSeq(set, ",") {
		for _, interval := range strings.Split(source, ":")[1:] {
			from, to, _ := strings.Cut(interval, "-")
			first, last := parseCount(from), parseCount(cmp.Or(to, from))
			if first > 0 && last >= first {
				n += last - first + 1
			}
		}
	}
	return n
}

// parseCount returns 0 for anything but a number.
func parseCount(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		return 0
	}
	return n
}
