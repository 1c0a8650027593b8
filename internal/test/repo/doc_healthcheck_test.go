package repo_test

import (
	"fmt"
	"regexp"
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
		misfit := "udp"
		if protocol == "udp" {
			misfit = "redis"
		}
		_, err := config.Parse("weir.yaml", fmt.Appendf(nil, file, protocol, misfit))
		m := regexp.MustCompile(`does not fit .*\(one of (.*)\)`).FindStringSubmatch(fmt.Sprint(err))
		if m == nil {
			t.Fatalf("%s: the error does not list the types: %v", protocol, err)
		}
		want := slices.Sorted(strings.SplitSeq(m[1], ", "))
		if got := slices.Sorted(slices.Values(types)); !slices.Equal(got, want) {
			t.Errorf("%s lists the types %v, want %v", protocol, got, want)
		}
	}
}
