package config

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/config/internal/tree"
)

// TraefikStart is the static configuration that Traefik would start with: a file, or else flags, or else TRAEFIK_
// environment variables.
type TraefikStart struct {
	File     string   // empty if there is no file
	Warnings []string // about the arguments and variables that have no effect

	settings []traefik.Setting // empty if there is a file
}

// IsTraefikFlag reports whether a command-line argument is a flag that Traefik has.
func IsTraefikFlag(arg string) bool { return traefik.IsFlag(arg) }

// FindTraefik finds the static configuration for Traefik's arguments and an environment, in the way that Traefik does.
func FindTraefik(args, environ []string) *TraefikStart {
	flags, named, rest := traefik.ReadFlags(args, traefikSchema())
	variables := traefik.ReadVariables(environ)
	s := &TraefikStart{File: traefik.FindFile(named, func(name string) string {
		for _, v := range environ {
			if value, ok := strings.CutPrefix(v, name+"="); ok {
				return value
			}
		}
		return ""
	})}
	warn := func(format string, args ...any) { s.Warnings = append(s.Warnings, fmt.Sprintf(format, args...)) }
	if named != "" && filepath.Clean(named) != filepath.Clean(s.File) && !strings.Contains(named, "$") {
		warn("--configFile is ignored, as in Traefik, because %s does not exist; check the path and the mount", named)
	}
	if len(rest) > 0 {
		warn("the last %s of the command line are ignored, as in Traefik, because the first of them is not a flag; "+
			"write values as --flag=value", plural(len(rest), "argument"))
	}
	for _, p := range proxyWarnings(environ) {
		warn("%s %s", p.Path, p.Message)
	}
	ignored, reason := variables, "there are flags"
	switch {
	case s.File != "":
		ignored, reason = slices.Concat(flags, variables), "weir reads "+s.File
	case len(args) > 0:
		s.settings = flags
	default:
		s.settings, ignored = variables, nil
	}
	for _, setting := range ignored {
		warn("the %s is ignored, as in Traefik, because %s", setting.Source, reason)
	}
	return s
}

// proxyWarnings returns a warning if Traefik would reach its servers through a proxy.
func proxyWarnings(environ []string) (warnings Problems) {
	for _, v := range environ {
		name, value, _ := strings.Cut(strings.ToUpper(v), "=")
		if (name == "HTTP_PROXY" || name == "HTTPS_PROXY") && value != "" {
			const message = "does not apply to servers: unlike Traefik, weir connects to them directly"
			warnings = append(warnings, Problem{File: "environment", Path: name, Message: message})
		}
	}
	return warnings
}

// IsEmpty reports whether there is neither a file nor a flag nor a variable.
func (s *TraefikStart) IsEmpty() bool { return s.File == "" && len(s.settings) == 0 }

// PingURL returns the URL of /ping, for Traefik's command healthcheck. It reads only the static configuration.
func (s *TraefikStart) PingURL() (string, error) {
	root, problems := s.tree()
	if len(problems) > 0 {
		return "", asError(problems)
	}
	traefik.Relax(root, traefikSchema(), nil)
	return traefik.PingURL(root)
}

// tree parses the static configuration.
func (s *TraefikStart) tree() (*tree.Node, Problems) {
	if s.File == "" {
		root, problems := traefik.BuildTree(s.settings, traefikSchema())
		return root, append(problems, normalizeKeys(root)...)
	}
	data, err := readBounded(s.File)
	if err != nil {
		return nil, Problems{{File: s.File, Message: "cannot be read: " + fileErrorText(err)}}
	}
	return tree.Parse(s.File, data, normalizeSpellings)
}

// commandLine is the content of the first Text of a configuration that was loaded with Loader.Traefik. With that text,
// the history and other nodes can load the configuration again.
type commandLine struct {
	File     string            `json:"file,omitempty"`
	Settings []traefik.Setting `json:"settings,omitempty"`
}

// addCommandLine adds Traefik's command line to the documents, if the loader has one.
func (l Loader) addCommandLine(docs *documents) Problems {
	if l.Traefik == nil {
		return nil
	}
	data, _ := json.Marshal(commandLine{l.Traefik.File, l.Traefik.settings}) // strings always encode
	root, problems := docs.parse(traefik.CommandLine, data)
	if len(problems) == 0 {
		docs.add(root)
	}
	return problems
}

// sources reads the files that the loader names.
func (l Loader) sources() (*sources, Problems) {
	switch {
	case l.Traefik == nil:
		return readSources(l.Paths)
	case l.Traefik.File == "":
		return new(sources), nil
	}
	return readSources([]string{l.Traefik.File})
}

// Import converts Traefik's static configuration to a configuration file of weir. It uses the first of these that is
// given: a file, flags, and environment variables that begin with TRAEFIK_. Comments at the top list the settings that
// behave differently. If some settings are invalid, Import returns the text together with a [Problems].
func Import(file string, flags, environ []string) (text []byte, err error) {
	start := TraefikStart{File: file}
	settings, named, rest := traefik.ReadFlags(flags, traefikSchema())
	fail := func(message, hint string) ([]byte, error) {
		return nil, Problems{{File: traefik.CommandLine, Message: message, Hint: hint}}
	}
	switch {
	case file != "":
	case named != "":
		return fail("Traefik ignores all other flags if --configFile is set", "write weir migrate traefik "+named)
	case len(rest) > 0:
		return fail(fmt.Sprintf("%q is not a flag of Traefik", abbreviated(rest[0])), "write values as --flag=value")
	case len(flags) > 0:
		start.settings = settings
	default:
		start.settings = traefik.ReadVariables(environ)
		if start.IsEmpty() {
			return fail("names neither a file nor flags, and no variable begins with TRAEFIK_", "")
		}
	}
	root, problems := start.tree()
	if len(problems) > 0 {
		return nil, asError(problems)
	}
	return importTree(root, environ)
}

func importTree(root *tree.Node, environ []string) ([]byte, error) {
	relaxed := traefik.Relax(root, traefikSchema(), map[string]bool{root.Pos.File: true})
	var files *tree.Node
	if providers := root.Get("providers"); providers != nil {
		files = providers.Get("file")
	}
	pages := traefik.SavePages(root)
	_, warnings, problems := takeProviders(root)
	warnings = slices.Concat(relaxed, warnings, traefik.Convert(root, true), proxyWarnings(environ))
	traefik.ConvertLog(root)
	traefik.ConvertAccessLog(root)
	complete := root.Clone()
	traefik.ConvertServersTransport(complete) // the file keeps the section, which is also for what providers find
	_, d := decodeRoot(complete)
	problems = append(problems, d.problems...)
	if files != nil && !namesItself(files) {
		root.Section("providers", files.Pos).Put(tree.Entry{Key: "file", Pos: files.Pos, Value: files})
	}
	pages.Restore(root)
	body, err := encode(yamlOfTree(root))
	if err != nil {
		return nil, err
	}
	var text strings.Builder
	for _, p := range slices.Concat(problems, warnings) {
		line := Problem{File: cmp.Or(p.Path, p.File), Message: p.Message, Hint: p.Hint}.Error()
		fmt.Fprintf(&text, "# %s\n", strings.ReplaceAll(line, "\n", " "))
	}
	text.Write(body)
	return []byte(text.String()), asError(problems)
}

// namesItself reports whether providers.file names the file that it is in. What that defines is in the output already.
func namesItself(n *tree.Node) bool {
	name := n.Get("filename")
	return name != nil && realPath(name.Value) == realPath(n.Pos.File)
}

// yamlOfTree returns the tree as YAML.
func yamlOfTree(n *tree.Node) *yaml.Node {
	switch n.Kind {
	case tree.Mapping:
		out := &yaml.Node{Kind: yaml.MappingNode}
		for _, e := range n.Entries() {
			out.Content = append(out.Content, yamlText(e.Key), yamlOfTree(e.Value))
		}
		return out
	case tree.List:
		out := &yaml.Node{Kind: yaml.SequenceNode}
		for _, item := range n.Items {
			out.Content = append(out.Content, yamlOfTree(item))
		}
		return out
	case tree.Text:
		if _, isBool := n.Bool(); isBool {
			return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: strings.ToLower(n.Value)}
		}
		return yamlText(n.Value)
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: n.Value}
}
