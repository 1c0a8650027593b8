//go:build system && !race

package clustertest

import (
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestProxyPairStaysProtected checks what "No problems." promises for a pair of proxies with an open connection.
func TestProxyPairStaysProtected(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "db1", "lb1", "lb2")
	weirtest.ServeAt(o.on("db1"), "192.0.2.21:7000", weirtest.WhoWhenAsked("b1"))
	o.startTier("bin/weir proxy --from tcp://:7000 --to 192.0.2.21 --vip 192.0.2.10 --join lb1,lb2 --key-file cluster.key "+
		"--keep-connections", "lb1", "lb2")
	o.expect("lb1", "bin/weir cluster move lb1", "192.0.2.10 is on lb1")
	o.expect("lb2", "ip address show eth0 | grep -c 192.0.2.10/", "0") // until then, it can get the client
	conn, err := o.hosts["client"].Dial(t.Context(), "tcp", "192.0.2.10:7000")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	weirtest.Await(t, soon, func() string {
		if err := request(conn, soon); err != nil { // a request offloads the connection
			t.Fatal(err)
		}
		if status := weirtest.Run(o.on("lb1"), weirtest.Binary(t), "status"); !strings.Contains(status, "1 on this node") {
			return status
		}
		return ""
	})

	for port, want := range map[int]string{7000: "lb2 has a firewall that blocks port 7000/tcp", 7946: "[not-mirrored]"} {
		const rules = "table inet host { chain in { type filter hook input priority 0; tcp dport %d drop; }; }"
		weirtest.Run(o.on("lb2"), "nft", fmt.Sprintf(rules, port))
		o.expect("lb1", "bin/weir status", want)
		weirtest.Run(o.on("lb2"), "nft", "delete table inet host")
		o.expect("lb1", "bin/weir status", "No problems.")
	}

	// Each process of a proxy has its configuration in another temporary file.
	o.upgrade("lb1")
	o.expect("lb1", "bin/weir status", "1 on this node")
	o.expect("lb1", "bin/weir connections", conn.LocalAddr().String())
}

// upgrade replaces the weir of a host. The new process ends with the test.
func (o *office) upgrade(host string) {
	successor, err := strconv.Atoi(strings.Fields(weirtest.Run(o.on(host), weirtest.Binary(o.t), "upgrade"))[1])
	if err != nil {
		o.t.Fatal(err)
	}
	o.t.Cleanup(func() { _ = syscall.Kill(successor, syscall.SIGKILL) })
}

func TestUpgradeWidensAdminAddress(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "lb1")
	o.expect("lb1", "echo 'admin: {}' | tee weir.yaml", "admin")
	p := o.start("lb1", "bin/weir run weir.yaml")
	reload := fmt.Sprint("bin/weir reload --pid ", p.PID())
	o.expect("lb1", `echo 'admin: {address: "0.0.0.0:9901"}' > weir.yaml; `+reload, "admin.address wait for a restart")
	o.upgrade("lb1")
	o.expect("client", "bin/weir health --admin 192.0.2.21:9901", "ready")
}

func TestPrivateBPFFSIsUnprotected(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "db1", "lb1")
	weirtest.ServeAt(o.on("db1"), "192.0.2.21:7000", weirtest.WhoWhenAsked("b1"))
	const script = `cd "$0"; mount -t tmpfs none /sys/fs/bpf; unset WEIR_BPF_DIR; TMPDIR=$0 exec bin/weir proxy \
--from tcp://:7000 --to 192.0.2.21 --vip 192.0.2.10 --join 192.0.2.22 --key-file cluster.key --keep-connections`
	o.hosts["lb1"].Start("unshare", []string{"--mount", "sh", "-ec", script, o.dir}, nil, func(p *weirtest.Process) bool {
		return strings.Contains(p.Log(), "is on this node now")
	})
	conn, err := o.hosts["client"].Dial(t.Context(), "tcp", "192.0.2.10:7000")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := request(conn, soon); err != nil {
		t.Fatal(err)
	}
	o.expect("lb1", "bin/weir status", "unmount the BPF file system")
	o.upgrade("lb1")
	o.expect("lb1", "bin/weir status", "unmount the BPF file system")
}
