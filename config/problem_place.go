package config

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/spelling"
)

// This file finds where an unknown key belongs, and how to write a value of the wrong type.

const listenerShape = listenSection + ".*"

// keyPlaces returns the shapes of the objects that have a key, by the key in lower case.
var keyPlaces = sync.OnceValue(func() map[string][]string {
	places := map[string][]string{listenSection: {""}}
	for _, network := range []string{"tcp", "udp"} {
		addPlaces(places, listenerShape, listenerKeysOf(network).all(), nil)
	}
	addPlaces(places, "", keysOf(reflect.TypeFor[Config]()), nil)
	return places
})

// addPlaces adds the keys of an object and of the objects in it. outer has the types around it, which may recur.
func addPlaces(places map[string][]string, shape string, fields []field, outer []reflect.Type) {
	for _, f := range fields {
		if key := strings.ToLower(f.key); !slices.Contains(places[key], shape) {
			places[key] = append(places[key], shape)
		}
		if t, inner := elementOf(f.typ, tree.JoinPath(shape, f.key)); isObject(t) && !slices.Contains(outer, t) {
			addPlaces(places, inner, keysOf(t), append(outer, t))
		}
	}
}

// elementOf returns the type and the shape of the values in a pointer, list, map or name-or-object type.
func elementOf(t reflect.Type, shape string) (reflect.Type, string) {
	switch t.Kind() {
	case reflect.Pointer:
		return elementOf(t.Elem(), shape)
	case reflect.Slice:
		return elementOf(t.Elem(), shape+"[]")
	case reflect.Map:
		return elementOf(t.Elem(), shape+".*")
	}
	if _, object, ok := arms(t); ok {
		return elementOf(object.typ, shape)
	}
	return t, shape
}

// keySite is the object in which an unknown key was written.
type keySite struct {
	shape    string
	protocol string // tcp, udp, http, or empty
}

func siteOf(shape string) keySite {
	if section, _, _ := strings.Cut(shape, "."); slices.Contains(protocols, section) {
		return keySite{shape, section}
	}
	return keySite{shape: shape}
}

// hint returns the hint for an unknown key. known are the keys of the object.
func (s keySite) hint(key string, known []string) string {
	plain := strings.ToLower(keySeparators.Replace(key))
	for _, a := range keyAdvice {
		if slices.Contains(strings.Fields(a.keys), plain) && a.shape.MatchString(s.shape) {
			return a.hint
		}
	}
	if outer, _, dotted := strings.Cut(key, "."); dotted && slices.Contains(known, outer) {
		return "a key has no dots: write the rest under " + outer
	}
	name := otherKeyNames[plain]
	if slices.Contains(known, name) {
		return fmt.Sprintf("did you mean %q?", name)
	}
	where, below := s.nearest(key)
	misspelled := slices.ContainsFunc(known, func(k string) bool { return spelling.IsMisspelling(key, k) })
	if similar := suggestion(key, known); similar != "" && (where == "" || s.shape == "" || (misspelled && !below)) {
		return similar
	}
	if where != "" {
		return belongs + where
	}
	if where, _ := s.nearest(name); where != "" {
		return "write " + name + " " + where
	}
	if len(known) == 0 {
		return ""
	}
	return knownHere + strings.Join(known, ", ")
}

const belongs, knownHere = "it belongs ", "known here: "

// nearest describes the closest objects that have a key, and reports whether they are inside the site. where is empty
// if there is no such object, or too many to be useful.
func (s keySite) nearest(key string) (where string, below bool) {
	const maxPlaces = 6
	all := keyPlaces()[strings.ToLower(key)]
	places := slices.DeleteFunc(slices.Clone(all), s.excludes)
	if len(places) == 0 || slices.ContainsFunc(all, s.isCounterpart) {
		return "", false
	}
	compare := func(a, b string) int {
		return cmp.Or(sharedLevels(s.shape, b)-sharedLevels(s.shape, a), len(levels(a))-len(levels(b)))
	}
	best := slices.MinFunc(places, compare)
	places = slices.DeleteFunc(places, func(place string) bool { return compare(place, best) != 0 })
	if best == "" {
		return "at the top level", false
	}
	nested := strings.HasPrefix(best, s.shape) || strings.HasPrefix(s.shape, best)
	if len(places) > maxPlaces || (!nested && len(all) > maxPlaces) { // a key such as tls has many meanings
		return "", false
	}
	for i, place := range places {
		place, below = strings.CutPrefix(place, s.shape+".")
		if strings.HasSuffix(place, "[]") {
			place = "an item of " + place
		}
		places[i] = shapeWords.Replace(place)
	}
	where = "under " + strings.Join(places, " or ")
	if strings.HasSuffix(best, ".middlewares.*") && !strings.Contains(s.shape, "middlewares") {
		where += "; then list NAME in middlewares"
	}
	if strings.HasPrefix(s.shape, listenerShape) && generatedShapes.MatchString(best) {
		where += needsLongForm
	}
	return where, below
}

// generatedShapes matches the objects that an entry of listen defines. A file cannot add keys to them.
var generatedShapes = regexp.MustCompile(`^(entryPoints|(tcp|udp)\.(routers|services))\.\*`)

const needsLongForm = `; first replace this entry of listen by its entrypoint, router and service, ` +
	`which "weir config dump" prints`

// isCounterpart reports whether a place is the same object as the site, but for another protocol.
func (s keySite) isCounterpart(place string) bool {
	other := siteOf(place).protocol
	return other != "" && s.protocol+strings.TrimPrefix(place, other) == s.shape
}

// excludes reports whether a place is for another protocol or form than the site, or too remote to be meant.
func (s keySite) excludes(place string) bool {
	protocol := siteOf(strings.TrimPrefix(place, listenerShape+".")).protocol
	switch {
	case place == s.shape, protocol != "" && s.protocol != "" && protocol != s.protocol:
		return true
	case sharedLevels(s.shape, place) > 0 || s.shape == "":
		return false
	case strings.HasPrefix(place, listenerShape):
		return s.protocol != "" || strings.HasPrefix(s.shape, entryPoints)
	}
	return strings.HasPrefix(place, "providers.") || strings.HasPrefix(s.shape, "providers.")
}

func levels(shape string) []string {
	return strings.FieldsFunc(shape, func(r rune) bool { return r == '.' })
}

func sharedLevels(a, b string) (n int) {
	x, y := levels(a), levels(b)
	for n < min(len(x), len(y)) && x[n] == y[n] {
		n++
	}
	return n
}

var (
	keySeparators = strings.NewReplacer("-", "", "_", "", " ", "")
	shapeWords    = strings.NewReplacer("*", "NAME", "[]", "")
)

// otherKeyNames maps the words of other programs and of weir's flags, in lower case and without separators, to keys.
var otherKeyNames = map[string]string{
	"bind": "address", "listen": "address", "from": "address", "port": "address", "host": "address", "ip": "address",
	"backend": "servers", "backends": "servers", "upstream": "servers", "upstreams": "servers", "targets": "servers",
	"to": "servers", "hosts": "servers", "proxypass": "servers",
	"balance": "strategy", "algorithm": "strategy", "check": "healthCheck", "inter": "interval",
	"maxconn": "maxConnections", "maxconns": "maxConnections", "username": "user", "dbname": "database", "ssl": "tls",
	"timeoutclient": "idleTimeout", "proxytimeout": "idleTimeout", "replicaport": "readPort",
	"peers": "join", "nodes": "join", "members": "join", "listeners": listenSection, "frontends": listenSection,
}

const sendProxyHint = "to send the header to the servers, write serversTransport: { proxyProtocol: { version: 2 } }"

// keyAdvice covers the settings that have another form in weir. The keys are written as in otherKeyNames.
var keyAdvice = []struct {
	keys  string
	shape *regexp.Regexp
	hint  string
}{
	{"backup backups standby", regexp.MustCompile(`^listen\.\*$|servers\[]$|loadBalancer$`),
		"give a backup server priority: 1, next to its address"},
	{"vip vips virtualip virtualips virtualipaddress", regexp.MustCompile(``),
		"write cluster: { addresses: [ { address: 192.0.2.10 } ] } at the top level"},
	{"password pass", regexp.MustCompile(`^listen\.\*$|^(tcp|udp).*(healthCheck|loadBalancer)$`),
		"write the password into a file, and set passwordFile under healthCheck"},
	{"ipallowlist ipwhitelist allowlist whitelist sourcerange acl", regexp.MustCompile(`^listen\.\*$`),
		"write allow: [10.0.0.0/8], or list a named ipAllowList in middlewares"},
	{"deny denylist ipdenylist block blocklist ipblocklist blacklist ipblacklist",
		regexp.MustCompile(`^listen\.\*$|^(tcp|udp)\.(routers|middlewares)\.\*$`),
		"write deny: [192.0.2.1] in an entry of listen, or list a named ipDenyList in middlewares"},
	{"maxconnectionsperclient maxconnectionsperip maxconnectionspersource maxconnsperclient maxconnsperip " +
		"maxconnperip connectionsperclient connectionsperip perclientlimit limitconn",
		regexp.MustCompile(`^listen\.\*$|^(tcp|udp)\.`),
		"write inFlightConn: { amount: 10 } under tcp.middlewares.NAME, or maxSessionsPerSource under " +
			"udp.middlewares.NAME; then list NAME in middlewares"},
	{"certfile keyfile cert crt key certificate certificates", regexp.MustCompile(`^listen\.\*$|routers\.\*\.tls$`),
		"write tls: {} here, and tls: { certificates: [ { certFile: FILE, keyFile: FILE } ] } at the top level"},
	{"version", regexp.MustCompile(`^entryPoints\.\*\.proxyProtocol$`),
		"this proxyProtocol accepts both versions from clients; " + sendProxyHint},
	{"mode network", regexp.MustCompile(`^listen\.\*$`), "remove it: an entry serves TCP, or UDP if address ends in /udp"},
	{"loadbalancer", regexp.MustCompile(`^listen\.\*$`), "write its keys directly in the entry"},
	{"log logging accesslog", regexp.MustCompile(`^listen\.\*$`), "write accessLog: {} at the top level"},
	{"observability accesslogs", regexp.MustCompile(`^listen\.\*$|^(tcp|udp)\.routers\.\*$`),
		"remove it: it applies only to HTTP; to log fewer connections, set accessLog.filters or accessLog.skipEmpty"},
	{"rootcas insecureskipverify servername", regexp.MustCompile(`^tcp\.routers\.\*\.tls$`),
		"this tls is for clients; for the servers, it belongs under serversTransport.tls"},
	{"address port listen entrypoint", regexp.MustCompile(`^metrics(\.prometheus)?$`),
		"add an entrypoint for the metrics, and name it in metrics.prometheus.entryPoint"},
	{"sendproxy sendproxyv2", regexp.MustCompile(``), sendProxyHint},
	{"connecttimeout timeoutconnect", regexp.MustCompile(`^listen\.\*$|^tcp.*loadBalancer$`),
		"write connect: { timeout: 3s }"},
}

// objectExample returns the map that a scalar probably stands for, or "". It quotes only words that are not secret.
func objectExample(n *tree.Node, t reflect.Type) string {
	if n.Kind != tree.Text || !isObject(t) {
		return ""
	}
	for _, f := range keysOf(t) {
		i := slices.Index(f.enum, n.Value)
		if i < 0 {
			i = slices.IndexFunc(f.enum, func(word string) bool { return spelling.IsMisspelling(n.Value, word) })
		}
		if i >= 0 {
			return "{ " + f.key + ": " + f.enum[i] + " }"
		}
	}
	for _, f := range keysOf(t) {
		if f.need {
			return "{ " + f.key + ": ... }"
		}
	}
	return ""
}
