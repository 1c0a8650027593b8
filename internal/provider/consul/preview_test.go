package consul

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestTagChanges(t *testing.T) {
	for _, others := range []string{"", `"u":[],"v":[],"w":[],`} { // with these, only the differences are decoded
		var c tagChanges
		for _, tt := range []struct{ responses, want string }{
			{`"a":["1","2"]`, ""},
			{`"a":["2","1"],"b":[]`, "b"},
			{`"a":["1"],"b":[] "a":["1"],"b":["1"]`, "ab"},
			{`"a":["1"],"b":["1"] "a":["2"],"b":["1"]`, ""}, // first, an unknown instance has changed
			{`"a":["3"]`, ""},
			{`"a":["4"],"b":["1"]`, "ab"},
			{`"a":["5"],"b":1`, ""},
		} {
			for response := range strings.FieldsSeq(tt.responses) {
				c.observe("{" + others + response + "}")
			}
			if got := strings.Join(slices.Sorted(maps.Keys(c.take())), ""); got != tt.want {
				t.Errorf("%s%s: got %q, want %q", others, tt.responses, got, tt.want)
			}
		}
	}
}

// New tags are emitted first, and then a simultaneous change that the list of services does not show.
func TestPreview(t *testing.T) {
	t.Parallel()
	c := weirtest.StartConsul(t)
	set := func(version int) {
		all := make([]weirtest.ConsulInstance, 2*fewServices)
		for i := range all {
			name := fmt.Sprint("s", i)
			all[i] = weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: name, Service: name, Port: version}
		}
		all[0].Tags = []string{fmt.Sprint("traefik.version=", version)}
		c.Set(all...)
	}
	set(1)
	answers := follow(t, c, nil)
	expect := func(tag string, otherPort uint16) {
		t.Helper()
		a := <-answers
		if a.err != nil || a.objects[0].Labels["traefik.version"] != tag || a.objects[1].Ports[0].Number != otherPort {
			t.Fatalf("got %+v, want the tag %s and the port %d", a, tag, otherPort)
		}
	}
	expect("1", 1)
	set(2)
	expect("2", 1)
	expect("2", 2)

	// There is no preview if the service has changed again.
	c.Instead("/v1/health/service/s0", weirtest.Always(http.StatusOK, `[{"Service":{"Tags":["traefik.version=4"]}}]`))
	set(3)
	expect("3", 3)
}
