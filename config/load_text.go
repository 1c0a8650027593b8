package config

import (
	"bytes"

	"github.com/weirlb/weir/config/internal/tree"
)

// Text is the content of a configuration file.
type Text struct {
	File string `json:"file"` // its path; the extension determines the format
	Data []byte `json:"data"`
}

// Texts returns the files from which the configuration was loaded or parsed, as they were then. Nobody may modify them.
func (c *Config) Texts() []Text { return c.texts }

// LoadTexts is like [Load], but takes the contents of the files as arguments, and ignores flags and environment variables. Files that
// providers.file names must be among them.
func LoadTexts(texts []Text) (*Config, error) {
	docs := &documents{}
	var empty Problems
	for _, t := range texts {
		if len(bytes.TrimSpace(t.Data)) == 0 {
			empty = append(empty, Problem{File: t.File, Line: 1, Col: 1, Message: "the document is empty"})
			continue
		}
		root, problems := docs.parse(t.File, t.Data)
		docs.problems = append(docs.problems, problems...)
		if len(problems) == 0 {
			docs.add(root)
		}
	}
	if len(docs.problems) > 0 {
		return nil, asError(docs.problems)
	}
	if docs.root.IsEmpty() {
		return nil, Problems{{Message: "the configuration is empty"}}
	}
	installs := docs.root.Get("providers") != nil
	named, warnings, problems := takeProviders(docs.root)
	if named == nil { // only files that providers.file names may be empty
		problems = append(problems, empty...)
	}
	if len(problems) > 0 {
		return nil, asError(problems)
	}
	cfg, err := assembly{root: docs.root, installs: installs, warnings: warnings, files: docs.traefik, override: func(*Config, *decoder) {}}.assemble()
	if err != nil {
		return nil, err
	}
	cfg.texts = texts
	return cfg, nil
}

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

// Document reads a YAML or JSON text that comes from elsewhere, and returns it as maps, lists and texts for [Provided]. It is not rendered as
// a template, because that could show the environment and files of this machine. name is for messages.
func Document(name string, data []byte) (map[string]any, error) {
	document, problems := tree.ParsePlain(name, data, normalizeDocument)
	return document, asError(problems)
}
