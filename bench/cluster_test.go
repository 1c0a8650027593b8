package main

import (
	"errors"
	"flag"
	"slices"
	"strings"
	"testing"
)

func TestParseCluster(t *testing.T) {
	tests := []struct {
		name, args string
		works      int
		err        error
	}{
		{name: "nothing"},
		{name: "everything", args: "-weir x -work traffic,mass -quick -json f", works: 2},
		{name: "unknown work", args: "-work play", err: errUsage},
		{name: "argument", args: "now", err: errUsage},
		{name: "unknown flag", args: "-rounds 3", err: errUsage},
		{name: "help", args: "-help", err: flag.ErrHelp},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var said strings.Builder
			o, err := parseCluster(strings.Fields(tt.args), &said)
			if !errors.Is(err, tt.err) || (err == nil && len(o.works) != tt.works) {
				t.Errorf("works %q, error %v: %s", o.works, err, said.String())
			}
			if err != nil && said.String() == "" {
				t.Error("no explanation")
			}
		})
	}
}

// More than half of the backends stay up, except in the measurement of the opposite.
func TestPlans(t *testing.T) {
	for name, p := range map[string]clusterPlan{"full": fullPlan(), "quick": quickPlan()} {
		for _, size := range slices.Concat(p.refused, p.silent, p.traffic) {
			if 2*size.times >= size.origins {
				t.Errorf("%s: %+v", name, size)
			}
		}
	}
}
