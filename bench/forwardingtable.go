package main

import (
	"fmt"
	"io"
)

// forwardCosts has the CPU time of a step in each round, in µs.
type forwardCosts map[forwardCell][]float64

type forwardCell struct{ way, work string }

// added returns what a way costs beyond routing. It compares turns of the same round, as shares, so that the machine's speed cancels out.
func (c forwardCosts) added(way, work string) float64 {
	base := c[forwardCell{routed, work}]
	shares := make([]float64, len(base))
	for round, cost := range c[forwardCell{way, work}] {
		shares[round] = over(cost, base[round]) - 1
	}
	return median(shares) * median(base)
}

func (c forwardCosts) print(out io.Writer, t forwardTable) {
	fmt.Fprintf(out, "By %s. CPU time of the whole machine in µs: what each way adds to routing, "+
		"and in brackets the ratio to %q\n\n| |", t.name, t.reference)
	for _, work := range t.works {
		fmt.Fprintf(out, " %s |", work.title)
	}
	fmt.Fprint(out, "\n|---|--:|--:|--:|\n")
	for _, w := range t.ways {
		if c[forwardCell{w.name, t.works[1].title}] == nil {
			continue
		}
		fmt.Fprintf(out, "| %s |", w.name)
		for _, work := range t.works {
			fmt.Fprintf(out, " %s |", c.cell(w.name, work.title, t.reference))
		}
		fmt.Fprintln(out)
	}
	fmt.Fprintln(out)
}

func (c forwardCosts) cell(way, work, reference string) string {
	costs := c[forwardCell{way, work}]
	switch {
	case costs == nil:
		return "-"
	case way == routed:
		return fmt.Sprintf("%.1f", median(costs))
	case way == reference, c[forwardCell{reference, work}] == nil:
		return fmt.Sprintf("%+.1f", c.added(way, work))
	}
	return fmt.Sprintf("%+.1f (%.2f)", c.added(way, work), over(c.added(way, work), c.added(reference, work)))
}
