package traefik

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/config/internal/tree"
)

// Kind is the type of value that a key accepts.
type Kind uint8

// The kinds of values.
const (
	Opaque Kind = iota // Relax leaves the value as it is
	Text
	Bool
	Integer
	Duration
	Status // a status code, or a range of them
	Object // a mapping with fixed keys
	Map    // a mapping whose keys the user chooses
	List
)

// Schema describes the values that a key accepts. Package config derives it from the configuration types.
type Schema struct {
	Kind     Kind
	Type     string             // name of an Object's Go type, which selects its entry in objectRules
	Keys     map[string]*Schema // the keys of an Object
	Elem     *Schema            // the elements of a Map or a List
	Min, Max *int64             // limits of an Integer, or of a Duration in nanoseconds; nil means no limit
	Enum     []string           // the words that a Text may be; nil means any text
	Required bool
	Optional bool // the Object can be absent, which disables a feature
	Guard    bool // the Object is a kind of middleware that controls access
}

// key returns the schema of a key in any letter case, or nil if the key is unknown. s may be nil.
func (s *Schema) key(name string) *Schema {
	switch {
	case s == nil:
		return nil
	case s.Kind == Map || s.Kind == List:
		return s.Elem
	case s.Keys[name] != nil:
		return s.Keys[name]
	}
	for key, inner := range s.Keys {
		if strings.EqualFold(key, name) {
			return inner
		}
	}
	return nil
}

// AddConvertedKeys adds the keys that only Traefik has, and that Convert reads, to the schema of a whole configuration.
func (s *Schema) AddConvertedKeys() {
	text, flag := &Schema{Kind: Text, Required: true}, &Schema{Kind: Bool}
	s.Keys["api"] = &Schema{Kind: Object, Type: "api", Optional: true, Keys: map[string]*Schema{
		"insecure": flag, "dashboard": flag, "debug": flag, "disableDashboardAd": flag, "basePath": text,
	}}
	s.Keys["ping"] = &Schema{Kind: Object, Type: "ping", Optional: true, Keys: map[string]*Schema{
		"entryPoint": text, "manualRouting": flag,
	}}
	s.Keys["log"].Optional, s.Keys["providers"].Keys["file"].Optional = true, false // as in Traefik's flags
	s.Keys["log"].Keys["filePath"], s.Keys["accessLog"].Keys["filePath"] = text, text
}

// Relax rewrites the values that Traefik accepts and weir's decoder does not: other scalar types, empty values, numbers
// beyond weir's limits, and the cases in objectRules. It returns a warning for each change that users can notice. An
// invalid value that may control access stays in the tree, so that the decoder rejects it.
//
// literal has the names of the files that are not templates. In any other file, an empty value may be the result of an
// unset variable.
func Relax(root *tree.Node, s *Schema, literal map[string]bool) tree.Problems {
	r := &relaxer{literal: literal}
	for _, e := range slices.Clone(root.Entries()) {
		if s.key(e.Key) == nil && !isStaticSection(e.Key) && !mayBeMisplacedGuard(e) {
			r.drop(root, e.Key, "has no effect: Traefik also ignores unknown sections")
		}
	}
	r.object(root, s)
	return r.warnings
}

// RelaxProvided is like Relax for the objects that providers have added to a tree. It does not modify the objects of
// the files, which other goroutines may read.
func RelaxProvided(root *tree.Node, s *Schema) tree.Problems {
	r := new(relaxer)
	for _, protocol := range root.Entries() {
		if !tree.IsRouting(protocol.Key) || !protocol.Value.Provided {
			continue
		}
		for _, kind := range protocol.Value.Entries() {
			objects := s.key(protocol.Key).key(kind.Key)
			if objects == nil || objects.Kind != Map {
				continue
			}
			for _, e := range kind.Value.Entries() {
				if e.Provided {
					r.path = append(r.path[:0], protocol.Key, kind.Key, e.Key)
					r.element(e.Value, objects.Elem)
				}
			}
		}
	}
	return r.warnings
}

// relaxer holds the state of one call of Relax.
type relaxer struct {
	literal  map[string]bool
	path     []string // keys and list indexes that lead to the current value
	warnings tree.Problems
}

// warn adds a warning about the current value, or about the value that further keys lead to.
func (r *relaxer) warn(at tree.Position, message string, keys ...string) {
	path := strings.ReplaceAll(strings.Join(slices.Concat(r.path, keys), "."), ".[", "[")
	r.warnings = append(r.warnings, at.Problem(path, message, ""))
}

// drop removes a key of the current value with a warning, if the key exists.
func (r *relaxer) drop(n *tree.Node, key, message string) {
	if e, ok := n.Lookup(key); ok {
		n.Drop(key)
		r.warn(e.Pos, message, tree.Abbreviate(key))
	}
}

// restrictingKeys are the keys whose absence can give more clients access.
var restrictingKeys = []string{
	"middlewares", "parentRefs", "entryPoints", "priority", "tls", "options", "clientAuth", "sniStrict", "allowedHosts",
	"ipStrategy", "depth", "excludedIPs", "users", "authResponseHeaders", "authResponseHeadersRegex", "rootCAs",
	"peerCertURI", "exposedByDefault", "constraints", "namespaces", "labelSelector", "ingressClass",
	"crossProviderNamespaces", "trustedProxies", "setRequestHeaders",
}

// toleratedTypes are the objects that Traefik also has. Every other object is strict: Relax leaves it to the decoder.
// ClientAuth is not listed, because all of its keys control access.
var toleratedTypes = strings.Fields(`
	HTTPRouter HTTPRouterTLS HTTPService HTTPLoadBalancer HTTPServer HTTPMiddleware HTTP Observability HealthCheck
	PassiveHealthCheck ResponseForwarding Sticky Cookie HTTPServersTransport ForwardingTimeouts HTTPWeighted
	HighestRandomWeight HTTPFailover FailoverErrors Mirroring Mirror

	AddPrefix BasicAuth Buffering Chain CircuitBreaker Compress ContentType DigestAuth ErrorPages ForwardAuth
	ForwardAuthTLS GRPCWeb Headers HTTPIPAllowList HTTPRateLimit InFlightReq IPStrategy PassTLSClientCert PathCharacters
	RedirectRegex RedirectScheme ReplacePath ReplacePathRegex Retry SourceCriterion StripPrefix StripPrefixRegex
	TLSClientCertInfo TLSClientCertIssuer TLSClientCertSubject

	TCP TCPRouter RouterTLS TCPMiddleware IPAllowList InFlightConn TCPService LoadBalancer Server ServerTLS Weighted
	WeightedService EmptyObject TCPServersTransport SendProxyProtocol UDP UDPRouter UDPService UDPLoadBalancer

	TLS Certificate KeyPair TLSStore GeneratedCert TLSOptions TLSDomain CertificatesResolver ACME EAB HTTPChallenge
	TLSChallenge DNSChallenge DNSPropagation

	Config Core Log AccessLog AccessLogFilters AccessLogFields AccessLogQuery AccessLogHeaders Metrics PrometheusMetrics
	Tracing OTLP OTLPHTTP OTLPGRPC OTLPTLS Experimental Plugin PluginSettings api ping

	EntryPoint EntryPointHTTP EntryPointHTTP2 EntryPointHTTP3 ProxyProtocol ForwardedHeaders Transport
	RespondingTimeouts LifeCycle UDPSessions Redirections EntryPointRedirection EncodedCharacters

	Providers ProviderTLS ProviderAuth fileProvider DockerProvider SwarmProvider ECSProvider HTTPProvider EtcdProvider
	RedisProvider RedisSentinel ZooKeeperProvider ConsulProvider ConsulCatalogProvider ConsulEndpoint NomadProvider
	NomadEndpoint KubernetesCRDProvider KubernetesGatewayProvider KubernetesIngressProvider
	KubernetesIngressNGINXProvider KubernetesService KubernetesStatusAddress IngressEndpoint
`)

func (r *relaxer) object(n *tree.Node, s *Schema) {
	if rule := objectRules[s.Type]; rule != nil {
		rule(r, n)
	}
	r.entries(n, s)
}

// entries relaxes the values of an Object or a Map.
func (r *relaxer) entries(n *tree.Node, s *Schema) {
	for _, e := range n.Entries() { // Drop does not modify this slice
		r.path = append(r.path, e.Key)
		switch inner := s.key(e.Key); {
		case s.Kind == Object:
			if !r.member(e, inner) {
				n.Drop(e.Key)
			}
		case e.Value.Kind == tree.Null && slices.Contains(r.path, "setRequestHeaders"): // or the client could set it
		case e.Value.Kind == tree.Null && inner.Kind != Opaque && !isStrict(inner): // references to it then fail
			n.Drop(e.Key)
		default:
			r.element(e.Value, inner)
		}
		r.path = r.path[:len(r.path)-1]
	}
}

// isStrict reports whether a value is a strict object, or a collection of them.
func isStrict(s *Schema) bool {
	if s.Elem != nil {
		return isStrict(s.Elem)
	}
	return s.Kind == Object && !slices.Contains(toleratedTypes, s.Type)
}

// element relaxes an element of a Map or a List.
func (r *relaxer) element(n *tree.Node, s *Schema) {
	switch {
	case s.Kind == Text:
		toText(n)
	case s.Kind == Status:
		r.status(n)
	case s.Kind == Object && n.Kind == tree.Mapping && !isStrict(s):
		r.object(n, s)
	}
}

// member relaxes the value of an Object's key, and reports whether the key stays. s is nil if the key is unknown.
func (r *relaxer) member(e tree.Entry, s *Schema) (keep bool) {
	n := e.Value
	switch {
	case n.Kind == tree.Null:
		return r.null(e, s)
	case s == nil || isStrict(s):
		return true
	}
	switch s.Kind {
	case Text:
		return r.text(e.Key, n, s)
	case Bool:
		if _, ok := n.Bool(); !ok {
			if yes, err := strconv.ParseBool(n.Value); err == nil {
				n.Kind, n.Value = tree.Boolean, strconv.FormatBool(yes)
			}
		}
	case Integer:
		return r.integer(e.Key, n, s)
	case Duration:
		return r.duration(n, s)
	case Object:
		return r.toggle(e.Key, n, s)
	case Map:
		if n.Kind == tree.Mapping {
			r.entries(n, s)
		}
	case List:
		if n.Kind == tree.Text && n.Value == "" && !n.Provided { // the decoder accepts a label without a value
			return r.null(e, s)
		}
		r.list(e.Key, n, s.Elem)
	}
	return true
}

// toggle relaxes an Object, which true or empty text enables. In Traefik, any other scalar disables it.
func (r *relaxer) toggle(key string, n *tree.Node, s *Schema) (keep bool) {
	switch on, isBool := n.Bool(); {
	case n.Kind == tree.Mapping || n.Kind == tree.List:
	case n.Value == "" && n.Provided && slices.Contains(restrictingKeys, key): // may be a key without a value
	case n.Value == "" && key == "ipStrategy": // an empty strategy would test the address of the proxy
	case on || n.Value == "":
		*n = tree.Node{Kind: tree.Mapping, Pos: n.Pos}
	case isBool:
		return false
	case s.Optional && !tree.IsRouting(r.path[0]) && !slices.Contains(restrictingKeys, key):
		r.warn(n.Pos, "is disabled, as in Traefik, because its value is neither true nor a map")
		return false
	}
	r.element(n, s)
	return true
}

// null reports whether a key without a value stays. Traefik ignores such keys.
func (r *relaxer) null(e tree.Entry, s *Schema) (keep bool) {
	switch {
	case slices.Contains(restrictingKeys, e.Key) && (r.literal[e.Pos.File] || e.Pos.Line == 0): // or a flag
		r.warn(e.Pos, "is empty, so it restricts nothing")
		return false
	case slices.Contains(restrictingKeys, e.Key), s != nil && (isStrict(s) || s.Guard):
		return true
	case len(r.path) == 1 && (e.Key == "api" || e.Key == "ping"): // see enabledSection
		return true
	case s != nil && s.Optional && len(r.path) <= 2:
		r.warn(e.Pos, "is disabled, as in Traefik, because it has no value: write {} to enable it")
	}
	return false
}

// toText converts a number, a boolean or a date to the text that Traefik makes of it.
func toText(n *tree.Node) {
	switch n.Kind {
	case tree.Integer:
		if i, err := strconv.ParseInt(n.Value, 0, 64); err == nil {
			n.Value = strconv.FormatInt(i, 10)
		}
	case tree.Float:
		if f, err := strconv.ParseFloat(n.Value, 64); err == nil {
			n.Value = strings.TrimSuffix(strconv.FormatFloat(f, 'f', 6, 64), ".000000")
		}
	case tree.Boolean:
		n.Value = strings.ToLower(n.Value)
	case tree.Timestamp:
	default:
		return
	}
	n.Kind = tree.Text
}

var (
	// defaultIfEmpty are the keys for which empty text selects the default, in addition to the required keys.
	defaultIfEmpty = []string{"realm", "caServer", "rootKey"}
	// defaultIfUnknown are the keys for which Traefik uses the default instead of a word that it does not know.
	defaultIfUnknown = []string{"level", "format", "keyType", "sameSite", "minVersion", "maxVersion", "defaultMode"}
)

func (r *relaxer) text(key string, n *tree.Node, s *Schema) (keep bool) {
	toText(n)
	if n.Kind != tree.Text {
		return true
	}
	if n.Value == "" {
		return !s.Required && !slices.Contains(defaultIfEmpty, key)
	}
	if s.Enum != nil && slices.Contains(defaultIfUnknown, key) && !containsFold(s.Enum, n.Value) {
		r.warn(n.Pos, fmt.Sprintf("unknown value %q: weir uses the default", tree.Abbreviate(n.Value)))
		return false
	}
	return true
}

func containsFold(words []string, word string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, word) })
}

// identifiers are the endings of the keys whose numbers are not amounts, so that the nearest valid number is useless.
var identifiers = []string{"port", "status", "code", "version", "subnet"}

func (r *relaxer) integer(key string, n *tree.Node, s *Schema) (keep bool) {
	if n.Kind == tree.Text && n.Value == "" && key == "port" { // text in Traefik's redirectScheme
		return false
	}
	base := 10
	if n.Kind == tree.Integer {
		base = 0
	}
	i, err := strconv.ParseInt(n.AsInteger().Value, base, 64)
	if err != nil || n.AsInteger().Kind != tree.Integer {
		return true
	}
	isIdentifier := func(ending string) bool { return strings.HasSuffix(strings.ToLower(key), ending) }
	bounded, keep := limit(i, s)
	switch {
	case !keep:
		return false
	case bounded != i && slices.ContainsFunc(identifiers, isIdentifier):
		return true
	case bounded != i:
		r.warn(n.Pos, fmt.Sprintf("%d is beyond weir's limit, so weir uses %d", i, bounded))
	case len(n.Value) == 1 || n.Value[0] != '0':
		return true
	}
	n.Kind, n.Value = tree.Integer, strconv.FormatInt(bounded, 10)
	return true
}

func (r *relaxer) duration(n *tree.Node, s *Schema) (keep bool) {
	length, err := time.ParseDuration(n.Value)
	if seconds, invalid := strconv.ParseInt(n.AsInteger().Value, 10, 64); invalid == nil {
		const most = math.MaxInt64 / int64(time.Second)
		length, err = time.Duration(max(min(seconds, most), -most))*time.Second, nil
	}
	if err != nil {
		return true
	}
	bounded, keep := limit(int64(length), s)
	if keep && bounded != int64(length) {
		n.Kind, n.Value = tree.Text, time.Duration(bounded).String()
		r.warn(n.Pos, fmt.Sprintf("%s is beyond weir's limit, so weir uses %s", length, n.Value))
	}
	return keep
}

// limit returns the nearest number that a key accepts. keep is false if the number selects the default, as zero does in
// Traefik.
func limit(i int64, s *Schema) (bounded int64, keep bool) {
	switch {
	case s.Max != nil && i > *s.Max:
		return *s.Max, true
	case s.Min == nil || i >= *s.Min || s.Required:
		return i, true
	}
	return *s.Min, i > 0 || *s.Min <= 0
}

// status limits a range to the status codes of final responses.
func (r *relaxer) status(n *tree.Node) {
	from, to, _ := strings.Cut(n.Value, "-")
	first, errFirst := strconv.Atoi(from)
	last, errLast := strconv.Atoi(to)
	if r.path[0] != "accessLog" && errFirst == nil && errLast == nil && (first < 200 || last > 599) {
		n.Value = fmt.Sprintf("%d-%d", max(first, 200), min(last, 599))
	}
}

func (r *relaxer) list(key string, n *tree.Node, elem *Schema) {
	switch {
	case elem.Kind == Object && n.Kind == tree.Mapping && len(n.Entries()) > 0:
		only := *n
		*n = tree.Node{Kind: tree.List, Pos: n.Pos, Items: []*tree.Node{&only}}
	case elem.Kind == Object || elem.Kind == Opaque:
	case n.Kind == tree.Mapping && len(n.Entries()) == 0:
		n.Kind = tree.List
	case n.Kind != tree.List && n.Kind != tree.Mapping && n.Value != "":
		toText(n)
		if elem.Kind == Status || slices.ContainsFunc(n.AsList().Items, isBlank) {
			*n = *n.AsList()
		}
	}
	r.dropBlanks(key, n)
	for i, item := range n.Items {
		r.path = append(r.path, "["+strconv.Itoa(i)+"]")
		r.element(item, elem)
		r.path = r.path[:len(r.path)-1]
	}
}

func isBlank(n *tree.Node) bool {
	return n.Kind == tree.Null || (n.Kind == tree.Text && strings.TrimSpace(n.Value) == "")
}

// dropBlanks removes the empty elements of a list, unless the list would then restrict less than was intended. An empty
// name of a middleware or a parent router is usually an unset variable.
func (r *relaxer) dropBlanks(key string, n *tree.Node) {
	if key == "middlewares" || key == "parentRefs" || !slices.ContainsFunc(n.Items, isBlank) {
		return
	}
	if rest := slices.DeleteFunc(slices.Clone(n.Items), isBlank); len(rest) > 0 ||
		!slices.Contains(restrictingKeys, key) {
		n.Items = rest
	}
}
