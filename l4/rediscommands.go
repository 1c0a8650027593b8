package l4

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/l4/peek"
)

// refusedWhileLoading is the sorted list of PING and the data commands that lack the flag "loading" in Redis's COMMAND.
// It has no command with subcommands, because their flags differ.
var refusedWhileLoading = strings.Fields(`
	append bitcount bitfield bitfield_ro bitop bitpos blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin
	copy dbsize decr decrby del dump eval eval_ro evalsha evalsha_ro exists expire expireat expiretime fcall fcall_ro
	flushall flushdb geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro
	geosearch geosearchstore get getbit getdel getex getrange getset hdel hexists hget hgetall hincrby hincrbyfloat
	hkeys hlen hmget hmset hrandfield hscan hset hsetnx hstrlen hvals incr incrby incrbyfloat keys lcs lindex linsert
	llen lmove lmpop lpop lpos lpush lpushx lrange lrem lset ltrim mget migrate move mset msetnx persist pexpire
	pexpireat pexpiretime pfadd pfcount pfmerge ping psetex pttl randomkey rename renamenx restore rpop rpoplpush
	rpush rpushx sadd scan scard sdiff sdiffstore set setbit setex setnx setrange sinter sintercard sinterstore
	sismember smembers smismember smove sort sort_ro spop srandmember srem sscan strlen substr sunion sunionstore
	swapdb touch ttl type unlink xack xadd xautoclaim xclaim xdel xlen xpending xrange xread xreadgroup xrevrange
	xsetid xtrim zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard zinterstore zlexcount zmpop zmscore
	zpopmax zpopmin zrandmember zrange zrangebylex zrangebyscore zrangestore zrank zrem zremrangebylex
	zremrangebyrank zremrangebyscore zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion
	zunionstore`)

// countRefusedCommands returns the number of commands in b if a loading Redis refuses all of them, and otherwise zero.
// The error is peek.ErrShort if that depends on further bytes.
func countRefusedCommands(b []byte) (int, error) {
	for count := 1; ; count++ {
		words, rest, err := cutRedisLength(b, '*')
		if words == 0 {
			return 0, err
		}
		for i := range words {
			var word []byte
			if word, rest, err = cutRedisWord(rest); word == nil {
				return 0, err
			}
			if i == 0 && !isRefusedWhileLoading(word) {
				return 0, nil
			}
		}
		if b = rest; len(b) == 0 {
			return count, nil
		}
	}
}

func isRefusedWhileLoading(name []byte) bool {
	_, found := slices.BinarySearch(refusedWhileLoading, strings.ToLower(view(name)))
	return found
}

// cutRedisWord removes a bulk string. word is nil if the string is malformed or incomplete.
func cutRedisWord(b []byte) (word, rest []byte, err error) {
	n, rest, err := cutRedisLength(b, '$')
	switch {
	case rest == nil:
		return nil, nil, err
	case len(rest) < n+len("\r\n"):
		return nil, nil, peek.ErrShort
	}
	return rest[:n], rest[n+len("\r\n"):], nil
}

// cutRedisLength removes a line such as "*3" or "$5". rest is nil if the line is malformed or incomplete.
func cutRedisLength(b []byte, kind byte) (n int, rest []byte, err error) {
	if len(b) > 0 && b[0] != kind {
		return 0, nil, nil
	}
	line, rest, complete := bytes.Cut(b, []byte("\r\n"))
	if !complete {
		return 0, nil, peek.ErrShort
	}
	length, err := strconv.ParseUint(view(line[1:]), 10, 30)
	if err != nil {
		return 0, nil, nil
	}
	return int(length), rest, nil
}
