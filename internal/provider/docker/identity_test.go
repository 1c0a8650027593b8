package docker

import (
	"fmt"
	"net/netip"
	"testing"
	"testing/fstest"

	mobycontainer "github.com/moby/moby/api/types/container"
)

func TestFindsOwnContainer(t *testing.T) {
	t.Parallel()
	own := idOf("weir")
	mount := func(source, target string) string {
		return fmt.Sprintf("612 598 254:1 %s %s rw,relatime - ext4 /dev/vda1 rw\n", source, target)
	}
	const found, notFound = "container weir 172.17.0.1", " 127.0.0.1"
	for _, tt := range []struct {
		name, hostname, cgroup, mountinfo, hosts, addr string
		want                                           string // own container, and the address of a container in host mode
	}{
		{name: "default host name", hostname: own[:12], want: found},
		{name: "cgroup v1", cgroup: "4:memory:/docker/" + own + "\n", want: found},
		{name: "systemd scope", cgroup: "0::/system.slice/docker-" + own + ".scope\n", want: found},
		{name: "cgroup v2", cgroup: "0::/\n", mountinfo: mount("/var/lib/docker/containers/"+own+"/hostname", "/etc/hostname"), want: found},
		{name: "Podman", mountinfo: mount("/containers/storage/overlay-containers/"+own+"/userdata/.containerenv", "/run/.containerenv"), want: found},
		{name: "address in /etc/hosts", hostname: "edge", hosts: "172.17.0.2 edge.test edge\n", want: found},
		{name: "address of an interface", hostname: "edge", addr: "172.17.0.2", want: found},
		{name: "network of another container", cgroup: "0::/docker/" + idOf("guest") + "\n", want: "container guest 172.17.0.1"},
		{name: "host.docker.internal", hostname: own[:12], hosts: "fd00::1 host.docker.internal\n10.0.0.1 host.docker.internal # extra\n", want: "container weir 10.0.0.1"},
		{name: "host mode", hostname: idOf("app")[:12], hosts: "10.0.0.1 host.docker.internal\n", want: "container app 127.0.0.1"},

		{name: "machine", hosts: "10.0.0.1 host.docker.internal\n", mountinfo: mount("/", "/var/lib/docker/containers/"+own+"/mounts/shm"), want: notFound},
		{name: "machine with the same host name", hostname: "edge", addr: "172.17.0.1", want: notFound},
		{name: "same address, other host name", hostname: "other", addr: "172.17.0.2", want: notFound},
		{name: "twin on another machine", hostname: "edge", addr: "172.17.0.2", mountinfo: mount("/containers/"+idOf("twin")+"/hosts", "/etc/hosts"), want: notFound},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := startDaemon(t, "weir", "app", "guest")
			d.Update(func(s *state) {
				s.Containers[0].NetworkSettings.Networks["bridge"].Gateway = netip.MustParseAddr("172.17.0.1")
				s.Containers[1].HostConfig.NetworkMode, s.Containers[1].NetworkSettings = "host", nil
				s.Containers[2].HostConfig.NetworkMode, s.Containers[2].NetworkSettings = "container:"+own, nil
				s.Details = map[string]mobycontainer.InspectResponse{own: {Config: &mobycontainer.Config{Hostname: "edge"}}}
			})
			root := fstest.MapFS{
				"proc/self/cgroup": {Data: []byte(tt.cgroup)}, "proc/self/mountinfo": {Data: []byte(tt.mountinfo)}, "etc/hosts": {Data: []byte(tt.hosts)},
			}
			addrs := []netip.Addr{localhost}
			if tt.addr != "" {
				addrs = append(addrs, netip.MustParseAddr(tt.addr))
			}
			o := Options{Endpoint: d.Endpoint, identity: readIdentity(root, tt.hostname, addrs)}
			all := watch(t, o).expect(t, "container app, container guest, container weir").objects
			var self string
			for _, o := range all {
				if o.Self {
					self += o.Name
				}
			}
			if got := self + " " + all[0].Networks[0].Addr.String(); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
