package protocol

import (
	"strings"

	"github.com/weirlb/weir/health/internal/election"
)

// These queries identify a running instance, with the same result at each of its addresses. They need no privilege.
var (
	postgresInstance = postgresPacket('Q',
		[]byte("SELECT EXTRACT(epoch FROM pg_catalog.pg_postmaster_start_time())\x00"))
	// The upper bits of UUID_SHORT are the time at which the server has started.
	mysqlInstance = mysqlQuery("SELECT CONCAT_WS(' ', UUID_SHORT() >> 24, @@server_id, @@hostname, @@port, @@datadir)")
)

// addInstance sets Standing.Run to the result of a query, unless the server refuses the query.
func addInstance(st *election.Standing, d dialog, query []byte) error {
	a, err := d.try(query)
	if len(a.rows) == 1 && len(a.rows[0]) == 1 {
		st.Run = election.Fingerprint(a.rows[0][0])
	}
	return err
}

// addRedisInstance identifies the running instance. It also adds when a master has started, if its backlog does not
// tell a promotion from a restart.
func addRedisInstance(st *election.Standing, d dialog) error {
	a, err := d.try(redisCommand("INFO", "server"))
	if len(a.rows) != 1 || len(a.rows[0]) != 1 {
		return err
	}
	fields := redisFields(a.rows[0][0])
	st.Run = election.Fingerprint(strings.Trim(fields["run_id"], "0"))
	st.Sharded = fields["redis_mode"] == "cluster" || fields["server_mode"] == "cluster" // the latter is Valkey's
	if st.Parent != 0 && !st.PromotedLive {
		st.Started = startTime(fields["uptime_in_seconds"])
	}
	return err
}
