package provider

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLabels(t *testing.T) {
	tests := []struct {
		name   string
		labels map[string]string
		want   any
		wrong  string // beginning of the path of the only refusal
	}{
		{"any case but that of names", map[string]string{"traefik.HTTP.Routers.Web.RULE": "x"},
			map[string]any{"HTTP": map[string]any{"Routers": map[string]any{"Web": map[string]any{"RULE": "x"}}}}, ""},
		{"names that differ in case are one", map[string]string{"traefik.http.routers.web.rule": "x", "traefik.http.routers.Web.priority": "1"},
			map[string]any{"http": map[string]any{"routers": map[string]any{"Web": map[string]any{"priority": "1", "rule": "x"}}}}, ""},
		{"labels of others and of Traefik 1", map[string]string{"a": "b", "traefik.frontend.rule": "x"}, "", ""},
		{"unknown section", map[string]string{"traefik.httpx.y": "z", "traefik.tcp.routers.a.rule": "x"},
			map[string]any{"httpx": map[string]any{"y": "z"}, "tcp": map[string]any{"routers": map[string]any{"a": map[string]any{"rule": "x"}}}}, "traefik.httpx"},
		{"traefik.enabled", map[string]string{"traefik.enabled": "true"}, map[string]any{"enabled": "true"}, "traefik.enabled"},
		{"lists keep their order", map[string]string{"traefik.tcp.d[10].main": "b", "traefik.tcp.d[2].main": "a"},
			map[string]any{"tcp": map[string]any{"d": []any{map[string]any{"main": "a"}, map[string]any{"main": "b"}}}}, ""},
		{"an object without keys is on", map[string]string{"traefik.tcp.routers.a.tls": ""},
			map[string]any{"tcp": map[string]any{"routers": map[string]any{"a": map[string]any{"tls": "true"}}}}, ""},
		{"false turns off what is below", map[string]string{"traefik.tcp.routers.a.tls": "false", "traefik.tcp.routers.a.tls.options": "x"},
			map[string]any{"tcp": map[string]any{"routers": map[string]any{"a": map[string]any{}}}}, ""},
		{"a bracket that closes nothing", map[string]string{"traefik.http.a]": "x"}, "", "traefik.http.a]"},
		{"an index that is none", map[string]string{"traefik.http.a[x]": "x"}, "", "traefik.http.a[x]"},
		{"a dot too many", map[string]string{"traefik.http..a": "x"}, "", "traefik.http..a"},
		{"endless", map[string]string{"traefik.http" + strings.Repeat(".a", 100): "x"}, "", "traefik.http.a.a"},
		{"weir overrides", map[string]string{"traefik.http.a": "x", "weir.http.a": "y", "weir.http.b": "z"},
			map[string]any{"http": map[string]any{"a": "y", "b": "z"}}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tree, refused := parseLabels(tt.labels)
			if diff := cmp.Diff(tt.want, tree.data()); diff != "" {
				t.Errorf("tree (-want +got):\n%s", diff)
			}
			switch {
			case tt.wrong == "" && len(refused) > 0, tt.wrong != "" && len(refused) != 1:
				t.Errorf("refused: %v", refused)
			case tt.wrong != "" && !strings.HasPrefix(refused[0].Path, tt.wrong):
				t.Errorf("refused %q, want %q", refused[0].Path, tt.wrong)
			}
		})
	}
}

func FuzzLabels(f *testing.F) {
	f.Add("traefik.http.routers.a.rule", "x", "traefik.http.routers.a", "y")
	f.Add("traefik.tcp.d[0]", "", "traefik.tcp.d.x", "")
	f.Fuzz(func(_ *testing.T, a, x, b, y string) {
		tree, _ := parseLabels(map[string]string{a: x, b: y})
		tree.data()
	})
}

func TestConstraints(t *testing.T) {
	labels := map[string]string{"tier": "web", "name": "shop-1"}
	for text, want := range map[string]bool{
		"Label(`tier`, `web`)":                                       true,
		`!Label("tier", "web")`:                                      false,
		"LabelRegex(`name`, `op`) && Label(`missing`, ``)":           true,
		"(Label(`tier`, `db`) || Label(`a`, `b`)) && Label(`x`, ``)": false,
	} {
		c, err := ParseConstraint(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
		} else if got := c.matches(labels); got != want {
			t.Errorf("%s is %v", text, got)
		}
	}
	for _, text := range []string{"", "Label(`a`)", "Tag(`a`)", "LabelRegex(`a`, `(`)", "Label(`a`, `b`) == true", "Label(`a`, x)", "-Label(`a`, `b`)", "a.b(`c`, `d`)", "Label(`a`, `b`"} {
		if _, err := ParseConstraint(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestMissingNetwork(t *testing.T) {
	on := []Network{{Name: "shop_default"}}
	for _, test := range []struct {
		name string
		want string
		o    Object
	}{
		{"no label", "", Object{Networks: on}},
		{"connected", "", Object{Networks: on, Labels: map[string]string{"traefik.docker.network": "shop_default"}}},
		{"without the prefix of the project", "default", Object{Networks: on, Labels: map[string]string{"Traefik.Docker.Network": "default"}}},
		{"weir's label wins", "", Object{Networks: on, Labels: map[string]string{"traefik.docker.network": "x", "weir.docker.network": "shop_default"}}},
		{"reached by a published port", "", Object{Networks: on, Ports: []Port{{Public: true}}, Labels: map[string]string{"traefik.docker.network": "x"}}},
		{"stopping", "", Object{Labels: map[string]string{"traefik.docker.network": "x"}}},
	} {
		if got := test.o.MissingNetwork(); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func TestTags(t *testing.T) {
	constraint, err := ParseTagConstraint("Tag(`web`) && !TagRegex(`^test`)")
	if err != nil {
		t.Fatal(err)
	}
	for tags, want := range map[string]bool{"web": true, "web test": false, "": false, "webx": false} {
		if _, used := (&Tags{Prefix: "traefik", Constraint: constraint}).Object("s", strings.Fields(tags)); used != want {
			t.Errorf("%q is used: %v", tags, used)
		}
	}
	for _, text := range []string{"Label(`a`, `b`)", "Tag(`a`, `b`)", "Tag()", "TagRegex(`(`)"} {
		if _, err := ParseTagConstraint(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
	hidden := &Tags{Prefix: "lb", HiddenByDefault: true}
	for tag, want := range map[string]bool{"lb.enable=true": true, "LB.Enable=True": true, "weir.enable=true": true, "lb.enable": false, "traefik.enable=true": false} {
		if got := hidden.MayUse([]string{"x", tag}); got != want {
			t.Errorf("a service with %s may be of use: %v", tag, got)
		}
	}
}
