//go:build system

package exchange

import (
	"bytes"
	"net/netip"
	"os/exec"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

// Docker's own client speaks through weir to its daemon: what it attaches to a container goes both ways once the connection is
// switched, which it asks for on requests with a body.
func TestDockerThroughWeir(t *testing.T) {
	d := weirtest.StartDocker(t)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{upstream.UnixAddr(d.Socket)}})
	docker := func(input string, args ...string) string {
		t.Helper()
		c := exec.CommandContext(t.Context(), weirtest.Tool(t, "docker"), append([]string{"-H", "tcp://" + b.Addr}, args...)...)
		c.Stdin = strings.NewReader(input)
		var said bytes.Buffer
		c.Stdout, c.Stderr = &said, &said
		if err := c.Run(); err != nil {
			t.Errorf("docker %s: %v", strings.Join(args, " "), err)
		}
		return said.String()
	}
	box := []string{"--network", "none", weirtest.DockerImage, "/busybox"}
	if got := docker("to a container", append(append([]string{"run", "-i"}, box...), "cat")...); got != "to a container" {
		t.Errorf("docker run, which attaches to the container, says %q", got)
	}
	started := docker("", append(append([]string{"run", "-d", "--name", "box"}, box...), "sleep", "1000")...)
	if id := strings.TrimSpace(started); len(id) != 64 {
		t.Fatalf("docker run -d says %q", started)
	}
	if got := docker("", "exec", "box", "/busybox", "echo", "said without being asked"); got != "said without being asked\n" {
		t.Errorf("docker exec, without input, says %q", got)
	}
	if got := docker("to a command", "exec", "-i", "box", "/busybox", "cat"); got != "to a command" {
		t.Errorf("docker exec says %q", got)
	}
}
