package config

import (
	"fmt"
	"net/url"
	"strings"
)

// GRPCWeb converts gRPC-Web calls to gRPC.
type GRPCWeb struct {
	AllowOrigins []string `yaml:"allowOrigins" secret:"no" provider:"yes" doc:"Origins allowed to call; * means all, without credentials. Default: the same origin only."`
}

func (g *GRPCWeb) check(c *checker, at string) {
	for i, origin := range g.AllowOrigins {
		if origin == "*" || origin == "null" {
			continue
		}
		if u, err := url.Parse(origin); err != nil || u.Scheme == "" || u.Host == "" || origin != u.Scheme+"://"+u.Host || strings.Contains(u.Host, "*") {
			c.fail(fmt.Sprintf("%s.allowOrigins[%d]", at, i), fmt.Sprintf("%q is not an origin", abbreviated(origin)), `write it like "https://www.example.com", without a path, or "*"`)
		}
	}
}
