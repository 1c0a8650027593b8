package provider

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// container returns an object with the address 10.0.0.N and port 80. Labels are written without traefik. and separated by semicolons.
func container(n int, labels string) Object {
	o := Object{
		Name: fmt.Sprintf("container c%d", n), Base: fmt.Sprintf("c%d", n), Labels: make(map[string]string), Ready: true, Created: time.Unix(int64(n), 0),
		Networks: []Network{{Name: "bridge", Addr: netip.AddrFrom4([4]byte{10, 0, 0, byte(n)})}}, Ports: []Port{{Number: 80}},
	}
	for label := range strings.SplitSeq(labels, ";") {
		if name, value, ok := strings.Cut(strings.TrimSpace(label), "="); ok {
			o.Labels["traefik."+name] = value
		}
	}
	return o
}

func options() Options {
	return Options{Provider: "docker", DefaultRule: func(o Object) (string, error) { return "Host(`" + o.Base + "`)", nil }}
}

func TestObjectWithoutLabelsGetsOnlyAService(t *testing.T) {
	o := options()
	o.NeedsLabel = true
	other, own := container(1, ""), container(3, "")
	other.Labels["com.example.traefik"], own.Labels["Weir.docker.network"] = "true", "bridge"
	items, refused := Join([]Object{other, container(2, "enable=true"), own}, o)
	var paths []string
	for _, item := range items {
		paths = append(paths, strings.TrimSuffix(strings.TrimPrefix(item.Path, "http."), "@docker"))
	}
	if got := strings.Join(paths, " "); got != "routers.c2 routers.c3 services.c1 services.c2 services.c3" || len(refused) > 0 {
		t.Errorf("got %s, and refused %v", got, refused)
	}
}

// flat returns a value as lines of key=value.
func flat(prefix string, value any) (lines []string) {
	switch v := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			lines = append(lines, flat(prefix+"."+key, v[key])...)
		}
	case []any:
		for i, item := range v {
			lines = append(lines, flat(fmt.Sprintf("%s[%d]", prefix, i), item)...)
		}
		if len(v) == 0 {
			lines = []string{prefix + "=[]"}
		}
	default:
		lines = []string{fmt.Sprint(prefix, "=", v)}
	}
	return lines
}

func joined(objects []Object, o Options) (lines []string) {
	items, refused := Join(objects, o)
	for _, i := range items {
		lines = append(lines, flat(i.Path, i.Value)...)
	}
	for _, r := range refused {
		lines = append(lines, fmt.Sprintf("refused %s of %s: %s", r.Path, r.From, r.Reason))
	}
	return lines
}

func TestJoin(t *testing.T) {
	const server = "http.services.%s@docker.loadBalancer.scheme=http\nhttp.services.%[1]s@docker.loadBalancer.servers[0].url=http://10.0.0.%d:80"
	stopped := container(2, "http.routers.a.rule=x; http.services.a.loadbalancer.passhostheader=true")
	stopped.Ready, stopped.Waiting = false, "its health check fails"
	noAddress := container(1, "http.routers.a.rule=x")
	noAddress.Networks = nil
	noPort := container(1, "http.routers.a.rule=x; http.routers.b.rule=y; http.routers.b.service=z@file")
	noPort.Ports = nil
	dns := container(1, "udp.routers.a.entrypoints=dns")
	dns.Ports = []Port{{Number: 53}, {Number: 5353, UDP: true}}
	tests := []struct {
		name    string
		objects []Object
		want    string
	}{
		{"no labels", []Object{container(1, "")}, "http.routers.c1@docker.rule=Host(`c1`)\nhttp.routers.c1@docker.service=c1@docker\n" + fmt.Sprintf(server, "c1", 1)},
		{"not enabled", []Object{container(1, "enable=false")}, ""},
		{"references", []Object{container(1, "http.routers.a.rule=x; http.routers.a.service=s; http.routers.a.middlewares=m, auth@file")},
			"http.routers.a@docker.middlewares=m@docker,auth@file\nhttp.routers.a@docker.rule=x\nhttp.routers.a@docker.service=s@docker"},
		{"references in a list", []Object{container(1, "http.routers.a.rule=x; http.routers.a.service=s; http.routers.a.middlewares[0]=m; http.routers.a.middlewares[1]=auth@file")},
			"http.routers.a@docker.middlewares[0]=m@docker\nhttp.routers.a@docker.middlewares[1]=auth@file\nhttp.routers.a@docker.rule=x\nhttp.routers.a@docker.service=s@docker"},
		{"one service and a router are tied", []Object{container(1, "http.routers.a.rule=x; http.services.s.loadbalancer.server.port=81")},
			"http.routers.a@docker.rule=x\nhttp.routers.a@docker.service=s@docker\nhttp.services.s@docker.loadBalancer.scheme=http\nhttp.services.s@docker.loadBalancer.servers[0].url=http://10.0.0.1:81"},
		{"several services, a router without", []Object{container(1, "http.routers.a.rule=x; http.services.s.loadbalancer.server.port=80; http.services.t.loadbalancer.server.scheme=https")},
			"http.routers.a@docker.rule=x\n" + fmt.Sprintf(server, "s", 1) + "\nhttp.services.t@docker.loadBalancer.scheme=https\nhttp.services.t@docker.loadBalancer.servers[0].url=https://10.0.0.1:80\n" +
				"refused http.routers.a@docker of container c1: the labels define several services: name one by http.routers.a.service"},
		{"several services, a router with the name of one", []Object{container(1, "http.routers.s.rule=x; http.services.S.loadbalancer.server.port=80; http.services.t.loadbalancer.server.port=81")},
			"http.routers.s@docker.rule=x\nhttp.routers.s@docker.service=S@docker\n" + fmt.Sprintf(server, "S", 1) + "\nhttp.services.t@docker.loadBalancer.scheme=http\nhttp.services.t@docker.loadBalancer.servers[0].url=http://10.0.0.1:81"},
		{"TCP has no automatic HTTP", []Object{container(1, "tcp.routers.a.rule=x")},
			"tcp.routers.a@docker.rule=x\ntcp.routers.a@docker.service=c1@docker\ntcp.services.c1@docker.loadBalancer.servers[0].address=10.0.0.1:80"},
		{"UDP takes a UDP port", []Object{dns},
			"udp.routers.a@docker.entrypoints=dns\nudp.routers.a@docker.service=c1@docker\nudp.services.c1@docker.loadBalancer.servers[0].address=10.0.0.1:5353"},
		{"no address, no server", []Object{noAddress},
			"http.routers.a@docker.rule=x\nhttp.routers.a@docker.service=c1@docker\nhttp.services.c1@docker.loadBalancer.scheme=http\nhttp.services.c1@docker.loadBalancer.servers=[]\n" +
				"refused http.services.c1@docker of container c1: it has no address: connect it to a network"},
		{"no port costs only the service", []Object{noPort},
			"http.routers.a@docker.rule=x\nhttp.routers.a@docker.service=c1@docker\nhttp.routers.b@docker.rule=y\nhttp.routers.b@docker.service=z@file\n" +
				"refused http.services.c1@docker of container c1: no port is known: name it by the label loadbalancer.server.port of a service"},
		{"unhealthy only", []Object{stopped},
			"http.routers.a@docker.rule=x\nhttp.routers.a@docker.service=a@docker\nhttp.services.a@docker.loadBalancer.passhostheader=true\n" +
				"http.services.a@docker.loadBalancer.scheme=http\nhttp.services.a@docker.loadBalancer.servers=[]\n" +
				"refused http.services.a@docker of container c2: its health check fails"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := joined(tt.objects, options())
			if diff := cmp.Diff(tt.want, strings.Join(got, "\n")); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			slices.Reverse(tt.objects)
			if diff := cmp.Diff(got, joined(tt.objects, options())); diff != "" {
				t.Errorf("depends on the order of the objects:\n%s", diff)
			}
		})
	}
}

// TestLabelsDefineOneServer checks the form of a server in labels. Package config decides which keys are allowed.
func TestLabelsDefineOneServer(t *testing.T) {
	for _, label := range []string{
		"servers[0].url=http://x", "server.url=unix:///var/run/docker.sock", "server.scheme=unix", "server.url=Unix:///x",
	} {
		_, refused := Join([]Object{container(1, "http.services.a.loadbalancer."+label)}, options())
		if len(refused) != 1 || refused[0].Path != "http.services.a@docker" {
			t.Errorf("%s: refused is %v", label, refused)
		}
	}
}

// TestJoinAgain checks that a Joiner returns what Join returns, whatever it has seen before.
func TestJoinAgain(t *testing.T) {
	const labels = "http.routers.a.rule=x; http.services.a.loadbalancer.server.port=80"
	sick, moved := container(2, labels), container(2, labels)
	sick.Ready, moved.Networks = false, []Network{{Name: "bridge", Addr: netip.MustParseAddr("10.9.9.9")}}
	j := Joiner{Options: options()}
	for i, objects := range [][]Object{
		{container(1, labels)},
		{container(1, labels), container(2, labels)},
		{container(1, labels), container(2, labels)},
		{container(1, labels), sick},
		{container(1, labels), moved},
		{container(1, labels), container(2, labels+"; http.routers.a.priority=2"), container(3, "enable=false")},
		{container(2, labels)},
		nil,
		{container(2, labels)},
		{},
	} {
		items, refused := j.Join(objects)
		wantItems, wantRefused := Join(objects, options())
		if (items == nil) != (objects == nil) {
			t.Errorf("step %d: what is unknown and what is empty are the same", i)
		}
		if diff := cmp.Diff(wantItems, items) + cmp.Diff(wantRefused, refused); diff != "" {
			t.Errorf("step %d (-want +got):\n%s", i, diff)
		}
	}
}

// Each time, one of many containers has changed.
func BenchmarkJoin(b *testing.B) {
	var objects []Object
	for i := range 50_000 {
		o := container(i, fmt.Sprintf("http.routers.app%d.rule=Host(`app%[1]d.example.com`); http.services.app%[1]d.loadbalancer.server.port=80", i))
		o.Labels["com.docker.compose.project"] = "shop"
		objects = append(objects, o)
	}
	j := Joiner{Options: options()}
	j.Join(objects)
	for b.Loop() {
		objects[0].Ready = !objects[0].Ready
		j.Join(objects)
	}
}

func TestNetworks(t *testing.T) {
	o := container(1, "http.routers.a.rule=x")
	o.Networks = []Network{
		{Name: "a", Addr: netip.MustParseAddr("10.1.0.1")}, {Name: "b", Addr: netip.MustParseAddr("10.2.0.1")}, {Name: "c", Addr: netip.MustParseAddr("fd00::1")},
	}
	o.Ports = []Port{{Number: 80, Host: netip.MustParseAddrPort("192.0.2.1:8080")}}
	named, remote := o, o
	named.Networks, remote.Networks = []Network{{Name: "a", Host: "web.internal"}}, nil
	remote.Remote, remote.Ports = true, []Port{{Number: 80, Host: o.Ports[0].Host, Public: true}}
	labelled := o
	labelled.Labels = map[string]string{"traefik.docker.network": "c"}
	for _, tt := range []struct {
		name   string
		object Object
		change func(*Options)
		want   string
	}{
		{"the first one", o, func(*Options) {}, "http://10.1.0.1:80"},
		{"the option", o, func(o *Options) { o.Network = "b" }, "http://10.2.0.1:80"},
		{"the label overrides the option", labelled, func(o *Options) { o.Network = "b" }, "http://[fd00::1]:80"},
		{"an unknown one", o, func(o *Options) { o.Network = "none" }, "http://10.1.0.1:80"},
		{"the port of the host", o, func(o *Options) { o.HostPorts = true }, "http://192.0.2.1:8080"},
		{"a host name", named, func(*Options) {}, "http://web.internal:80"},
		{"the port of another machine", remote, func(*Options) {}, "http://192.0.2.1:8080"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			options := options()
			tt.change(&options)
			if got := joined([]Object{tt.object}, options); !strings.HasSuffix(got[len(got)-1], "="+tt.want) {
				t.Errorf("got %q", got)
			}
		})
	}
}

func TestObjectsThatCannotBeUsed(t *testing.T) {
	unread, remote := container(1, "http.routers.a.rule=x"), container(2, "http.routers.b.rule=x")
	unread.Fault = "permission denied"
	remote.Remote, remote.Networks = true, nil
	got := strings.Join(joined([]Object{unread, remote}, options()), "\n")
	for _, want := range []string{
		"refused c1 of container c1: permission denied",
		"refused http.services.c2@docker of container c2: only its own node reaches port 80",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s\nwant %s", got, want)
		}
	}
	if strings.Contains(got, "http.routers.a@docker") {
		t.Errorf("the object that could not be read defines something: %s", got)
	}
}

// TestLabelsDefineTheirOwnObjects checks that labels cannot take the place of what is in the files, or of another provider's objects.
func TestLabelsDefineTheirOwnObjects(t *testing.T) {
	for _, label := range []string{
		"http.routers.a@file.rule=x", "http.middlewares.a@file.addprefix.prefix=/a", "http.services.a@consulcatalog.loadbalancer.server.port=1",
		"tcp.routers.a@docker.rule=x", "tcp.middlewares.a@file.inflightconn.amount=1",
	} {
		section, _, _ := strings.Cut(label, "@")
		items, refused := Join([]Object{container(1, label)}, options())
		if len(refused) != 1 || !strings.HasPrefix(refused[0].Path, section+"@") {
			t.Errorf("%s: refused is %v", label, refused)
		}
		for _, i := range items {
			if strings.HasPrefix(i.Path, section) {
				t.Errorf("%s defines %s", label, i.Path)
			}
		}
	}
}

// TestNamesInLabels checks names that config would refuse together with the objects of all other containers.
func TestNamesInLabels(t *testing.T) {
	for _, name := range []string{"a\x1bb", strings.Repeat("a", 256)} {
		o := container(1, "http.routers.good.rule=x")
		o.Labels["traefik.http.routers."+name+".rule"] = "y"
		items, refused := Join([]Object{o}, options())
		if len(refused) != 1 || refused[0].Path != "http.routers."+name || slices.ContainsFunc(items, func(i Item) bool { return strings.Contains(i.Path, name) }) {
			t.Errorf("%q is used; refused: %v", name, refused)
		}
	}
}

// A container that starts later does not take the requests of another one by naming the same host.
func TestOlderClaimWins(t *testing.T) {
	began := time.Unix(1_800_000_000, 0)
	object := func(name string, after time.Duration, labels ...string) Object {
		o := Object{
			Name: "container " + name, Base: name, Ready: true, Created: began.Add(after), Labels: map[string]string{},
			Networks: []Network{{Name: "n", Addr: netip.MustParseAddr("10.0.0.1")}}, Ports: []Port{{Number: 80}},
		}
		for _, l := range labels {
			key, value, _ := strings.Cut(l, "=")
			o.Labels["traefik.http.routers."+name+"."+key] = value
		}
		return o
	}
	items, refused := Join([]Object{
		object("old", 0, "rule=Host(`a`)"),
		object("late", time.Hour, "Rule=Host(`a`)"),
		object("latest", 2*time.Hour, "rule=Host(`a`)"),
		object("secure", time.Hour, "rule=Host(`a`)", "tls=true"),
		object("elsewhere", time.Hour, "rule=Host(`a`)", "entrypoints=web"),
		object("chosen", time.Hour, "rule=Host(`a`)", "priority=100"),
	}, Options{Provider: "docker"})
	want := map[string]any{"old": nil, "late": "8", "latest": "7", "secure": nil, "elsewhere": nil, "chosen": "100"}
	for _, i := range items {
		name, ok := strings.CutPrefix(strings.TrimSuffix(i.Path, "@docker"), "http.routers.")
		if router, _ := i.Value.(map[string]any); ok && router["priority"] != want[name] {
			t.Errorf("%s has the priority %v, want %v", name, router["priority"], want[name])
		}
	}
	if len(refused) != 2 || refused[0].From != "container late" || !strings.Contains(refused[0].Reason, "http.routers.old@docker of container old") {
		t.Errorf("got %v", refused)
	}
}

func TestJoinedProjects(t *testing.T) {
	in := func(project, enable string, labels ...string) Object {
		o := Object{Labels: map[string]string{"traefik.enable": enable}}
		if project != "" {
			o.Labels[ComposeProject] = project
		}
		for _, label := range labels {
			o.Labels[label] = "80"
		}
		return o
	}
	const web = "traefik.http.services.web.loadbalancer.server.port"
	for _, tt := range []struct {
		name    string
		objects []Object
		want    map[string][]string
	}{
		{"one project, scaled", []Object{in("a", "true", web), in("a", "true", web)}, map[string][]string{}},
		{"two projects", []Object{in("b", "true", web), in("a", "true", "Weir.HTTP.Services.web.loadBalancer.server.port"), in("a", "true", web)},
			map[string][]string{"http.services.web": {"a", "b"}}},
		{"other protocols, other names", []Object{in("a", "true", web), in("b", "true", "traefik.tcp.services.web.loadbalancer.server.port", "traefik.http.services.Web.x")}, map[string][]string{}},
		{"one is hidden, one is of no project", []Object{in("a", "true", web), in("b", "false", web), in("", "true", web)}, map[string][]string{}},
		{"routers", []Object{in("a", "true", "traefik.http.routers.web.rule"), in("b", "true", "traefik.http.routers.web.rule")}, map[string][]string{}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			j := Joiner{Options: options()}
			for i := range tt.objects {
				tt.objects[i].Name, tt.objects[i].Base = fmt.Sprint("container ", i), fmt.Sprint("c", i)
			}
			j.Join(tt.objects)
			if diff := cmp.Diff(tt.want, j.JoinedProjects()); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
