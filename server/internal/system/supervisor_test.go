package system

import "testing"

func TestProcessList(t *testing.T) {
	t.Parallel()
	const service = "/system.slice/weir.service"
	for name, c := range map[string]struct{ groups, exists, want string }{
		"version 2":        {"0::" + service + "\n", "/sys/fs/cgroup" + service, "/sys/fs/cgroup" + service},
		"both versions":    {"3:cpu:/\n1:name=systemd:/\n0::" + service + "\n", "/sys/fs/cgroup/unified" + service, "/sys/fs/cgroup/unified" + service},
		"version 1":        {"3:cpu:/\n1:name=systemd:" + service + "\n", "/sys/fs/cgroup/systemd" + service, "/sys/fs/cgroup/systemd" + service},
		"the root":         {"0::/\n", "/sys/fs/cgroup", ""},
		"a user's session": {"0::/user.slice/user-0.slice/session-1.scope\n", "/sys/fs/cgroup/user.slice/user-0.slice/session-1.scope", ""},
		"none":             {"", "", ""},
	} {
		want := c.want
		if want != "" {
			want += "/cgroup.procs"
		}
		if got := processList(c.groups, func(path string) bool { return path == c.exists+"/cgroup.procs" }); got != want {
			t.Errorf("%s: %q; want %q", name, got, want)
		}
	}
}
