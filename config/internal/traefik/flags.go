package traefik

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// CommandLine is the file name in problems that concern the flags or variables as a whole.
const CommandLine = "command line"

// A Setting is one flag or environment variable.
type Setting struct {
	Source string `json:"source"` // for messages, such as "flag --api"
	Name   string `json:"name"`   // keys and list indexes, such as entryPoints.web.http.tls.domains[0].main
	Value  string `json:"value"`
}

// configFileFlag names the file with the static configuration.
const configFileFlag = "configFile"

// removedSections are the sections of Traefik v2 that v3 no longer has. Relax removes them.
var removedSections = []string{"hub", "pilot"}

// IsFlag reports whether an argument is a flag that Traefik has, judging by its first key.
func IsFlag(arg string) bool {
	name := strings.TrimLeft(arg, "-")
	if end := strings.IndexAny(name, ".="); end >= 0 {
		name = name[:end]
	}
	return strings.HasPrefix(arg, "-") &&
		(isStaticSection(name) || containsFold(removedSections, name) || strings.EqualFold(name, configFileFlag))
}

// ReadVariables returns the settings in TRAEFIK_ environment variables. Traefik's keys contain no underscores, so every
// underscore separates two keys. Variables that name no section, such as TRAEFIK_DASHBOARD_USERS, belong to the user.
func ReadVariables(environ []string) (all []Setting) {
	for _, v := range slices.Sorted(slices.Values(environ)) {
		variable, value, _ := strings.Cut(v, "=")
		rest, ok := strings.CutPrefix(variable, "TRAEFIK_")
		if section, _, _ := strings.Cut(rest, "_"); ok && isStaticSection(section) &&
			section == strings.ToUpper(section) {
			name := strings.ToLower(strings.ReplaceAll(rest, "_", "."))
			all = append(all, Setting{"environment variable " + variable, name, value})
		}
	}
	return all
}

// ReadFlags returns the settings in flags such as --entryPoints.web.address=:80, and the value of --configFile. A flag
// for a boolean or an object needs no value. Like Traefik, ReadFlags stops at the first argument that is not a flag,
// and returns the remaining arguments.
func ReadFlags(args []string, s *Schema) (all []Setting, configFile string, rest []string) {
	for len(args) > 0 && strings.HasPrefix(args[0], "-") && strings.TrimLeft(args[0], "-") != "" {
		name, value, given := strings.Cut(strings.TrimLeft(args[0], "-"), "=")
		args = args[1:]
		if !given {
			value = "true"
			if len(args) > 0 && takesValue(schemaAt(s, name), args[0]) {
				value, args = args[0], args[1:]
			}
		}
		if strings.EqualFold(name, configFileFlag) {
			configFile = value
		} else {
			all = append(all, Setting{"flag --" + name, name, value})
		}
	}
	return all, configFile, args
}

// takesValue reports whether the argument next is the value of a flag. s is nil if the type of the flag is unknown.
func takesValue(s *Schema, next string) bool {
	if s == nil || s.Kind == Opaque {
		return !strings.HasPrefix(next, "-")
	}
	return s.Kind != Bool && s.Kind != Object
}

func splitName(name string) []string {
	return strings.Split(strings.ReplaceAll(strings.ReplaceAll(name, "[", "."), "]", ""), ".")
}

// schemaAt returns the schema of a setting, or nil if it is unknown.
func schemaAt(s *Schema, name string) *Schema {
	for _, key := range splitName(name) {
		s = s.key(key)
	}
	return s
}

// settingTree is a node in the tree of the settings' names.
type settingTree struct {
	key      string
	spelling string // the name of the setting that determines the letter case of key
	pos      tree.Position
	value    string
	children []*settingTree
}

// BuildTree converts settings to a tree. Of repeated settings, the last one takes precedence, except that lists are
// joined.
func BuildTree(settings []Setting, s *Schema) (*tree.Node, tree.Problems) {
	root := &settingTree{pos: tree.Position{File: CommandLine}}
	var problems tree.Problems
	for _, setting := range settings {
		keys, pos := splitName(setting.Name), tree.Position{File: setting.Source}
		if len(keys) > tree.MaxDepth || slices.Contains(keys, "") || (!IsFlag("-"+keys[0]) && s.key(keys[0]) == nil) {
			problems = append(problems, pos.Problem("", "is not a flag of Traefik", ""))
			continue
		}
		t := root
		for _, key := range keys {
			t = t.child(key, setting.Name, pos)
		}
		if leaf := schemaAt(s, setting.Name); leaf != nil && leaf.Kind == List && t.value != "" {
			setting.Value = t.value + "," + setting.Value
		}
		t.value = setting.Value
	}
	if len(root.children) == 0 {
		return &tree.Node{Kind: tree.Mapping, Pos: root.pos}, problems
	}
	n := root.node(s, &problems)
	return n, problems
}

// child returns the child with a key in any letter case, and adds it if necessary. As in Traefik, the setting whose
// name sorts first determines the spelling.
func (t *settingTree) child(key, name string, pos tree.Position) *settingTree {
	i := slices.IndexFunc(t.children, func(c *settingTree) bool { return strings.EqualFold(c.key, key) })
	if i < 0 {
		i, t.children = len(t.children), append(t.children, &settingTree{key: key, spelling: name, pos: pos})
	}
	c := t.children[i]
	if name < c.spelling {
		c.key, c.spelling = key, name
	}
	return c
}

// index returns the list index that the key of t is, or -1.
func (t *settingTree) index() int {
	if i, err := strconv.Atoi(t.key); err == nil {
		return i
	}
	return -1
}

// node converts t. The keys below an object that a flag disables have no effect. s is nil if the type of t is unknown.
func (t *settingTree) node(s *Schema, problems *tree.Problems) *tree.Node {
	enabled := t.value == "" || strings.EqualFold(t.value, "true")
	switch {
	case len(t.children) == 0, !enabled && (s == nil || s.Optional):
		return &tree.Node{Kind: tree.Text, Pos: t.pos, Value: t.value}
	case !enabled && s.Kind != Object && s.Kind != Map:
		*problems = append(*problems, t.pos.Problem("", "contradicts another flag", ""))
	}
	n := &tree.Node{Kind: tree.Mapping, Pos: t.pos}
	if (s == nil || s.Kind != Map) &&
		!slices.ContainsFunc(t.children, func(c *settingTree) bool { return c.index() < 0 }) {
		n.Kind = tree.List
		slices.SortStableFunc(t.children, func(a, b *settingTree) int { return a.index() - b.index() })
	}
	for _, c := range t.children {
		inner := c.node(s.key(c.key), problems)
		if n.Kind == tree.List {
			n.Items = append(n.Items, inner)
		} else {
			n.Put(tree.Entry{Key: c.key, Pos: c.pos, Value: inner})
		}
	}
	return n
}
