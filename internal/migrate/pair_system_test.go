//go:build system

package migrate_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const virtualIP = "10.99.0.100"

// node is one of a pair of load balancers.
type node struct {
	*weirtest.Host
	l          *lab
	name, file string // of keepalived
}

// newPair must add the first hosts to the lab's network.
func (l *lab) newPair() (nodes []node) {
	l.write("notify", "#!/bin/sh\necho $2 $3 $4 >"+l.dir+"/$1.state\n")
	for _, settings := range [][]string{{"lb1", "MASTER", "110"}, {"lb2", "BACKUP", "100"}} {
		name := settings[0]
		l.write(name+".ok", "")
		l.write(name+".state", "")
		file := l.write(name+".conf", l.original("pair.keepalived.conf", "lb1", name, "MASTER", settings[1],
			"110", settings[2], "192.0.2.10", virtualIP, "interval 1", "interval 1\ntimeout 30"))
		l.must(os.Chmod(file, 0o600)) // keepalived refuses an executable file
		nodes = append(nodes, node{l.network.Host(), l, name, file})
	}
	return nodes
}

func (n node) startKeepalived() *weirtest.Process {
	args := []string{"-nlGP", "-f", n.file, "-p", n.file + ".pid", "-r", n.file + ".vrrp.pid"}
	return n.Start("keepalived", args, nil, func(p *weirtest.Process) bool { return strings.Contains(p.Log(), "Entering") })
}

func (n node) startWeir(command ...string) *weirtest.Process {
	flags := []string{n.file, "--node", n.name, "--nodes", "lb1=10.99.0.2,lb2=10.99.0.3", "--key-file", n.l.path("cluster.key")}
	flags = append(flags, "--priorities", "110,100")
	return n.Weir(n.l.migrate(append(command, flags...)...)).Process
}

// awaitState waits for the notify script.
func (n node) awaitState(state string) {
	n.l.Helper()
	n.l.expect("INSTANCE front "+state+"\n", func() string { return readFile(n.l, n.l.path(n.name+".state")) })
}

func pair(l *lab) {
	nodes := l.newPair()
	for _, n := range nodes {
		l.serve(n.Host, n.name, ":80")
		if l.translated {
			n.startWeir("keepalived")
		} else {
			n.startKeepalived()
		}
		nodes[0].awaitState("MASTER") // before the other node starts
	}
	expectOwner := func(owner, other node, otherState string) {
		l.Helper()
		owner.awaitState("MASTER")
		other.awaitState(otherState)
		l.expect(owner.name, l.get("http://"+virtualIP))
	}
	expectOwner(nodes[0], nodes[1], "BACKUP")
	l.must(os.Remove(l.path("lb1.ok")))
	expectOwner(nodes[1], nodes[0], "BACKUP")
	l.network.SetPort(nodes[1].Port, false)
	expectOwner(nodes[0], nodes[1], "FAULT") // although its script fails
}

// TestLivePair follows docs/guide/migrate.md while clients write to Patroni, and logs each outage.
func TestLivePair(t *testing.T) {
	t.Parallel()
	l := newLab(t, true)
	nodes := l.newPair()
	first, second := nodes[0], nodes[1]
	const etcd = "10.99.0.1:2379"
	args := []string{"--unsafe-no-fsync", "--listen-client-urls", "http://" + etcd, "--advertise-client-urls", "http://" + etcd}
	l.host.Start("etcd", args, nil, func(*weirtest.Process) bool { return l.get("http://"+etcd+"/health")() == "200" })
	for _, name := range []string{"pg1", "pg2"} {
		weirtest.Patroni(l.network.Host().T(t), name, etcd)
	}
	sql := func(host, port, statement string) string {
		output, _ := l.host.Command("psql", "-XAt", "-U", "postgres", "-h", host, "-p", port, "-c", statement).Output()
		return strings.TrimSpace(string(output))
	}
	sql("10.99.0.4", "5432", "create table writes ()")
	original := func(n node) string {
		return l.original("patroni.cfg", "127.0.1.1", "10.99.0.4", "127.0.1.2", "10.99.0.5", "server pg3", "#",
			"haproxy.sock", n.name+".sock", "300ms", "2s")
	}
	awaitPrimary := func(n node) {
		l.expect("f", func() string { return sql(n.Addr.String(), "5000", "select pg_is_in_recovery()") })
	}
	startOriginals := func(n node) (haproxy, keepalived *weirtest.Process) {
		haproxy = weirtest.HAProxy(n.T(t), original(n))
		awaitPrimary(n)
		return haproxy, n.startKeepalived()
	}
	startWeir := func(n node) *weirtest.Process {
		weir := n.startWeir("haproxy", l.write("haproxy.cfg", original(n)), "--keepalived")
		awaitPrimary(n)
		return weir
	}
	haproxy1, keepalived1 := startOriginals(first)
	first.awaitState("MASTER")
	haproxy2, keepalived2 := startOriginals(second)
	load := startWriters(l)
	load.report("before")

	keepalived2.Stop()
	haproxy2.Stop()
	weir2 := startWeir(second)
	load.report("replace the standby")

	keepalived1.Stop()
	second.awaitState("MASTER")
	load.report("move the address")

	haproxy1.Stop()
	weir1 := startWeir(first)
	weirtest.Await(t, time.Minute, func() string {
		if output, err := first.Command(weirtest.Binary(t), "cluster", "move", virtualIP, "lb1").CombinedOutput(); err != nil {
			return string(output)
		}
		return ""
	})
	first.awaitState("MASTER")
	load.report("replace the other node")

	weir2.Stop()
	startOriginals(second)
	second.awaitState("MASTER")
	weir1.Signal(syscall.SIGTERM)
	weir1.ExitCode(time.Minute)
	load.report("go back")

	acknowledged := load.count()
	if got := sql("10.99.0.4", "5432", fmt.Sprint("select count(*) >= ", acknowledged, " from writes")); got != "t" {
		t.Errorf("the primary has all %d acknowledged rows: got %q, want t", acknowledged, got)
	}
}

// writers insert rows through the virtual IP, and measure the longest time without a commit.
type writers struct {
	l       *lab
	mu      sync.Mutex
	commits int
	last    time.Time
	outage  time.Duration
}

func startWriters(l *lab) *writers {
	w := &writers{l: l, last: time.Now()}
	var running sync.WaitGroup
	// Short timeouts notice the end of an outage soon. Long ones also succeed on a busy machine.
	for _, dialTimeout := range []time.Duration{time.Second / 10, time.Second / 4, 5 * time.Second, 10 * time.Second} {
		running.Go(func() {
			pace := time.Tick(10 * time.Millisecond)
			for l.Context().Err() == nil {
				<-pace
				if err := w.session(dialTimeout, pace); errors.Is(err, errReadOnly) {
					l.Error(err)
					return
				}
			}
		})
	}
	l.Cleanup(running.Wait)
	return w
}

var errReadOnly = errors.New("a write has reached the replica")

func (w *writers) session(dialTimeout time.Duration, pace <-chan time.Time) error {
	ctx, cancel := context.WithTimeout(w.l.Context(), dialTimeout)
	defer cancel()
	conn, err := w.l.host.Dial(ctx, "tcp", virtualIP+":5000")
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := exchange(conn, "", "\x00\x03\x00\x00user\x00postgres\x00\x00"); err != nil {
		return err
	}
	for range 100 {
		<-pace
		if err := exchange(conn, "Q", "insert into writes default values\x00"); err != nil {
			return err
		}
		w.mu.Lock()
		w.commits++
		w.outage = max(w.outage, time.Since(w.last))
		w.last = time.Now()
		w.mu.Unlock()
	}
	return nil
}

// exchange sends a message to PostgreSQL, and reads until the server is ready for the next.
func exchange(conn net.Conn, kind, body string) error {
	conn.SetDeadline(time.Now().Add(5 * time.Second))
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32([]byte(kind), uint32(len(body)+4)), body...)); err != nil {
		return err
	}
	for header := make([]byte, 5); header[0] != 'Z'; {
		if _, err := io.ReadFull(conn, header); err != nil {
			return err
		}
		message, err := io.ReadAll(io.LimitReader(conn, int64(binary.BigEndian.Uint32(header[1:]))-4))
		switch {
		case err != nil:
			return err
		case header[0] == 'E' && strings.Contains(string(message), "C25006"):
			return errReadOnly
		case header[0] == 'E':
			return errors.New(string(message))
		}
	}
	return nil
}

func (w *writers) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.commits
}

// report waits for more commits than the open sessions can make, and logs the outage since the last report.
func (w *writers) report(step string) {
	w.l.Helper()
	enough := w.count() + 450
	weirtest.Eventually(w.l, 2*time.Minute, func() bool { return w.count() >= enough }, step+": clients can write")
	w.mu.Lock()
	defer w.mu.Unlock()
	w.l.Logf("%s: at most %v without a commit", step, w.outage.Round(time.Millisecond))
	w.outage = 0
}
