//go:build system

package packaging_test

import (
	"os/exec"
	"strings"
	"testing"
)

func TestChartsAreStableAndRejectInvalidValues(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ chart, valid, invalid string }{
		{"weir", "cluster.enabled=true", "replica=2 kind=StatefulSet ports.web.port=70000 service.typ=NodePort"},
		{"weir-services", "addresses={192.0.2.1-192.0.2.9,fd00::/120}",
			"pools.default.avoidBuggyIPs=true pools.lan.autoAssign=true addresses={192.0.2.300} graceSeconds=61 adminPort=7947"},
	} {
		render := func(values string) (string, error) {
			out, err := exec.Command("/opt/weir-test-deps-helm/bin/helm", "template", "../../../charts/"+tt.chart,
				"--set", tt.valid, "--set", values).CombinedOutput()
			return string(out), err
		}
		first, err := render(tt.valid)
		if err != nil {
			t.Fatalf("%s: %v\n%s", tt.chart, err, first)
		}
		if second, _ := render(tt.valid); first != second {
			t.Errorf("two renderings of %s differ", tt.chart)
		}
		for values := range strings.FieldsSeq(tt.invalid) {
			if _, err := render(values); err == nil {
				t.Errorf("%s accepts %s", tt.chart, values)
			}
		}
	}
}
