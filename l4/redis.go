package l4

import (
	"bytes"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// redisProtocol tells Redis clients when there is no server.
type redisProtocol struct{}

func (redisProtocol) inspect(*downstreamConn) verdict { return passOn }
func (redisProtocol) connected(*downstreamConn) bool  { return false }
func (redisProtocol) login(*downstreamConn) bool      { return false }

// delaysRefusal waits for complete commands, as a server does.
func (redisProtocol) delaysRefusal(c *downstreamConn) bool {
	if !mayBeRedis(c) {
		return false
	}
	_, err := countRefusedCommands(c.client.Peeked())
	return err != nil
}

// refusal responds like a server that is loading its data. Such a server runs commands such as AUTH, SELECT and
// SUBSCRIBE, and drivers treat an error for them as fatal, so those clients get no message.
func (redisProtocol) refusal(c *downstreamConn, reason accesslog.Reason, _ phase) []byte {
	if !mayBeRedis(c) {
		return nil
	}
	n, _ := countRefusedCommands(c.client.Peeked())
	if n == 0 {
		return nil
	}
	return bytes.Repeat([]byte("-LOADING "+c.refusalText(reason)+"\r\n"), n)
}

func mayBeRedis(c *downstreamConn) bool {
	if c.upstreamState == nil || c.Pool == nil {
		return false
	}
	o := c.Pool.Options()
	return o.Database && !o.MySQL && !o.Postgres
}
