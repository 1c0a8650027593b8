package traefik

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// Defaults is the value of defaults for those who come from Traefik.
const Defaults = "traefik"

// ownSections are what Traefik's files never have.
var ownSections = []string{"admin", "bgp", "cluster", "engine", "resolvers", "rollout"}

// ChooseDefaults decides whose defaults hold in a file with providers that does not say so.
func ChooseDefaults(root *tree.Node) (warnings tree.Problems) {
	if root.Get("defaults") != nil || slices.ContainsFunc(ownSections, func(key string) bool { return root.Get(key) != nil }) {
		return nil
	}
	root.Put(tree.Entry{Key: "defaults", Value: &tree.Node{Kind: tree.Text, Value: Defaults}})
	t := &traefikForm{root: root}
	t.longHeads()
	return t.warnings
}

// ApplyDefaults writes Traefik's defaults into the tree, if they hold.
func ApplyDefaults(root *tree.Node) {
	if defaults := root.Get("defaults"); defaults != nil && strings.EqualFold(defaults.Value, Defaults) {
		clientsLikeTraefik(root)
		logLikeTraefik(root)
		passiveLikeTraefik(root)
	}
}

// passiveLikeTraefik gives passive health checks the defaults that they have in Traefik: one failure takes any server out, for the failureWindow.
func passiveLikeTraefik(root *tree.Node) {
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

// replaceSemicolons sets querySemicolons of an entrypoint, unless the file does.
func replaceSemicolons(n *tree.Node, how string) {
	if n.FixCase("querySemicolons"); n.Get("querySemicolons") == nil {
		n.PutText("querySemicolons", how, n.Pos)
	}
}

// logLikeTraefik gives the access log the defaults that it has in Traefik.
func logLikeTraefik(root *tree.Node) {
	log := root.Get("accessLog")
	if log == nil || log.Kind != tree.Mapping {
		return
	}
	log.FixCase("addInternals", "format")
	for key, value := range map[string]string{"addInternals": "false", "format": "common"} {
		if log.Get(key) == nil {
			log.PutText(key, value, log.Pos)
		}
	}
}

// clientsLikeTraefik adds Traefik's defaults where weir's would make clients see something else: one health check decides, the head of a request
// may be longer, and an unknown server name gets a self-signed certificate.
func clientsLikeTraefik(root *tree.Node) {
	add := func(n *tree.Node, key, value string) {
		if n.FixCase(key); n.Get(key) == nil {
			n.PutText(key, value, n.Pos)
		}
	}
	for _, protocol := range []string{"http", "tcp"} {
		root.Each(protocol+".services.*.loadBalancer.healthCheck", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
			if e.Value.Kind == tree.Mapping {
				add(e.Value, "fall", "1")
				add(e.Value, "rise", "1")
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
			add(http, "maxHeaderBytes", strconv.Itoa(64<<10))
			replaceSemicolons(http, "separate")
			add(http, "otherHost", "ignore")
		}
	})
	selfSigned(root)
}

// selfSigned adds the default of the TLS store.
func selfSigned(root *tree.Node) {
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

// maxHeaderBytes is the maximum of that key.
const maxHeaderBytes = 4 << 20

// longHeads adds what Traefik allows beyond maxHeaderBytes, and limits that to what weir takes.
func (t *traefikForm) longHeads() {
	t.root.Each("entryPoints.*.http.maxHeaderBytes", func(_ *tree.Node, p tree.Path, e tree.Entry) {
		n, err := strconv.Atoi(e.Value.Value)
		if err != nil || n <= 0 {
			return
		}
		if n += 4 << 10; n > maxHeaderBytes {
			t.warn(p, e.Pos, fmt.Sprintf("is %d in weir, its maximum: requests with larger headers get 431", maxHeaderBytes), "")
			n = maxHeaderBytes
		}
		e.Value.Value = strconv.Itoa(n)
	})
}
