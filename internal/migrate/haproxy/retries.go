package haproxy

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/weirlb/weir/internal/migrate"
)

// maxRetries is the highest value of connect.retries.
const maxRetries = 16

func (b *backend) redispatches() bool {
	return b.has("option redispatch") && b.value("option redispatch") != "0"
}

// addRetries translates what follows a failed connection attempt.
func (b *backend) addRetries(lb *migrate.Map, isHTTP bool) {
	timeout := b.duration("timeout connect")
	retries := b.number("retries", 3, migrate.MaxCount)
	same := b.retriesOnSameServer(lb, retries)
	connect := migrate.Of("timeout", timeout).SetUnless("retries", min(retries, maxRetries), 2)
	connect.Add("noResend", isHTTP)
	lb.Set("connect", connect)
	switch {
	case lb.Get("activeStandby") != nil: // it waits longer by default
	case same == 0, retries > maxRetries && b.isSingle():
		pause := min(time.Second, cmp.Or(timeout, time.Second))
		lb.Add("holdFor", min(time.Duration(retries)*pause, time.Hour))
	default:
		connect.Set("sameServer", min(same, maxRetries))
		lb.Comment("connect", "Like HAProxy, sameServer retries a server that fails. Remove it to try another server at once.")
		if retries > maxRetries {
			b.lose(b.last("retries"), "weir retries a server at most 16 times")
		}
	}
}

// retriesOnSameServer returns how many retries precede HAProxy's choice of another server.
func (b *backend) retriesOnSameServer(lb *migrate.Map, retries int) int {
	regular := slices.DeleteFunc(slices.Clone(b.servers), func(s server) bool { return s.has("backup") })
	interval, _ := strconv.Atoi(cmp.Or(b.value("option redispatch"), "-1"))
	switch {
	case !b.redispatches(), b.isSingle():
		return retries
	case lb.Get("strategy") == "maglev" && b.value("hash-type") != "consistent": // the hash selects it again
		return retries
	case !hasAffinity(lb) && (lb.Get("strategy") != "first" || len(regular) < 2): // any usable server may get the client
		return 0
	case interval > 0:
		return min(interval-1, retries)
	}
	return max(retries+interval, 0)
}
