package main

import (
	"fmt"
	"html"
	"strings"
)

// chart draws weir's ratios to the cheapest rival as bars, in SVG.
func chart(outcomes []*outcome) string {
	const width, left, right, top, pitch = 800, 300, 680, 56, 20
	colors := [...]string{"#1f77b4", "#8c959f", "#d95f02"} // by verdict
	most := 1.0
	for _, o := range outcomes {
		most = max(most, o.score())
	}
	scale, bottom := (right-left)/most, top+pitch*len(outcomes)
	var b strings.Builder
	line := func(format string, a ...any) { fmt.Fprintf(&b, format+"\n", a...) }
	line(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" viewBox="0 0 %[1]d %d" font-family="sans-serif" font-size="12">`, width, bottom+10)
	line(`<rect width="100%%" height="100%%" fill="#fff"/>`)
	line(`<text x="12" y="22" font-size="14" font-weight="bold">%s (lower is better)</text>`, chartDescription)
	for i, o := range outcomes {
		y := top + pitch*i
		line(`<text x="%d" y="%d" text-anchor="end">%s</text>`, left-8, y+11, html.EscapeString(o.Title))
		line(`<rect x="%d" y="%d" width="%.0f" height="14" fill="%s"/>`, left, y, scale*o.score(), colors[verdict(o)])
		line(`<text x="%d" y="%d">%.2f of %s</text>`, right+8, y+11, o.score(), html.EscapeString(displayName(o.cheapest().Balancer)))
	}
	line(`<path d="M%.0f %dV%d" stroke="#000" stroke-dasharray="3"/>`, left+scale, top-6, bottom)
	line(`<text x="%.0f" y="%d" text-anchor="middle">cheapest rival</text>`, left+scale, top-11)
	line(`</svg>`)
	return b.String()
}
