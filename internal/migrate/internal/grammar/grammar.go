// Package grammar has the pieces from which tests generate configurations of HAProxy and nginx.
package grammar

import (
	"cmp"
	_ "embed"
	"math/rand/v2"
	"regexp"
	"strings"
)

var (
	//go:embed haproxy.txt
	haproxy string
	//go:embed nginx.txt
	nginx string
)

// Grammar has alternatives by name. Within an alternative, <name> stands for one of that name.
type Grammar map[string][]string

// HAProxy returns the grammar for HAProxy.
func HAProxy() Grammar { return parse(haproxy) }

// Nginx returns the grammar for nginx.
func Nginx() Grammar { return parse(nginx) }

func parse(text string) Grammar {
	g := make(Grammar)
	var name string
	for line := range strings.SplitSeq(text, "\n") {
		switch {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			name = strings.Trim(line, "[]")
		default:
			g[name] = append(g[name], strings.ReplaceAll(line, " | ", "\n"))
		}
	}
	return g
}

var reference = regexp.MustCompile(`<[\w-]+>`)

// Expand replaces the references in a text by random alternatives.
func (g Grammar) Expand(r *rand.Rand, text string) string {
	return reference.ReplaceAllStringFunc(text, func(name string) string {
		all := g[strings.Trim(name, "<>")]
		return g.Expand(r, all[r.IntN(len(all))])
	})
}

// marked matches the part of an alternative that is under test: `part`, or `part ~ equivalent`.
var marked = regexp.MustCompile("`([^`]*?)(?: ~ ([^`]*))?`")

// With returns a text with its marked parts.
func With(text string) string { return marked.ReplaceAllString(text, "$1") }

// Without returns a text without its marked parts.
func Without(text string) string { return marked.ReplaceAllString(text, "") }

// WithEquivalents is like With, but prefers a part's equivalent.
func WithEquivalents(text string) string {
	return marked.ReplaceAllStringFunc(text, func(part string) string {
		m := marked.FindStringSubmatch(part)
		return cmp.Or(m[2], m[1])
	})
}

// Missing returns the keywords of a table that the grammar does not mention.
func (g Grammar) Missing(keywords string) (missing []string) {
	var text strings.Builder
	for _, all := range g {
		for _, alternative := range all {
			lines, _, _ := strings.Cut(alternative, " => ")
			text.WriteString(" " + With(lines) + " ")
		}
	}
	for keyword := range strings.FieldsSeq(keywords) {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.TrimSuffix(keyword, "=")), ":", "[: ]")
		if !regexp.MustCompile(`[\s\["]` + pattern + `[\s\](;="]`).MatchString(text.String()) {
			missing = append(missing, keyword)
		}
	}
	return missing
}
