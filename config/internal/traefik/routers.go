package traefik

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/rule"
)

// entryPointMiddlewares adds @docker to the names of an entrypoint's middlewares that no file defines. Traefik looks
// for such a name in the provider of each router. weir does so only if all routers come from Docker, so that a container
// cannot define the access control of other routers.
func (r *relaxer) entryPointMiddlewares(root *tree.Node) {
	providers, fileRouters, defined := root.Get("providers"), false, make(map[string]bool)
	root.Each("http.routers.*", func(*tree.Node, tree.Path, tree.Entry) { fileRouters = true })
	root.Each("http.middlewares.*", func(_ *tree.Node, _ tree.Path, e tree.Entry) { defined[e.Key] = true })
	if fileRouters || !hasOnly(providers, "docker", "providersThrottleDuration") || providers.Get("docker") == nil {
		return
	}
	root.Each("entryPoints.*.http.middlewares", func(_ *tree.Node, at tree.Path, e tree.Entry) {
		if strings.HasPrefix(at.Text, "entryPoints."+pagesEntryPoint+".") { // it has built-in routers
			return
		}
		names := e.Value.Elements()
		for _, n := range names {
			if n.Kind == tree.Text && n.Value != "" && !objectid.HasProvider(n.Value) && !defined[n.Value] {
				r.warn(n.Pos, fmt.Sprintf("no file defines %q, so weir expects it in Docker labels", n.Value), at.Text)
				n.Value += "@docker"
				*e.Value = tree.Node{Kind: tree.List, Pos: e.Value.Pos, Items: names}
			}
		}
	})
}

var hostMatcher = regexp.MustCompile("^\\s*Host\\(`([^`]+)`\\)\\s*$")

// impossibleHosts removes hosts that no request can have, such as one with a port, from a rule that lists only hosts.
// It skips routers that may restrict access: a broader router would get the requests that the rule was meant for.
func (r *relaxer) impossibleHosts(router *tree.Node) {
	text := textOf(router, "rule")
	if !strings.Contains(text, "||") || !hasOnly(router, "rule", "service", "entryPoints", "priority", "tls") ||
		objectid.Named(textOf(router, "service")).Provider() == objectid.Internal {
		return
	}
	if tls := router.Get("tls"); tls != nil && tls.Kind == tree.Mapping && !hasOnly(tls, "certResolver", "domains") {
		return
	}
	matchers := strings.Split(text, "||")
	if slices.ContainsFunc(matchers, func(m string) bool { return !hostMatcher.MatchString(m) }) {
		return
	}
	var cause error
	matchers = slices.DeleteFunc(matchers, func(m string) bool {
		_, err := rule.ParseHTTPHost(hostMatcher.FindStringSubmatch(m)[1])
		if err != nil {
			cause = err
		}
		return err != nil
	})
	n := router.Get("rule")
	if cause != nil && len(matchers) > 0 {
		r.warn(n.Pos, "a part of the rule matches no request: "+cause.Error(), "rule")
		n.Value = strings.TrimSpace(strings.Join(matchers, "||"))
		if router.Get("priority") == nil { // the default priority is the length of the rule
			router.Put(tree.Entry{Key: "priority", Pos: n.Pos, Value: tree.FromValue(fmt.Sprint(len(text)), n.Pos)})
		}
	}
}
