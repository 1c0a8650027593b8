//go:build system && !race

package clustertest

import (
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func (o *office) startRedis(host string, args ...string) {
	o.hosts[host].Start("redis-server", append(args, "--protected-mode", "no"), nil,
		func(p *weirtest.Process) bool { return strings.Contains(p.Log(), "Ready to accept") })
}

// TestMistakesOnANetwork continues TestMistakesInFlags of cmd/weir.
func TestMistakesOnANetwork(t *testing.T) {
	t.Parallel()
	const cluster = "--from tcp://:6379 --key-file cluster.key --join lb1 --vip "
	for name, tt := range map[string]struct{ flags, want string }{
		"no password":                  {"--from redis://:6379", "password"},
		"own address as virtual IP":    {cluster + "192.0.2.22", "delete it there"},
		"virtual IP in another subnet": {cluster + "198.51.100.10", "set cluster.addresses.interface"},
		"virtual IP of another host":   {cluster + "192.0.2.23", "member of the cluster uses it"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newOffice(t, "db1", "lb1")
			o.startRedis("db1", "--requirepass", "right")
			p := o.start("lb1", "bin/weir proxy --to db1 "+tt.flags)
			o.expect("lb1", "bin/weir status", tt.want)
			p.Kill()
		})
	}
}

// TestProxiesSideBySide chains two proxies on one host: the second adds TLS, and the first removes it.
func TestProxiesSideBySide(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "db1", "lb1")
	o.env = []string{"STATE_DIRECTORY=" + t.TempDir(), "SUDO_USER="}
	o.startRedis("db1")
	o.start("lb1", "bin/weir proxy --from rediss://127.0.0.1:6380 --to db1")
	o.expect("lb1", "redis-cli -p 6380 --tls PING; bin/weir errors", "does not trust weir's certificate")
	o.expect("lb1", "bin/weir trust --print > ca.pem; redis-cli -p 6380 --tls --cacert ca.pem PING", "PONG")

	o.start("lb1", "bin/weir proxy --from redis://:6379 --to 'rediss://127.0.0.1:6380?ssl_ca_certs=ca.pem'")
	o.expect("client", "redis-cli -h 192.0.2.22 PING", "PONG")
	o.expect("lb1", "bin/weir status", "at 127.0.0.1:9901, with redis on 127.0.0.1:6380")
	o.expect("lb1", "bin/weir status --admin.address 127.0.0.1:9902", ":6379\n")
	o.expect("lb1", "timeout 30 bin/weir proxy --from tcp://:6379 --to 192.0.2.21", "choose another port with --from")
}
