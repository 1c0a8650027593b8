package main

import (
	"strings"
	"testing"
	"time"
)

func TestTimingsSample(t *testing.T) {
	var all timings
	for i := 200; i > 0; i-- {
		all.add(timings{[]time.Duration{time.Duration(i) * time.Microsecond}, time.Millisecond})
	}
	if got, want := all.sample(), (sample{Rate: 1000, P50: 100, P99: 198, Max: 200}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestReportOfDefaults(t *testing.T) {
	r := &results{Entrants: []*entrant{{Name: weirName}, {Name: "haproxy"}, {Name: "nginx"}, {Name: "caddy"}}}
	add := func(p pattern, totals ...sample) {
		o := &outcome{Name: "default-dns", Title: "DNS", Pattern: p.name}
		for i, name := range []string{directName, weirName, "haproxy", "nginx"} {
			o.Rows = append(o.Rows, &row{Balancer: name, Samples: totals[i : i+1], Total: totals[i]})
		}
		r.Defaults = append(r.Defaults, o)
	}
	add(bursts, sample{P50: 1, P99: 2}, sample{P50: 9, P99: 30}, sample{P50: 12, P99: 20}, sample{P50: 10, P99: 60})
	add(sparse, sample{P50: 1}, sample{P50: 50}, sample{P50: 25}, sample{P50: 40})
	add(saturated, sample{Rate: 900}, sample{Rate: 400, Max: 2000}, sample{Rate: 500, Max: 8000}, sample{Rate: 100, Max: 4000})
	got := strings.Join(strings.Fields(markdownPage(r)+readmeSection(r)), " ")
	for _, want := range []string{
		"| DNS | bursts | 1 / 2 | 9 / 30 | 12 / 20 | 10 / 60 | 0.90 / 1.50 |",
		"| 900 | 400 | 500 | 100 | 0.80 |", "| 2.00 | 8.00 | 4.00 | 0.50 |",
		"a DNS query takes 9 µs (nginx: 10 µs)", "takes 0.90 to 2.00 of its time",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the pages lack %q:\n%s", want, got)
		}
	}
}
