package snippet

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// bodyOptions are the directives that change response bodies.
type bodyOptions struct {
	encodings, compressedTypes []string
	substitutions              [][]string
	substitutedTypes           []string
	repeated                   bool // substitute all matches
}

func addBodyOption(s *Snippet, b *block, d directive) error {
	o := &s.body
	if b != s.root {
		return harmless{errPlace}
	}
	switch d.name {
	case "sub_filter":
		if d.args[0] == "" || slices.ContainsFunc(d.args, reference.MatchString) {
			return harmless{errArguments}
		}
		o.substitutions = append(o.substitutions, d.args)
	case "sub_filter_once":
		o.repeated = d.args[0] == "off"
	case "sub_filter_types":
		o.substitutedTypes = d.args
	case "gzip", "brotli":
		name := strings.Replace(d.name, "brotli", "br", 1)
		if d.args[0] == "on" && !slices.Contains(o.encodings, name) {
			o.encodings = append(o.encodings, name)
		}
	default:
		o.compressedTypes = append(o.compressedTypes, d.args...)
	}
	return nil
}

var mediaType = regexp.MustCompile(`^[\w.+-]+/[\w.+-]+$`)

// MediaTypes converts one of nginx's lists of types, which always include HTML. It returns nil for all types.
func MediaTypes(listed []string) []string {
	if slices.Contains(listed, "*") {
		return nil
	}
	all := append([]string{"text/html"}, listed...)
	return slices.DeleteFunc(all, func(t string) bool { return !mediaType.MatchString(t) })
}

func (o *bodyOptions) middlewares() (all []dynamic.Middleware) {
	if len(o.encodings) > 0 {
		c := &dynamic.Compress{Encodings: o.encodings, Types: MediaTypes(o.compressedTypes), MinBytes: 20}
		all = append(all, dynamic.Middleware{Compress: c})
	}
	if len(o.substitutions) == 0 {
		return all
	}
	body := &dynamic.RewriteBody{ContentTypes: MediaTypes(o.substitutedTypes)}
	var final []dynamic.BodyRewrite
	for i, pair := range o.substitutions {
		from, to := regexp.QuoteMeta(pair[0]), strings.ReplaceAll(pair[1], "$", "$$")
		if i < len(o.substitutions)-1 { // later patterns must not match the replacement, so a placeholder stands for it
			mark := string([]rune{0xFDD0, 0xF0000 + rune(i)}) // a noncharacter, and one for private use
			final, to = append(final, dynamic.BodyRewrite{Regex: mark, Replacement: to}), mark
		}
		if !o.repeated {
			from, to = "^(.*?)"+from, "${1}"+to
		}
		body.Rewrites = append(body.Rewrites, dynamic.BodyRewrite{Regex: "(?is)" + from, Replacement: to})
	}
	body.Rewrites = append(body.Rewrites, final...)
	return append(all, dynamic.Middleware{RewriteBody: body})
}
