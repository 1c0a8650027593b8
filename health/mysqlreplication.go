package health

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// The first two queries need no privilege, and succeed where a variable does not exist.
var (
	mysqlVariables = mysqlQuery("SHOW GLOBAL VARIABLES WHERE Variable_name IN ('read_only', 'innodb_read_only', 'server_id', " +
		"'server_uuid', 'gtid_mode', 'gtid_binlog_pos', 'gtid_current_pos', 'group_replication_group_name', 'wsrep_desync', " +
		"'gtid_slave_pos', 'gtid_binlog_state', " +
		"'group_replication_single_primary_mode', 'wsrep_on', 'wsrep_sst_donor_rejects_queries', 'wsrep_reject_queries')")
	mysqlStatus = mysqlQuery("SHOW GLOBAL STATUS WHERE Variable_name IN ('Slave_running', 'Slaves_running', 'Slaves_connected', 'Uptime', " +
		"'wsrep_cluster_state_uuid', 'wsrep_gcomm_uuid', 'wsrep_cluster_size', 'wsrep_last_committed', 'wsrep_desync_count', " +
		"'Innodb_lsn_current', 'Innodb_os_log_written', " +
		"'Threads_running', 'wsrep_local_recv_queue', 'wsrep_local_state', 'wsrep_local_state_comment', 'wsrep_cluster_status')")
	mysqlReplica   = mysqlQuery("SHOW REPLICA STATUS")
	mysqlSlave     = mysqlQuery("SHOW SLAVE STATUS")      // before MySQL 8.0.22
	mysqlAllSlaves = mysqlQuery("SHOW ALL SLAVES STATUS") // MariaDB, whose other statements omit named connections
)

func (p mysqlAccount) standing(d dialog) (standing, error) {
	a, err := d.ask(mysqlVariables)
	if err != nil {
		return standing{}, err
	}
	variables := a.pairs()
	if a, err = d.try(mysqlStatus); err != nil {
		return standing{}, err
	}
	status := a.pairs()
	st := standing{role: Primary, lag: -1, id: fingerprint(variables["server_id"])}
	st.started = startTime(status["Uptime"])
	st.redo = parseRedoRange(status)
	if variables["read_only"] != "OFF" || variables["innodb_read_only"] == "ON" {
		st.role = Replica
	}
	if variables["wsrep_on"] == "ON" {
		st.evidence = galeraEvidence(status, variables)
		st.everywhere, st.fault = st.role == Primary, galeraFault(status, variables)
		if st.everywhere || st.fault != nil || a.refusal != nil {
			return st, a.refusal
		}
	}
	// MariaDB shows every account whether it replicates, though not from where.
	applying, mariaDB := status["Slaves_running"]
	st.replicates = mariaDB && applying != "0"
	st.feeds = cmp.Or(status["Slaves_connected"], "0") != "0"
	if status["Slave_running"] == "ON" {
		st.replicates, st.link = true, linkUp
	}
	if variables["group_replication_single_primary_mode"] == "OFF" && st.role == Primary {
		st.replicates, st.multiPrimary = true, true
	}

	a, err = mysqlChannels(d, mariaDB)
	switch {
	case err != nil:
		return st, err
	case a.refusal == nil:
		st.addChannels(a)
	case p.lag && (st.role == Replica || st.replicates):
		return st, fmt.Errorf("maxLag needs the right to SHOW REPLICA STATUS: %w", a.refusal)
	case !mariaDB:
		st.warning = fmt.Sprintf("user %s cannot see the replication status, so a replica with read_only off looks like a primary: "+
			"grant it REPLICATION CLIENT", p.user)
	}
	// Galera, Group Replication and shared storage, as in Aurora, need no channels.
	needsChannel := variables["wsrep_on"] != "ON" && variables["group_replication_single_primary_mode"] == "" &&
		variables["innodb_read_only"] != "ON"
	st.readOnly = needsChannel && st.role == Replica && (mariaDB || a.refusal == nil)
	if st.readOnly && !st.replicates {
		st.broken = cmp.Or(st.broken, "its replication is stopped or not configured")
	}
	if variables["wsrep_on"] != "ON" {
		err = p.addEvidence(&st, d, variables, a)
	}
	return st, err
}

// mysqlChannels returns a row for each source of a replica.
func mysqlChannels(d dialog, mariaDB bool) (answer, error) {
	if mariaDB {
		return d.try(mysqlAllSlaves)
	}
	a, err := d.try(mysqlReplica)
	if mysqlSyntax(a.refusal) {
		return d.try(mysqlSlave)
	}
	return a, err
}

// addChannels adds the replication status. A server replicates while any thread runs, even if its source is unreachable. Its lag is that
// of the slowest channel; there is none while replication is broken. The channels of Group Replication say nothing about either.
func (st *standing) addChannels(a answer) {
	if len(a.rows) == 0 {
		st.stalled = &RoleError{reason: "replicates from nobody", Serves: true}
	}
	for _, row := range a.rows {
		channel := make(map[string]string, len(row))
		for i, name := range a.columns {
			channel[mysqlTerms.Replace(name)] = row[i]
		}
		if strings.HasPrefix(channel["Channel_Name"], "group_replication_") {
			continue
		}
		st.hasSource = true
		if receiver := channel["Replica_IO_Running"]; cmp.Or(receiver, "No") != "No" || channel["Replica_SQL_Running"] == "Yes" {
			st.replicates = true
			if id := cmp.Or(channel["Source_Server_Id"], "0"); id != "0" {
				st.sources = append(st.sources, fingerprint(id))
			}
			if receiver == "Yes" {
				st.sourceInstance = fingerprint(channel["Source_UUID"])
				st.link = linkUp
			}
		}
		if channel["Replica_IO_Running"] != "Yes" || channel["Replica_SQL_Running"] != "Yes" {
			st.broken = mysqlChannelFault(channel)
			st.halted = st.halted || channel["Replica_SQL_Running"] != "Yes" || channel["Replica_IO_Running"] == "No"
			st.connecting = st.connecting || channel["Replica_IO_Running"] == "Connecting"
		}
		seconds, err := strconv.ParseInt(channel["Seconds_Behind_Source"], 10, 32)
		if err != nil {
			st.stalled = &RoleError{reason: "does not replicate: its threads have stopped or cannot reach the primary", Serves: true}
			continue
		}
		st.lag = max(st.lag, time.Duration(seconds)*time.Second)
	}
}

// mysqlTerms translates the column names of MariaDB and older MySQL versions.
var mysqlTerms = strings.NewReplacer("Slave", "Replica", "Master", "Source")

// Values of wsrep_local_state.
const galeraDonor, galeraSynced = "2", "4"

// galeraFault returns why a node of a Galera cluster must not be used; nil = it may.
func galeraFault(status, variables map[string]string) *RoleError {
	donorRejects, rejects := variables["wsrep_sst_donor_rejects_queries"] == "ON", variables["wsrep_reject_queries"]
	switch state := status["wsrep_local_state"]; {
	case rejects != "" && rejects != "NONE":
		return &RoleError{reason: "is in maintenance: wsrep_reject_queries is " + quoted(rejects)}
	case status["wsrep_cluster_status"] != "Primary":
		return &RoleError{reason: "has lost the Galera cluster: its part is " + quoted(status["wsrep_cluster_status"])}
	case state != galeraSynced && (state != galeraDonor || donorRejects):
		return &RoleError{reason: "is not synced with the Galera cluster: " + quoted(status["wsrep_local_state_comment"]), Serves: state == galeraDonor}
	}
	return nil
}

// mysqlSyntax reports whether a server does not know a statement.
func mysqlSyntax(err error) bool {
	var e *mysqlServerError
	return errors.As(err, &e) && e.code == 1064
}
