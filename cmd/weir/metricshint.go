package main

import (
	"fmt"

	"github.com/weirlb/weir/config"
)

// manyObjects is the number of routers and services at which a scrape has about 50,000 series.
const manyObjects = 1000

// metricsHints suggests omitting idle series for a large configuration that does not set metrics.idleSeries.
func metricsHints(cfg *config.Config) []string {
	routers, services := countObjects(cfg)
	selected := cfg.Metrics.Selected()
	exported := 0
	if selected.AddRoutersLabels {
		exported += routers
	}
	if selected.AddServicesLabels {
		exported += services
	}
	if exported < manyObjects || cfg.Written("metrics.idleSeries") {
		return nil
	}
	return []string{fmt.Sprintf("metrics.idleSeries: %d routers and services make /metrics large; "+
		"set it to false to omit their series until they have traffic, or to true to hide this hint", exported)}
}
