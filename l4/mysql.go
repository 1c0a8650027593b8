package l4

import (
	"errors"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
)

// inspectMySQLLogin waits for a client's login inside TLS: servers block the address of those who connect and do not log in.
func (c *downstreamConn) inspectMySQLLogin(held []byte) (done bool) {
	login, _, _, err := peek.MySQLPacket(held)
	switch {
	case errors.Is(err, peek.ErrShort):
		return false
	case err != nil || len(login) == 0:
		c.fail(accesslog.Client, accesslog.MalformedHello, err)
		return true
	}
	c.worker.loop.Disarm(&c.client.Timer)
	c.pick(time.Now())
	return true
}

// waitsForMySQL reports whether a MySQL client waits for a server, and none takes it. It gets an error message, as from a server that stops.
func (c *downstreamConn) waitsForMySQL(reason accesslog.Reason, last phase) bool {
	if !lacksServer[reason] || last >= relaying || c.tls == accesslog.Passthrough || c.upstreamState == nil || c.Pool == nil || c.mysqlAnswered() {
		return false
	}
	return c.Pool.Options().MySQL || c.settings.StartTLS == peek.MySQL
}

// joinsMySQL reports whether weir takes part in the login. If the client's TLS is passed through, it cannot.
func (c *downstreamConn) joinsMySQL() bool {
	if c.settings.StartTLS == peek.MySQL {
		return c.tls == accesslog.Terminated
	}
	o := c.Pool.Options()
	return o.MySQL && c.tls != accesslog.Passthrough && (o.TLS != nil || o.HoldFor > 0)
}

// mysqlMaxPacket is the largest packet that weir announces to MySQL in place of the client, which then says it itself.
const mysqlMaxPacket = 1 << 24
