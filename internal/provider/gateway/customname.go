package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// joinedName is Traefik's name for an object. Objects in different namespaces can collide.
func joinedName(namespace, name string) string { return namespace + "-" + name }

// safeName is the name with safeNaming. It is unique, because a namespace cannot contain an underscore.
func safeName(namespace, name string) string { return namespace + "_" + name }

// customNames gives objects their names in the configuration.
type customNames struct {
	safe    bool
	holders map[string][]string // by kind and joined name: the namespaces that have such an object, oldest first
}

// assignNames assigns names to objects, which must be sorted by age within each kind.
func assignNames(all []*Custom, safe bool) customNames {
	n := customNames{safe, make(map[string][]string)}
	for _, o := range all {
		key := o.Kind + " " + joinedName(o.Metadata.Namespace, o.Metadata.Name)
		n.holders[key] = append(n.holders[key], o.Metadata.Namespace)
	}
	return n
}

// of returns the name of an object, which need not exist. It never returns the name of an object in another namespace: the oldest object keeps the joined name, and the others get safe names.
func (n customNames) of(kind, namespace, name string) string {
	holders := n.holders[kind+" "+joinedName(namespace, name)]
	if n.safe || len(holders) > 0 && holders[0] != namespace || strings.Contains(name, "/") { // generated names start with NAMESPACE/
		return safeName(namespace, name)
	}
	return joinedName(namespace, name)
}

// collides reports whether several objects have the same joined name as this one.
func (n customNames) collides(kind, namespace, name string) bool {
	return !n.safe && len(n.holders[kind+" "+joinedName(namespace, name)]) > 1
}

// kindFor returns the variant of the kind Middleware or ServersTransport that the object refers to.
func (c *custom) kindFor(kind string) string {
	if protocols[c.object.Kind] == "tcp" {
		return kind + "TCP"
	}
	return kind
}

// namespaceOf returns the namespace of a reference.
func (c *custom) namespaceOf(ref dynamic.Tree) (string, error) {
	own := c.object.Metadata.Namespace
	namespace := cmp.Or(ref.Text("namespace"), own)
	if namespace != own && !c.CrossNamespace {
		return "", fmt.Errorf("%s is in another namespace: that needs allowCrossNamespace", ref.Text("name"))
	}
	return namespace, nil
}

// named resolves a reference to a name in the configuration. A name with an @ belongs to a file or another provider.
func (c *custom) named(kind string, ref dynamic.Tree) (string, error) {
	name := ref.Text("name")
	_, provider, foreign := strings.Cut(name, "@")
	switch {
	case name == "":
		return "", nil
	case strings.HasPrefix(strings.ToLower(provider), "kubernetes") && !c.CrossNamespace:
		return "", fmt.Errorf("%s may be in another namespace: write its own name, without the provider, or set allowCrossNamespace", name)
	case foreign:
		return name, c.checkCrossProvider(c.object.Metadata.Namespace, name)
	}
	namespace, err := c.namespaceOf(ref)
	return c.names.of(kind, namespace, name) + "@" + CustomProvider, err
}

// allNamed resolves the references under the key middlewares.
func (c *custom) allNamed(of dynamic.Tree) (names []string, err error) {
	for _, ref := range of.Children("middlewares") {
		name, err := c.named(c.kindFor("Middleware"), ref)
		if err != nil {
			return nil, err
		}
		if name == "" {
			return nil, errors.New("a reference to a middleware has no name")
		}
		names = append(names, name)
	}
	return names, nil
}
