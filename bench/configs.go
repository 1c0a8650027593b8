package main

import (
	"embed"
	"fmt"
	"path"
	"strings"
)

// configFiles has the configuration templates, in a directory for each balancer. A file is named after its shape, with any
// extension. Files in parts are shared: {{template "head" .}} inserts parts/head. Files in extras are used by
// configurations. The directory wan has one file per balancer for the command of that name.
//
//go:embed configs
var configFiles embed.FS

// configsOf returns the configurations of a balancer by shape. Each starts with the definitions of the parts, which produce
// no output.
func configsOf(name string) map[shape]string {
	configs, parts := make(map[shape]string), partsOf(name)
	for file, text := range filesIn(name) {
		configs[shape(stem(file))] = parts + text
	}
	return configs
}

// partsOf returns the definitions of a balancer's parts.
func partsOf(name string) string {
	var parts strings.Builder
	for file, text := range filesIn(name + "/parts") {
		// The newline after {{template}} ends the last line.
		fmt.Fprintf(&parts, "{{define %q}}%s{{end}}", stem(file), strings.TrimSuffix(text, "\n"))
	}
	return parts.String()
}

// extrasOf returns the further files of a balancer by name.
func extrasOf(name string) map[string]string { return filesIn(name + "/extras") }

// filesIn returns the files in a directory of configs by name. It panics if there is no such directory.
func filesIn(dir string) map[string]string {
	dir = path.Join("configs", dir)
	entries, err := configFiles.ReadDir(dir)
	if err != nil {
		panic(err)
	}
	texts := make(map[string]string)
	for _, e := range entries {
		if e.IsDir() {
			continue
		}
		text, err := configFiles.ReadFile(path.Join(dir, e.Name()))
		if err != nil {
			panic(err)
		}
		texts[e.Name()] = string(text)
	}
	return texts
}

// stem returns a file name without extension.
func stem(file string) string { return strings.TrimSuffix(file, path.Ext(file)) }
