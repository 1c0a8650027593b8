package config

import (
	"fmt"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// origin maps the values of a Config to positions in files.
type origin struct {
	at map[string]tree.Position // by path
}

// Position returns where the value at path is written, such as
// "tcp.routers.orders.rule" or "tcp.services.orders.loadBalancer.servers[0]". For a
// default value it returns the position of the nearest object around it that is
// written in a file; line and col are 0 if there is none.
func (c *Config) Position(path string) (file string, line, col int) {
	for path != "" {
		if p, ok := c.origin.at[path]; ok {
			return p.File, p.Line, p.Col
		}
		path = path[:max(strings.LastIndexAny(path, ".["), 0)]
	}
	p := c.origin.at[""]
	return p.File, p.Line, p.Col
}

// item returns the path of element i of a list, or that of the list itself if it was
// written as a single object.
func (c *Config) item(list string, i int) string {
	if at := fmt.Sprintf("%s[%d]", list, i); c.Written(at) {
		return at
	}
	return list
}

// Written reports whether the value at path, or a part of it, comes from a file and
// not from a default.
func (c *Config) Written(path string) bool {
	_, ok := c.origin.at[path]
	return ok
}
