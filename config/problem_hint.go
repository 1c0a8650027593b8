package config

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/spelling"
)

// suggestion returns a hint with the candidate most similar to what was written, or "" if
// none is similar enough.
func suggestion(written string, candidates []string) string {
	best, distance := "", 1+max(1, len(written)/3)
	for _, c := range candidates {
		d := spelling.Distance(strings.ToLower(written), strings.ToLower(c))
		if d < distance || (d == distance && best != "" && c < best) {
			best, distance = c, d
		}
	}
	if best == "" {
		best = onlyOneWith(written, candidates)
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf("did you mean %q?", best)
}

// maxComparisons limits how many names the hints of one check compare. Each hint looks at all names of a section, so
// thousands of missing references would otherwise take quadratic time.
const maxComparisons = 20_000

// hintCache holds the hints for missing references. The zero value is ready to use.
type hintCache struct {
	byName   map[[2]string]string // by section and missing name
	compared int
}

// cachedHint returns the hint for a missing name, which compute derives from the sorted names of the section. Beyond
// maxComparisons, further names get no hint.
func cachedHint[V any](h *hintCache, section, name string, known map[string]V, compute func([]string) string) string {
	key := [2]string{section, name}
	hint, cached := h.byName[key]
	if !cached && h.compared < maxComparisons {
		h.compared += len(known)
		hint = compute(sortedKeys(known))
		addTo(&h.byName, key, hint)
	}
	return hint
}

// onlyOneWith returns the only candidate that contains what was written, such as
// VersionTLS12 for TLS12, or "".
func onlyOneWith(written string, candidates []string) string {
	const minLen = 3
	found := ""
	for _, c := range candidates {
		if len(written) < minLen || !strings.Contains(strings.ToLower(c), strings.ToLower(written)) {
			continue
		}
		if found != "" {
			return ""
		}
		found = c
	}
	return found
}

// exampleValues has valid values of the keys that users most often omit or write wrongly, by the shape of their path.
var exampleValues = map[string]string{
	"entryPoints.*.address":                         `":8080"`,
	"http.routers.*.rule":                           "Host(`shop.example.com`)",
	"tcp.routers.*.rule":                            "HostSNI(`*`)",
	"http.services.*.loadBalancer.servers[].url":    "http://10.0.0.9:8080",
	"tcp.services.*.loadBalancer.servers[].address": `"10.0.0.1:5432"`,
	"udp.services.*.loadBalancer.servers[].address": `"10.0.0.1:53"`,
}

// requiredHint returns the hint for a required key that is missing or empty: an example, or else the first sentence of
// the key's description.
func requiredHint(p tree.Path, f field) string {
	if example, ok := exampleValues[p.Shape]; ok {
		return "write it like " + f.key + ": " + example
	}
	sentence, _, _ := strings.Cut(f.doc, ". ")
	return strings.TrimSuffix(sentence, ".")
}

// strategyNames maps other load balancers' names for strategies, in lower case and without separators, to weir's names.
var strategyNames = map[string]string{
	"roundrobin": "wrr", "weightedroundrobin": "wrr", "rr": "wrr",
	"leastconnections": "leastconn", "leastrequest": "leastconn", "iphash": "hrw", "source": "hrw",
}

// enumHint returns the hint for a value that is not among the allowed words of its key.
func enumHint(f field, written string) string {
	plain := strings.NewReplacer("-", "", "_", "", " ", "").Replace(strings.ToLower(written))
	if name := strategyNames[plain]; slices.Contains(f.enum, name) {
		return fmt.Sprintf("did you mean %q?", name)
	}
	return cmp.Or(suggestion(written, f.enum), "one of "+strings.Join(f.enum, ", "))
}

// misplacedHint returns the hint for an unknown key of the mapping n that belongs one level deeper, or "". fields are
// the keys of n's type.
func misplacedHint(n *tree.Node, fields []field, key string) string {
	for _, f := range fields {
		t := f.typ
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if n.Get(f.key) != nil && isObject(t) && fieldByKey(keysOf(t), key) != nil {
			return "it belongs under " + f.key + ": indent it further"
		}
	}
	return ""
}

// plural returns a number with a noun, such as "1 byte" or "2 bytes".
func plural(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}
