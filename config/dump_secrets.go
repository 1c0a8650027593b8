package config

import (
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/rule"
)

const hidden = tree.Hidden

// DumpHidden is like Dump, with "(hidden)" in place of all text that can be secret: keys,
// passwords and their hashes, header values, command lines, health-check payloads, plugin
// options, and the user information and query of URLs.
func (c *Config) DumpHidden() ([]byte, error) { return encode(c.Hidden().dumper().tree()) }

// secrecy says which part of a field's text is secret. Keys of maps never are.
type secrecy string

const (
	unclassified secrecy = ""     // treated like allSecret; a test rejects it
	noText       secrecy = "none" // the field has no text, except in fields of its own
	public       secrecy = "no"   // names, addresses, patterns and file names; a private key is hidden even here
	urlSecret    secrecy = "url"  // user information, query and fragment
	ruleSecret   secrecy = "rule" // values of header and query matchers
	hashSecret   secrecy = "hash" // the part after the colon in name:hash
	allSecret    secrecy = "all"
)

// secrecyOf classifies a field of a struct by its secret tag. Fields without text, and enums, need no tag.
func secrecyOf(f field) secrecy {
	t := f.typ
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		t = t.Elem()
	}
	switch {
	case f.secret != unclassified:
		return f.secret
	case t.Kind() != reflect.String:
		return noText
	case f.enum != nil:
		return public
	}
	return unclassified
}

// hide replaces the secrets in the value of a field.
func (s secrecy) hide(n *yaml.Node) {
	if s == noText {
		return
	}
	if n.Kind == yaml.ScalarNode {
		if text := s.hideText(n.Value); text != n.Value {
			*n = *yamlText(text)
		}
	}
	for i, inner := range n.Content {
		if n.Kind != yaml.MappingNode || i%2 == 1 {
			s.hide(inner)
		}
	}
}

func (s secrecy) hideText(text string) string {
	switch {
	case text == "":
		return ""
	case tree.IsPEM(text) && strings.Contains(text, "PRIVATE KEY"): // in any field, since many take a file name or its content
		return hidden
	case s == public:
		return text
	case s == urlSecret:
		return tree.HideURL(text)
	case s == ruleSecret:
		return rule.Hide(text)
	case s == hashSecret && strings.Contains(text, ":"):
		return text[:strings.IndexByte(text, ':')+1] + hidden
	}
	return hidden
}

var (
	// urlInText matches a URL. Only in quotes can it contain spaces.
	urlInText = regexp.MustCompile(`"[A-Za-z][\w+.-]*://(?:\\.|[^"\\])*"|[A-Za-z][\w+.-]*://[^\s"]*[^\s":,]`)
	// quotedText matches the output of %q.
	quotedText = regexp.MustCompile(`"(?:\\.|[^"\\])*"`)
	// foundValue matches how node.describe shows values other than text.
	foundValue = regexp.MustCompile(`(the (?:number|date)) \S+`)
)

// HideURLs returns a message with "(hidden)" in place of the user information, query and fragment of each URL in it.
func HideURLs(message string) string {
	if !strings.Contains(message, "://") {
		return message
	}
	return urlInText.ReplaceAllStringFunc(message, func(match string) string {
		if match[0] == '"' {
			return `"` + tree.HideURL(match[1:len(match)-1]) + `"`
		}
		return tree.HideURL(match)
	})
}

// hideValues hides what the messages quote of secret fields, so that no check has to know which fields these are.
func hideValues(ps Problems) {
	for i := range ps {
		p := &ps[i]
		switch s := secrecyAt(reflect.TypeFor[Config](), "."+p.Path); s {
		case public:
		case ruleSecret:
			p.Message = rule.Hide(p.Message)
		default:
			p.Message = quotedText.ReplaceAllStringFunc(p.Message, func(quoted string) string {
				value, _ := strconv.Unquote(quoted)
				if strings.HasSuffix(p.Path, "."+value) {
					return quoted // the key of a map
				}
				return strconv.Quote(s.hideText(value))
			})
			if s != urlSecret {
				p.Message = foundValue.ReplaceAllString(p.Message, "$1 "+hidden)
			}
		}
	}
}

// secrecyAt returns the secrecy of the field at a path below a type, such as .routers.shop.rule. It is public if the path does not
// lead to text.
func secrecyAt(t reflect.Type, path string) secrecy {
	switch t.Kind() {
	case reflect.Pointer:
		return secrecyAt(t.Elem(), path)
	case reflect.Slice:
		if strings.HasPrefix(path, "[") {
			_, path, _ = strings.Cut(path, "]")
		}
		return secrecyAt(t.Elem(), path)
	case reflect.Map:
		for i := 1; i < len(path); i++ { // the name can contain dots
			if path[i] != '.' {
				continue
			}
			if s := secrecyAt(t.Elem(), path[i:]); s != public {
				return s
			}
		}
	case reflect.Struct:
		if _, object, ok := arms(t); ok {
			return secrecyAt(object.typ, path)
		}
		for _, f := range keysOf(t) {
			switch rest, ok := strings.CutPrefix(path, "."+f.key); {
			case !ok || (rest != "" && rest[0] != '.' && rest[0] != '['):
			case f.secret == noText:
				return secrecyAt(f.typ, rest)
			default:
				return f.secret
			}
		}
	}
	return public
}
