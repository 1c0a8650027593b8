package gateway

import (
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
)

// TestRights checks that the example gives weir the rights that it needs, and no others.
func TestRights(t *testing.T) {
	f, err := os.Open("../../../examples/kubernetes-gateway/weir.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	have := make(map[string]string)
	for d := yaml.NewDecoder(f); ; {
		var o struct {
			Kind  string
			Rules []struct {
				APIGroups []string `yaml:"apiGroups"`
				Resources []string
				Verbs     []string
			}
		}
		if err := d.Decode(&o); errors.Is(err, io.EOF) {
			break
		} else if err != nil && o.Kind == "ClusterRole" {
			t.Fatal(err)
		}
		if o.Kind != "ClusterRole" {
			continue
		}
		for _, r := range o.Rules {
			for _, resource := range r.Resources {
				have[strings.Join(r.APIGroups, ",")+"/"+resource] = strings.Join(r.Verbs, " ")
			}
		}
	}
	want := make(map[string]string)
	withoutStatus := []string{"referencegrants"}
	for _, k := range NewKinds("").All() {
		want[k.Group+"/"+k.Resource] = "list watch"
		if k.Group == group && !slices.Contains(withoutStatus, k.Resource) {
			want[k.Group+"/"+k.Resource+"/status"] = "patch"
		}
	}
	if diff := cmp.Diff(want, have); diff != "" {
		t.Errorf("rights of the ClusterRole (-needed +given):\n%s", diff)
	}
}
