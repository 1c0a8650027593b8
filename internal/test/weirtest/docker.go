package weirtest

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// DockerImage is the only image of a Docker. It contains only /busybox.
const DockerImage = "weirtest:1"

// Docker is a Docker daemon with its own namespaces for processes, mounts and network, which end with it. Its containers
// have no network. It needs root.
type Docker struct {
	*Process
	Socket string // path of its Unix socket

	t testing.TB
}

// StartDocker starts a Docker daemon with DockerImage.
func StartDocker(t testing.TB) *Docker {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("a Docker daemon needs root")
	}
	dir := serverDir(t, "docker", nil)
	d := &Docker{Process: &Process{t: t}, Socket: filepath.Join(dir, "socket"), t: t}
	groups := filepath.Base(dir) // cgroup of all containers, in each hierarchy
	t.Cleanup(func() { d.removeGroups(groups) })
	// The daemon always writes to these directories.
	const hidden = "for d in /run /opt /etc; do mount -t tmpfs tmpfs $d || exit; done; exec \"$@\""
	d.prepare(spec{
		name: "dockerd", path: Tool(t, "unshare"), dir: dir,
		args: []string{
			"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", hidden, "sh",
			Tool(t, "dockerd"), "--data-root", dir + "/data", "--exec-root", dir + "/exec", "--pidfile", dir + "/pid", "-H", "unix://" + d.Socket,
			"--storage-driver", "vfs", "--cgroup-parent", "/" + groups,
			"--bridge", "none", "--iptables=false", "--ip6tables=false", "--ip-forward=false", "--userland-proxy=false",
		},
		ready: func(ctx context.Context) error {
			c, err := (&net.Dialer{}).DialContext(ctx, "unix", d.Socket)
			if err == nil {
				c.Close()
			}
			return err
		},
	})
	t.Cleanup(d.end)
	d.Start()
	root := filepath.Join(dir, "root")
	if err := os.Mkdir(root, 0o755); err != nil {
		t.Fatal(err)
	}
	Run(t, "cp", "-L", Tool(t, "busybox"), root+"/busybox")
	Run(t, "tar", "-C", root, "-cf", dir+"/image.tar", ".")
	Run(t, "docker", "-H", "unix://"+d.Socket, "import", dir+"/image.tar", DockerImage)
	return d
}

// end stops the daemon. It is the first process of its PID namespace, so the kernel ends all others before it reports its
// end.
func (d *Docker) end() {
	if d.run == nil || d.exited() {
		return
	}
	for _, pid := range children(d.run.pid) {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
	<-d.run.done
}

// removeGroups removes the cgroups that the daemon leaves behind.
func (d *Docker) removeGroups(name string) {
	var groups []string
	for _, pattern := range []string{"/sys/fs/cgroup/" + name, "/sys/fs/cgroup/*/" + name} {
		found, _ := filepath.Glob(pattern)
		groups = append(groups, found...)
	}
	for _, group := range groups {
		// Killed containers leave a cgroup of their own.
		inner, _ := filepath.Glob(group + "/*/cgroup.procs")
		for _, file := range inner {
			_ = os.Remove(strings.TrimSuffix(file, "/cgroup.procs"))
		}
		if err := os.Remove(group); err != nil {
			d.t.Errorf("remove a control group of dockerd: %v", err)
		}
	}
}
