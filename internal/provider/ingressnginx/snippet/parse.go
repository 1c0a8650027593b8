// Package snippet translates fragments of nginx's configuration to rules middlewares.
//
// Snippets are untrusted. The result can only edit, redirect or refuse requests: it names no file, server or other
// object. A directive without a translation closes its block, unless it is known to restrict nothing.
package snippet

import "github.com/weirlb/weir/internal/nginxconf"

// directive is a statement with its arguments, and with its block if it has one.
type directive struct {
	name     string
	args     []string
	isBlock  bool
	children []directive
}

const (
	maxDirectives = 500
	maxDepth      = 8
)

func parse(text string) ([]directive, error) {
	all, _, err := nginxconf.Parse(text, nginxconf.Limits{Directives: maxDirectives, Depth: maxDepth})
	return directivesOf(all), err
}

func directivesOf(parsed []nginxconf.Directive) (all []directive) {
	for _, d := range parsed {
		all = append(all, directive{d.Name, d.Args, d.IsBlock, directivesOf(d.Children)})
	}
	return all
}
