package health

import "strings"

// gtidOrigins has a server's GTIDs by origin. In their total, a replica's local transactions can hide missing ones.
type gtidOrigins struct {
	all map[string]uint64 // MySQL: the count by UUID; MariaDB: the last sequence number by domain and server ID
	own []string          // the keys of the transactions that the server has written itself
}

// lacks reports whether transactions are missing that another server has written.
func (g gtidOrigins) lacks(writer gtidOrigins) bool {
	for _, origin := range writer.own {
		if g.all[origin] < writer.all[origin] {
			return true
		}
	}
	return false
}

func mysqlOrigins(set, uuid string) gtidOrigins {
	g := gtidOrigins{all: make(map[string]uint64), own: []string{uuid}}
	for source := range strings.SplitSeq(set, ",") {
		origin, _, _ := strings.Cut(strings.TrimSpace(source), ":")
		g.all[origin] += countMySQLGTIDs(source)
	}
	return g
}

// mariaDBOrigins counts only the last transaction of a domain as the server's own, because replicas may show no other.
func mariaDBOrigins(variables map[string]string) gtidOrigins {
	g := gtidOrigins{all: make(map[string]uint64)}
	for _, name := range []string{"gtid_current_pos", "gtid_slave_pos", "gtid_binlog_state"} {
		for gtid := range strings.SplitSeq(variables[name], ",") {
			origin := gtid[:strings.LastIndexByte(gtid, '-')+1]
			g.all[origin] = max(g.all[origin], countMariaDBGTIDs(gtid))
			if name == "gtid_current_pos" && strings.HasSuffix(origin, "-"+variables["server_id"]+"-") {
				g.own = append(g.own, origin)
			}
		}
	}
	return g
}
