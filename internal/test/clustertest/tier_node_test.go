//go:build system && !race

package clustertest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// node is a machine with weir. Its processes are one process group, which an upgrade preserves.
type node struct {
	tier      *tier
	name      string
	host      *weirtest.Host
	front     netip.Addr
	frontPort string
	keyFile   string
	process   *weirtest.Process // the first one of the group
}

func (n *node) path(name string) string { return filepath.Join(n.tier.dir, n.name+"."+name) }
func (n *node) socket() string          { return n.path("sock") }
func (n *node) stateDirectory() string  { return n.path("state") }

// pinDirectory returns a directory for the BPF objects of one tier. Killed nodes leave them behind, with about 55 MB
// of kernel memory each.
func pinDirectory(t *testing.T) string {
	dir, err := os.MkdirTemp(weirtest.PrivateBPFFS(t), "tier")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

func (c *tier) startNodes() {
	pins := pinDirectory(c.T)
	for _, n := range c.nodes {
		n.wipe()
		n.write("json", c.config(n, 1))
		// The log is a file, because a pipe would end with the first process.
		args := []string{"-c", `exec "$@" >>"$0" 2>&1`, n.path("log"), c.binary, "run", "-c", n.path("json")}
		env := []string{"STATE_DIRECTORY=" + n.stateDirectory(), "WEIR_BPF_DIR=" + pins}
		if c.readme {
			env = append(env, "PGUSER=postgres")
		}
		n.process = n.host.Start("sh", args, env, func(*weirtest.Process) bool { return true })
		c.Cleanup(func() { n.signal(syscall.SIGKILL) })
	}
}

// write replaces a configuration file of the node atomically, and returns its path.
func (n *node) write(name string, config object) string {
	text, err := json.Marshal(config)
	if err = errors.Join(err, os.WriteFile(n.path("next"), text, 0o600), os.Rename(n.path("next"), n.path(name))); err != nil {
		n.tier.Fatal(err)
	}
	return n.path(name)
}

func (n *node) wipe() {
	if err := errors.Join(os.RemoveAll(n.stateDirectory()), os.Mkdir(n.stateDirectory(), 0o700)); err != nil {
		n.tier.Fatal(err)
	}
}

func (n *node) signal(s syscall.Signal) { _ = syscall.Kill(-n.process.PID(), s) }

// end sends a signal to all processes, and waits until they have exited.
func (n *node) end(s syscall.Signal) {
	n.signal(s)
	weirtest.Eventually(n.tier.T, soon, func() bool { return syscall.Kill(-n.process.PID(), 0) != nil }, n.name+" has exited")
}

// run runs a command of weir against the node.
func (n *node) run(args ...string) error {
	n.tier.note("%s: weir %s", n.name, strings.Join(args, " "))
	ctx, cancel := context.WithTimeout(context.Background(), soon)
	defer cancel()
	out, err := exec.CommandContext(ctx, n.tier.binary, append(args, "--admin", "unix:"+n.socket())...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("weir %s at %s: %w: %s", args[0], n.name, err, strings.Join(strings.Fields(string(out)), " "))
		n.tier.note("%v", err)
	}
	return err
}

// call sends a request to the admin API: a POST if there is a body. It decodes the response into result, unless that is nil.
func (n *node) call(path, body string, result any) error {
	client := http.Client{Timeout: timeLimit(10*time.Second, soon), Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", n.socket())
	}}}
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(context.Background(), method, "http://localhost/api/v1/"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	switch {
	case err == nil && resp.StatusCode != http.StatusOK:
		return fmt.Errorf("%s at %s: status %d: %s", path, n.name, resp.StatusCode, text)
	case err != nil || result == nil:
		return err
	}
	return json.Unmarshal(text, result)
}

// nodeState is what the admin API reports, without counters. An upgrade must not change it.
type nodeState struct {
	NotReady  []string
	Version   int
	Servers   []serverState
	Members   []memberState
	Overrides []object
	Holds     []object
}

type serverState struct {
	Service, Address, Health string
	Weight                   int
	Draining                 bool
}

type memberState struct {
	Name, State string
	Addresses   []struct{ Address string }
}

func (n *node) state() (s nodeState, err error) {
	var status struct{ NotReady []string }
	var config struct {
		TCP struct {
			Middlewares map[string]struct{ InFlightConn struct{ Amount int } }
		}
	}
	err = errors.Join(n.call("status", "", &status), n.call("config", "", &config), n.call("backends", "", &s.Servers),
		n.call("orders", "", &s.Overrides), n.call("holds", "", &s.Holds))
	if n.tier.clustered && err == nil {
		err = n.call("members", "", &s.Members)
	}
	s.NotReady, s.Version = status.NotReady, config.TCP.Middlewares["version"].InFlightConn.Amount
	slices.SortFunc(s.Members, func(a, b memberState) int { return cmp.Compare(a.Name, b.Name) })
	return s, err
}

// server returns the node's opinion of a server.
func (s *nodeState) server(service string, server *server) serverState {
	i := slices.IndexFunc(s.Servers, func(b serverState) bool { return b.Service == service && b.Address == server.addr.String() })
	if i < 0 {
		return serverState{Health: "missing"}
	}
	return s.Servers[i]
}

// settleTimeout is generous, because a server that fails repeatedly stays out twice as long each time.
const settleTimeout = 45 * time.Second

// longestHoldOut is how long a server that keeps failing stays out. Only a long run has that many failures.
const longestHoldOut = 5 * time.Minute

// settle waits until all nodes are ready, agree with each other, and know the true health of all servers. That ends all open windows.
func (c *tier) settle() bool {
	for start := time.Now(); ; time.Sleep(250 * time.Millisecond) {
		guarantee, problem := c.unsettled()
		if problem == "" {
			c.settled()
			return true
		}
		// Each stall is a failure of all servers.
		took := time.Since(start)
		if guarantee == health && start.Sub(c.created) > longestHoldOut {
			took -= longestHoldOut
		}
		if (took > reactionTimeout && !c.stalledSince(c.created)) || took > 4*settleTimeout {
			c.violate(guarantee, "not settled after %v: %s", time.Since(start).Round(time.Second), problem)
			return false
		}
	}
}

func (c *tier) unsettled() (guarantee, problem string) {
	var first nodeState
	for i, n := range c.nodes {
		s, err := n.state()
		if i == 0 {
			first = s
		}
		switch {
		case err != nil:
			return agreement, fmt.Sprintf("%s does not respond: %v", n.name, err)
		case len(s.NotReady) > 0:
			return liveness, fmt.Sprintf("%s is not ready: %v", n.name, s.NotReady)
		case c.clustered && (len(s.Members) != c.size || slices.ContainsFunc(s.Members, func(m memberState) bool { return m.State != "alive" })):
			return agreement, fmt.Sprintf("%s has the members %v", n.name, s.Members)
		case s.Version != first.Version || !slices.Contains(c.versions, s.Version):
			return agreement, fmt.Sprintf("%s has configuration %d and lb-1 has %d; want the same one of %v", n.name, s.Version, first.Version, c.versions)
		case fmt.Sprint(s.Overrides) != fmt.Sprint(first.Overrides) || len(s.Holds) > 0 || (c.weight > 0 && len(s.Overrides) == 0):
			return agreement, fmt.Sprintf("%s has the overrides %v and holds %v; lb-1 has %v", n.name, s.Overrides, s.Holds, first.Overrides)
		}
		for _, service := range c.services() {
			for _, server := range service.servers {
				if got := s.server(c.nameOf(service), server).Health; got != service.trueHealth(server) {
					return health, fmt.Sprintf("%s says that %s is %s", n.name, server.name, got)
				}
			}
		}
	}
	if c.bgp && c.paths() != c.size {
		return liveness, fmt.Sprintf("the router has %d paths", c.paths())
	}
	if c.bgp && c.hasPrependedPath() {
		return liveness, "a node still asks the router to prefer other nodes"
	}
	c.site.drainMessages()
	if owners := c.owners(); !c.bgp && len(owners) != 1 {
		return oneOwner, fmt.Sprintf("the owners are %v", owners)
	}
	c.versions = []int{first.Version}
	return c.features.unsettled()
}

// logs returns the log lines of all nodes. Lines without a time, as of a panic, get that of the previous line.
func (c *tier) logs() (lines []entry) {
	for _, n := range c.nodes {
		text, _ := os.ReadFile(n.path("log"))
		at := c.created
		for line := range strings.Lines(string(text)) {
			var record struct{ Time time.Time }
			if json.Unmarshal([]byte(line), &record) == nil {
				at = record.Time
				_, line, _ = strings.Cut(line, `"level":`)
			}
			lines = append(lines, entry{at, "    " + n.name + " " + strings.NewReplacer(`"msg":`, "", `"`, "", "}\n", "", "\n", "").Replace(line)})
		}
	}
	return lines
}

func (c *tier) checkPanics() {
	for _, n := range c.nodes {
		text, _ := os.ReadFile(n.path("log"))
		weirtest.CheckPanics(c.T, string(text))
		for _, sign := range []string{"\npanic: ", "\nfatal error: "} {
			if _, trace, found := strings.Cut(string(text), sign); found {
				c.violate(agreement, "%s panicked: %.1500s", n.name, trace)
			}
		}
	}
}
