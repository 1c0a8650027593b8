package protocol

// MySQL and MariaDB block an address after max_connect_errors aborted handshakes, and only a login resets the count.
// Clients share weir's address, so the longest time between two logins of the check limits how many connections a
// second port monitors may open.

// resetsErrorCount reports whether a Prober or a login logs in to MySQL.
func resetsErrorCount(check any) bool {
	switch c := check.(type) {
	case mysqlProber, mysqlAccount:
		return true
	case roleProber:
		return resetsErrorCount(c.login)
	case *queryProber:
		return resetsErrorCount(c.login)
	case queryLogin:
		return resetsErrorCount(c.login)
	}
	return false
}
