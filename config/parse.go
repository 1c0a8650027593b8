package config

import "github.com/weirlb/weir/config/internal/tree"

// Parse parses one document. The extension of name determines the format: YAML, TOML
// or JSON. Flags and environment variables are ignored. The error is a [Problems].
func Parse(name string, data []byte) (*Config, error) {
	root, problems := tree.Parse(name, data, normalizeKeys)
	if len(problems) == 0 && root.IsEmpty() {
		problems = Problems{{File: name, Line: 1, Col: 1, Message: "the document is empty"}}
	}
	if len(problems) > 0 {
		return nil, asError(problems)
	}
	cfg, err := assembly{root: root, installs: root.Get("providers") != nil, override: func(*Config, *decoder) {}}.assemble()
	if err == nil {
		cfg.texts = []Text{{name, data}}
	}
	return cfg, err
}
