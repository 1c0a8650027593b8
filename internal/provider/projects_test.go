package provider

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
)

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
