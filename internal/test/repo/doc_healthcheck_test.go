package repo_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/config"
)

// TestManualCheckTypes compares the health check types that the reference lists for each protocol with the loader.
func TestManualCheckTypes(t *testing.T) {
	const file = "%s: {services: {s: {loadBalancer: {healthCheck: {type: %s}}}}}"
	listed := map[string][]string{}
	for _, s := range configSections(t) {
		for _, row := range s.Rows {
			if row.Key == "services.NAME.loadBalancer.healthCheck.type" {
				listed[s.Name] = row.Values
			}
		}
	}
	if len(listed) != 3 {
		t.Fatalf("got types for %d protocols, want 3", len(listed))
	}
	for protocol, types := range listed {
		for _, kind := range slices.Concat(listed["tcp"], listed["udp"], listed["http"]) {
			_, err := config.Parse("weir.yaml", fmt.Appendf(nil, file, protocol, kind))
			want := !strings.Contains(fmt.Sprint(err), "does not fit")
			if got := slices.Contains(types, kind); got != want {
				t.Errorf("%s lists the type %s: got %t, want %t", protocol, kind, got, want)
			}
		}
	}
}
