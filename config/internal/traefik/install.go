package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// searchPath has the locations of Traefik's static configuration, without extensions, in the order in which it tries
// them.
var searchPath = []string{"/etc/traefik/traefik", "$XDG_CONFIG_HOME/traefik", "$HOME/.config/traefik", "./traefik"}

// FindFile returns the first file that exists among named, which may be empty, and Traefik's search path. It returns ""
// if there is none.
func FindFile(named string, getenv func(string) string) string {
	candidates := []string{named}
	for _, base := range searchPath {
		candidates = append(candidates, base+".toml", base+".yaml", base+".yml")
	}
	for _, path := range candidates {
		path = strings.TrimPrefix(os.Expand(path, getenv), "./")
		if _, err := os.Stat(path); path != "" && !errors.Is(err, fs.ErrNotExist) {
			return path
		}
	}
	return ""
}

// Install completes the static configuration of a weir that was started in Traefik's place. Unless the configuration
// has defaults: weir, it gets Traefik's defaults, even the ones that would change an existing weir installation.
func Install(root *tree.Node) tree.Problems {
	c := &converter{root: root}
	pos := tree.Position{File: root.Pos.File, Line: 1, Col: 1}
	if providers := root.Get("providers"); providers == nil || providers.Kind == tree.Null {
		root.Drop("providers")
		root.Section("providers", pos)
	}
	if root.Get("defaults") == nil {
		root.PutText("defaults", Defaults, pos)
		c.raiseHeaderLimits()
	}
	if !Selected(root) {
		return nil
	}
	setDefault(root, "onError", "skip")
	if e := root.Get("entryPoints"); e != nil && e.Kind == tree.Mapping && e.IsEmpty() {
		root.Drop("entryPoints") // Convert adds the default entrypoint
	}
	for _, key := range []string{"api", "ping"} {
		if n := root.Get(key); n != nil && n.Kind == tree.Null {
			root.Drop(key)
			c.warn(tree.Path{}.Key(key), n.Pos,
				"is disabled, as in Traefik, because it has no value", "write {} to enable it")
		}
	}
	root.Each("certificatesResolvers.*.acme", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
		if e.Value.Kind == tree.Mapping {
			setDefault(e.Value, "storage", "acme.json")
		}
	})
	root.Each("entryPoints.*.address", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
		// In Traefik, both wildcard addresses accept IPv4 and IPv6 clients.
		if host, port, _ := strings.Cut(strings.Replace(e.Value.Value, "[::]", "0.0.0.0", 1), ":"); host == "0.0.0.0" {
			e.Value.Value = ":" + port
		}
	})
	if len(root.Get("providers").Entries()) == 0 {
		c.warn(tree.Path{}.Key("providers"), root.Pos,
			"no provider is enabled, so weir has no routers and serves nothing",
			"add --providers.docker or --providers.file.directory, or mount the configuration as "+
				"/etc/traefik/traefik.yml")
	}
	return c.warnings
}

// PingURL returns the URL at which a static configuration serves /ping.
func PingURL(root *tree.Node) (string, error) {
	c := &converter{root: root}
	ping := c.enabledSection("ping")
	if ping == nil {
		return "", errors.New("ping is not enabled: add --ping to this command and to the proxy, or ping: {} to " +
			"traefik.yml")
	}
	ping.FixCase("entryPoint")
	name := cmp.Or(textOf(ping, "entryPoint"), pagesEntryPoint)
	if !c.hasEntryPoint(name, true, ping.Pos) {
		return "", fmt.Errorf("ping.entryPoint: no %q in entryPoints", name)
	}
	address, _, _ := strings.Cut(textOf(root.Get("entryPoints").Get(name), "address"), "/")
	if host, port, err := net.SplitHostPort(address); err == nil && (host == "" || host == "0.0.0.0" || host == "::") {
		address = "127.0.0.1:" + port // an empty host is not valid in a request
	}
	return "http://" + address + "/ping", nil
}
