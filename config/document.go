package config

import "github.com/weirlb/weir/config/internal/tree"

// Document reads a YAML or JSON text that comes from elsewhere, and returns it as maps, lists and texts for [Provided]. It is not rendered as
// a template, because that could show the environment and files of this machine. name is for messages.
func Document(name string, data []byte) (map[string]any, error) {
	document, problems := tree.ParsePlain(name, data, normalizeKeys)
	return document, asError(problems)
}
