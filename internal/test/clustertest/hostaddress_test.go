//go:build system && !race

package clustertest

import (
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestStartWithTentativeAddress(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]string{
		"join":       `cluster: {join: ["[fd00::1]:7946"], keyFile: cluster.key}`,
		"bind":       `cluster: {bind: "[fd00::1]:7946", keyFile: cluster.key}`,
		"admin":      `admin: {address: "[fd00::1]:9901"}`,
		"entrypoint": `listen: {db: {address: "[fd00::1]:7000", servers: ["127.0.0.1:7001"]}}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newOffice(t, "lb1")
			o.expect("lb1", "echo '"+config+"' | tee weir.yaml", "fd00")
			// Without a carrier, the address stays tentative.
			weirtest.Run(o.on("lb1"), "sh", "-ec", "ip link add late up type veth peer name switch; "+
				"sysctl -qw net.ipv6.conf.late.accept_dad=1; ip address add fd00::1/64 dev late")
			args := []string{"-c", `cd "$0"; STATE_DIRECTORY=$0 exec bin/weir run weir.yaml`, o.dir}
			p := o.hosts["lb1"].Start("sh", args, nil, func(p *weirtest.Process) bool { return strings.Contains(p.Log(), "tentative") })
			weirtest.Run(o.on("lb1"), "ip", "link", "set", "switch", "up")
			weirtest.Eventually(t, soon, func() bool { return strings.Contains(p.Log(), "msg=serving") }, "weir serves")
		})
	}
}

func TestRenumberedOwnerRejoins(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "db1", "lb1", "lb2")
	db := o.hosts["db1"].Serve(7000, weirtest.WhoWhenAsked("b1")) // in a subnet that is not renumbered
	o.startTier("bin/weir proxy --from tcp://:7000 --to "+db.Addr+" --vip 192.0.2.10 --join 192.0.2.22,192.0.2.23 "+
		"--key-file cluster.key", "lb1", "lb2")
	o.expect("lb1", "bin/weir cluster move lb1", "192.0.2.10 is on lb1")
	conn, err := o.hosts["client"].Dial(t.Context(), "tcp", "192.0.2.10:7000")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	weirtest.Run(o.on("lb1"), "sh", "-ec", "ip address del 192.0.2.22/24 dev eth0; ip address add 192.0.2.32/24 dev eth0")
	o.expect("lb2", "bin/weir cluster nodes | grep alive", "192.0.2.32:7946")
	o.expect("lb1", "bin/weir cluster move lb2", "192.0.2.10 is on lb2")
	if err := request(conn, soon); err != nil {
		t.Error(err)
	}
}
