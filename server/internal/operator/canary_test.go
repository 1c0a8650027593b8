package operator

import (
	"testing"

	"github.com/weirlb/weir/server/internal/status"
)

func TestCanaryConditions(t *testing.T) {
	few, many := status.Totals{Requests: 1000, Errors: 5}, status.Totals{Requests: 1000, Errors: 20}
	for text, want := range map[string][2]string{
		"":                    {},
		"errors<1%":           {"", "errors<1% does not hold: it is 2% of 1000"},
		" errors < 0.1% ":     {"errors<0.1% does not hold: it is 0.5% of 1000", "errors<0.1% does not hold: it is 2% of 1000"},
		"p99<300ms,errors<1%": {"", "errors<1% does not hold: it is 2% of 1000"},
	} {
		all, err := parseConditions(text)
		if got := [2]string{violation(all, &few), violation(all, &many)}; err != nil || got != want {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
	for _, bad := range []string{"errors", "errors>1%", "errors<1", "errors<0%", "errors<x%", "errors<NaN%", "p99<3", "p99<-1s", "p95<1s", "errors<1%,", ","} {
		if all, err := parseConditions(bad); err == nil {
			t.Errorf("%q is taken for %d conditions", bad, len(all))
		}
	}
}
