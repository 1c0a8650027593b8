package tree

import (
	"fmt"
	"strings"
	"testing"
)

func keepKeys(*Node) Problems { return nil }

// manyServices returns a document with n routers and services in the format of a file name.
func manyServices(name string, n int) []byte {
	each := func(format, between string) string {
		all := make([]string, n)
		for i := range all {
			all[i] = fmt.Sprintf(format, i)
		}
		return strings.Join(all, between)
	}
	switch Format(name) {
	case "json":
		return []byte(`{"http": {"routers": {` + each(`"r%[1]d": {"rule": "Host('h%[1]d.test')", "service": "s%[1]d"}`, ", ") +
			`}, "services": {` + each(`"s%d": {"loadBalancer": {"servers": [{"url": "http://127.0.0.1:9"}]}}`, ", ") + "}}}")
	case "toml":
		return []byte(each("[http.routers.r%[1]d]\nrule = \"Host('h%[1]d.test')\"\nservice = \"s%[1]d\"\n"+
			"[[http.services.s%[1]d.loadBalancer.servers]]\nurl = \"http://127.0.0.1:9\"\n", ""))
	}
	return []byte("http:\n  routers:\n" + each("    r%[1]d:\n      rule: Host('h%[1]d.test')\n      service: s%[1]d\n", "") +
		"  services:\n" + each("    s%d:\n      loadBalancer:\n        servers:\n          - url: http://127.0.0.1:9\n", ""))
}

func BenchmarkParse(b *testing.B) {
	for _, name := range []string{"x.yaml", "x.json", "x.toml"} {
		b.Run(Format(name), func(b *testing.B) {
			data := manyServices(name, 10000)
			b.ReportAllocs()
			for b.Loop() {
				if _, problems := Parse(name, data, keepKeys); len(problems) > 0 {
					b.Fatal(problems)
				}
			}
		})
	}
}
