package health

import "strings"

// writesAtRisk begins the warnings of redisWriteWarning.
const writesAtRisk = "Redis may refuse all writes: "

// MayRefuseWrites reports whether Warning is about a primary that passes the check, but may refuse all writes.
func (s Status) MayRefuseWrites() bool { return strings.HasPrefix(s.Warning, writesAtRisk) }

// redisWriteWarning returns why a master may refuse writes, or "". replication is that section of INFO.
func redisWriteWarning(d dialog, replication string) (string, error) {
	if strings.Contains(replication, "min_slaves_good_slaves:0") {
		return writesAtRisk + "it has no current replica, but min-replicas-to-write is set", nil
	}
	a, err := d.try(redisCommand("INFO", "persistence"))
	if err != nil || len(a.rows) != 1 || len(a.rows[0]) != 1 {
		return "", err
	}
	switch info := a.rows[0][0]; {
	case strings.Contains(info, "rdb_last_bgsave_status:err"):
		return writesAtRisk + "its last snapshot has failed", nil
	case strings.Contains(info, "aof_last_write_status:err"):
		return writesAtRisk + "it cannot write its append-only file", nil
	}
	return "", nil
}
