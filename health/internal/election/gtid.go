package election

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// GTIDOrigins has a server's GTIDs by origin. In their total, a replica's local transactions can hide missing ones.
type GTIDOrigins struct {
	All map[string]uint64 // MySQL: the count by UUID; MariaDB: the last sequence number by domain and server ID
	Own []string          // the keys of the transactions that the server has written itself
}

// lacks reports whether transactions are missing that another server has written.
func (g GTIDOrigins) lacks(writer GTIDOrigins) bool {
	for _, origin := range writer.Own {
		if g.All[origin] < writer.All[origin] {
			return true
		}
	}
	return false
}

// includes reports whether another server has written transactions, and none of them is missing.
func (g GTIDOrigins) includes(writer GTIDOrigins) bool {
	wrote := slices.ContainsFunc(writer.Own, func(origin string) bool { return writer.All[origin] > 0 })
	return wrote && !g.lacks(writer)
}

// disjoint reports whether two servers both have transactions, but none from the same origin.
func (g GTIDOrigins) disjoint(o GTIDOrigins) bool {
	var own, other bool
	for origin, n := range g.All {
		if n > 0 && o.All[origin] > 0 {
			return false
		}
		own = own || n > 0
	}
	for _, n := range o.All {
		other = other || n > 0
	}
	return own && other
}

func MySQLOrigins(set, uuid string) GTIDOrigins {
	g := GTIDOrigins{All: make(map[string]uint64), Own: []string{uuid}}
	for source := range strings.SplitSeq(set, ",") {
		origin, _, _ := strings.Cut(strings.TrimSpace(source), ":")
		g.All[origin] += CountMySQLGTIDs(source)
	}
	return g
}

// MariaDBOrigins counts only the last transaction of a domain as the server's own, because replicas may show no other.
func MariaDBOrigins(variables map[string]string) GTIDOrigins {
	g := GTIDOrigins{All: make(map[string]uint64)}
	for _, name := range []string{"gtid_current_pos", "gtid_slave_pos", "gtid_binlog_state"} {
		for gtid := range strings.SplitSeq(variables[name], ",") {
			origin := gtid[:strings.LastIndexByte(gtid, '-')+1]
			g.All[origin] = max(g.All[origin], CountMariaDBGTIDs(gtid))
			if name == "gtid_current_pos" && strings.HasSuffix(origin, "-"+variables["server_id"]+"-") {
				g.Own = append(g.Own, origin)
			}
		}
	}
	return g
}

// CountMariaDBGTIDs adds up the sequence numbers in a position such as "0-1-70,1-2-5".
func CountMariaDBGTIDs(position string) (n uint64) {
	for gtid := range strings.SplitSeq(position, ",") {
		n += ParseCount(gtid[strings.LastIndexByte(gtid, '-')+1:])
	}
	return n
}

// CountMySQLGTIDs returns the size of a set such as "UUID:1-70:72,UUID:tag:1-5".
func CountMySQLGTIDs(set string) (n uint64) {
	for source := range strings.SplitSeq(set, ",") {
		for _, interval := range strings.Split(source, ":")[1:] {
			from, to, _ := strings.Cut(interval, "-")
			first, last := ParseCount(from), ParseCount(cmp.Or(to, from))
			if first > 0 && last >= first {
				n += last - first + 1
			}
		}
	}
	return n
}

// ParseCount returns 0 for anything but a number.
func ParseCount(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		return 0
	}
	return n
}
