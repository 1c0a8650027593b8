package traefik

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// Defaults is the value of the key defaults that selects Traefik's defaults.
const Defaults = "traefik"

// weirSections are the sections that only weir has.
var weirSections = []string{"admin", "bgp", "cluster", "engine", "listen", "resolvers", "rollout"}

// ChooseDefaults selects Traefik's defaults for a configuration with providers, unless it has the key defaults or a
// section that only weir has.
func ChooseDefaults(root *tree.Node) (warnings tree.Problems) {
	if root.Get("defaults") != nil || !WouldSelect(root) {
		return nil
	}
	root.Put(tree.Entry{Key: "defaults", Value: &tree.Node{Kind: tree.Text, Value: Defaults}})
	c := &converter{root: root}
	c.raiseHeaderLimits()
	return c.warnings
}

// WouldSelect reports whether a configuration with providers gets Traefik's defaults.
func WouldSelect(root *tree.Node) bool {
	if root.Get("defaults") != nil {
		return Selected(root)
	}
	return !slices.ContainsFunc(weirSections, func(key string) bool { return root.Get(key) != nil })
}

// Selected reports whether the key defaults selects Traefik's defaults.
func Selected(root *tree.Node) bool { return strings.EqualFold(textOf(root, "defaults"), Defaults) }

// ApplyDefaults writes Traefik's defaults into the tree if the key defaults selects them. The defaults for
// ingress-nginx take precedence.
func ApplyDefaults(root *tree.Node) {
	nginxDefaults(root)
	if Selected(root) {
		clientDefaults(root)
		accessLogDefaults(root)
		passiveCheckDefaults(root)
	}
}

// nginxDefaults makes the entrypoints of the provider for ingress-nginx forward URLs unchanged, as nginx does. It does
// nothing if Traefik's defaults were requested, and not merely selected by ChooseDefaults.
func nginxDefaults(root *tree.Node) {
	provider := root.At("providers", "kubernetesIngressNGINX")
	if provider == nil || (Selected(root) && root.Get("defaults").Pos.File != "") {
		return
	}
	named := []string{textOf(provider, "httpEntryPoint"), textOf(provider, "httpsEntryPoint")}
	root.Each("entryPoints.*", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
		served := slices.Contains(named, "") || slices.Contains(named, e.Key)
		address := strings.ToLower(textOf(e.Value, "address"))
		if !served || e.Provided || address == "" || strings.HasSuffix(address, "/udp") {
			return
		}
		if http := e.Value.Section("http", e.Pos); http != nil {
			setDefault(http, "sanitizePath", "false")
			setDefault(http, "querySemicolons", "keep")
		}
	})
}

// passiveCheckDefaults adds Traefik's defaults to passive health checks: a single failure ejects any server for the
// length of failureWindow.
func passiveCheckDefaults(root *tree.Node) {
	root.Each("http.services.*.loadBalancer.passiveHealthCheck", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
		check := e.Value
		if check.Kind != tree.Mapping {
			return
		}
		check.FixCase("maxFailedAttempts", "failureWindow", "ejectionTime", "ejectLast")
		add := func(key string, value *tree.Node) {
			if check.Get(key) == nil && value != nil {
				check.Put(tree.Entry{Key: key, Pos: e.Pos, Value: value})
			}
		}
		add("maxFailedAttempts", &tree.Node{Kind: tree.Integer, Pos: e.Pos, Value: "1"})
		add("ejectLast", &tree.Node{Kind: tree.Text, Pos: e.Pos, Value: "true"})
		add("ejectionTime", check.Get("failureWindow"))
	})
}

// setDefault adds a key with a text value to a mapping, unless the mapping has the key in any letter case.
func setDefault(n *tree.Node, key, value string) {
	n.FixCase(key)
	if n.Get(key) == nil {
		n.PutText(key, value, n.Pos)
	}
}

// accessLogDefaults adds Traefik's defaults to the access log.
func accessLogDefaults(root *tree.Node) {
	if log := root.Get("accessLog"); log != nil && log.Kind == tree.Mapping {
		setDefault(log, "addInternals", "false")
		setDefault(log, "format", "common")
	}
}

// clientDefaults adds the Traefik defaults that clients can notice: a single health check changes a server's state,
// request headers may be larger, and an unknown server name gets a self-signed certificate.
func clientDefaults(root *tree.Node) {
	for _, protocol := range []string{"http", "tcp"} {
		root.Each(protocol+".services.*.loadBalancer.healthCheck", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
			if e.Value.Kind == tree.Mapping {
				checkFallDefault(e.Value)
				setDefault(e.Value, "rise", "1")
				checkTimeoutDefault(e.Value)
			}
		})
	}
	root.Each("entryPoints.*", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
		address := e.Value.Get("address")
		if address == nil || strings.HasSuffix(strings.ToLower(address.Value), "/udp") {
			return
		}
		e.Value.FixCase("http")
		if http := e.Value.Section("http", e.Pos); http != nil {
			setDefault(http, "maxHeaderBytes", strconv.Itoa(128<<10))
			setDefault(http, "querySemicolons", "separate")
			setDefault(http, "otherHost", "ignore")
		}
	})
	storeDefaults(root)
}

// checkFallDefault lets one failed check mark a server as down, unless the check has weir's default interval. That is
// much shorter than Traefik's, so the check would catch brief faults that Traefik misses.
func checkFallDefault(check *tree.Node) {
	check.FixCase("interval")
	if check.Get("interval") != nil {
		setDefault(check, "fall", "1")
	} else {
		setDefault(check, "fastInterval", "2s")
	}
}

// checkTimeoutDefault gives a health check Traefik's timeout, unless it has the key type, which only weir has.
func checkTimeoutDefault(check *tree.Node) {
	check.FixCase("type", "timeout")
	if check.Get("type") == nil {
		setDefault(check, "timeout", "5s")
	}
}

// storeDefaults enables storeDefaults in the default TLS store, unless the key is already set.
func storeDefaults(root *tree.Node) {
	tls := root.Section("tls", root.Pos)
	if tls == nil {
		return
	}
	tls.FixCase("stores")
	if stores := tls.Section("stores", tls.Pos); stores != nil {
		if store := stores.Section("default", stores.Pos); store != nil && store.Get("selfSigned") == nil {
			store.PutText("selfSigned", "true", store.Pos)
		}
	}
}

// maxHeaderBytes is the largest value that weir accepts for the key of that name.
const maxHeaderBytes = 4 << 20

// raiseHeaderLimits raises maxHeaderBytes by the 4 KiB that Traefik tolerates beyond it, up to weir's maximum.
func (c *converter) raiseHeaderLimits() {
	c.root.Each("entryPoints.*.http.maxHeaderBytes", func(_ *tree.Node, p tree.Path, e tree.Entry) {
		n, err := strconv.Atoi(e.Value.Value)
		if err != nil || n <= 0 {
			return
		}
		if n += 4 << 10; n > maxHeaderBytes {
			const format = "is %d in weir, its maximum: requests with larger headers get 431"
			c.warn(p, e.Pos, fmt.Sprintf(format, maxHeaderBytes), "")
			n = maxHeaderBytes
		}
		e.Value.Value = strconv.Itoa(n)
	})
}
