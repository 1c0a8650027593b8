package config

import (
	"cmp"
	"time"

	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/config/internal/tree"
)

// Config is the effective configuration: the files, overridden by environment
// variables and flags, with defaults for the rest. A Config returned without an
// error is complete, consistent and immutable, and may be shared.
type Config struct {
	Log         Log                    `yaml:"log" doc:"Settings of weir's own log."`
	AccessLog   *AccessLog             `yaml:"accessLog" toggle:"bool" doc:"Logs one record for each connection, flow or request. Disabled by default. Failures also appear in weir's own log, see log.failures."`
	Tracing     *Tracing               `yaml:"tracing" doc:"Sends spans of HTTP requests to an OpenTelemetry collector. Disabled by default."`
	Admin       Admin                  `yaml:"admin" doc:"The admin endpoint, which serves the API, the dashboard, metrics and weir's own health probes."`
	Metrics     *Metrics               `yaml:"metrics" doc:"Selects the metrics that the admin endpoint exports. Default: all metrics."`
	Engine      Engine                 `yaml:"engine" doc:"Settings of the event loops and of the process."`
	EntryPoints map[string]*EntryPoint `yaml:"entryPoints" doc:"Addresses that weir listens on, by name."`
	TCP         TCP                    `yaml:"tcp" doc:"Routing of TCP connections."`
	UDP         *UDP                   `yaml:"udp" doc:"Routing of UDP datagrams."`
	HTTP        *HTTP                  `yaml:"http" doc:"Routing of HTTP requests."`
	TLS         TLS                    `yaml:"tls" doc:"Certificates and TLS options."`
	Resolvers   map[string]*Resolver   `yaml:"resolvers" doc:"DNS resolvers for service discovery, by name. Sources that name no resolver use the resolver default. If that is not defined, it uses the servers in /etc/resolv.conf."`
	StickTables map[string]*StickTable `yaml:"stickTables" doc:"Tables that remember the server of each client, by name. Services that name the same table send a client to the same host. The nodes of a cluster share their tables."`
	Providers   *Providers             `yaml:"providers" doc:"External systems that define routers and services, such as Docker, Kubernetes and Consul."`
	Cluster     *Cluster               `yaml:"cluster" doc:"Makes this process a node of a weir cluster."`
	BGP         *BGP                   `yaml:"bgp" doc:"Announces IP addresses over BGP while this node is ready."`
	Rollout     Rollout                `yaml:"rollout" doc:"How a new configuration replaces the active configuration."`
	Core        *Core                  `yaml:"core" doc:"Traefik's general settings. The key defaultRuleSyntax is also accepted."`
	Defaults    string                 `yaml:"defaults" enum:"weir|traefik" doc:"Selects weir's or Traefik's defaults where they differ, including the response to clients that reach no server. Default: traefik if the configuration has providers and none of the sections that only weir has (admin, bgp, cluster, engine, listen, resolvers and rollout); otherwise weir."`
	OnError     string                 `yaml:"onError" enum:"refuse|skip" doc:"Effect of an error in a router, service, middleware or entry of tls.options. refuse rejects the whole configuration. skip disables only the broken object; a broken router that may restrict access refuses its requests. Default: refuse, or skip with providers.file, as in Traefik."`

	CertificatesResolvers map[string]*CertificatesResolver `yaml:"certificatesResolvers" doc:"Certificate resolvers, which obtain certificates automatically, by name."`
	Experimental          *Experimental                    `yaml:"experimental" toggle:"null" doc:"Declares plugins, as in Traefik."`

	origin   *tree.PositionIndex
	warnings Problems // see Warnings

	forwardingChoices []ForwardingChoice
	missing           []Missing
	interacting       []string // see RoutersInteract

	certificates []string  // paths of the last of tls.certificates, which are from providers
	roots        []string  // files and directories passed to the loader
	sources      []string  // files in the order in which they were read
	digest       digest    // of the contents of Files at load time
	texts        []Text    // see Texts
	base         *base     // see With; nil without providers
	assembly     *assembly // see Without; nil if onError is not skip
}

// http returns the section http, or an empty section if there is none. The result is for reading only.
func (c *Config) http() *HTTP { return cmp.Or(c.HTTP, &HTTP{}) }

// udp is like http for the section udp.
func (c *Config) udp() *UDP { return cmp.Or(c.UDP, &UDP{}) }

// likeTraefik reports whether Traefik's defaults hold where weir's differ.
func (c *Config) likeTraefik() bool { return c.Defaults == traefik.Defaults }

// TakenForTraefiks reports whether the files do not say whose defaults hold, and get Traefik's.
func (c *Config) TakenForTraefiks() bool {
	return c.likeTraefik() && c.origin.Of("defaults").Line == 0
}

// Log configures the log of the process.
type Log struct {
	Level    string `yaml:"level" enum:"debug|info|warn|error" also:"trace=debug|fatal=error|panic=error" doc:"Minimum level of the messages to log."`
	Format   string `yaml:"format" enum:"text|json" also:"common=text" doc:"Log format. text writes key=value pairs. json writes one JSON object per line."`
	Failures bool   `yaml:"failures" doc:"Logs requests, connections and flows that weir or a server failed to serve, at most ten per second."`
	Path     string `yaml:"path" secret:"no" doc:"File to write the log to. SIGUSR1 reopens the file. Default: standard error, which also receives the messages from before the configuration is read."`
}

func (l *Log) setDefaults() { *l = Log{Level: "info", Format: "text", Failures: true} }

// Engine configures the event loops.
type Engine struct {
	Loops          int `yaml:"loops" min:"0" max:"1024" doc:"Number of event loops. 0 means one per CPU. A change requires a restart."`
	MaxConnections int `yaml:"maxConnections" min:"0" doc:"Maximum number of client connections of the process. 0 means as many as the file descriptor limit allows. A change requires a restart."`

	MaxMemoryBytes int `yaml:"maxMemoryBytes" min:"0" doc:"Memory limit of the process, at least 32 MiB. weir sheds load as traffic approaches the lowest of this limit, GOMEMLIMIT, the limit of its cgroup and the memory of the host. 0 means no limit of its own. A change requires a restart."`

	UpgradeConnections  string   `yaml:"upgradeConnections" enum:"move|drain" default:"\"move\"" doc:"What weir upgrade does with relayed TCP connections that are plaintext or use TLS passthrough. move passes them to the new process. drain leaves them in the old process, like all other connections."`
	UpgradeDrainTimeout Duration `yaml:"upgradeDrainTimeout" min:"0s" doc:"How long connections may stay open in the old process after weir upgrade. 0 means no limit."`
}

func (e *Engine) setDefaults() { e.UpgradeDrainTimeout = Duration(time.Hour) }

func (e *Engine) check(c *checker) {
	if e.MaxMemoryBytes > 0 && e.MaxMemoryBytes < 32<<20 {
		c.fail("engine.maxMemoryBytes", "weir needs at least 32 MiB", "write the unit, as in 512MiB")
	}
}

// Rollout says how a new configuration replaces the active one.
type Rollout struct {
	Trial        Duration `yaml:"trial" min:"0s" max:"10m" doc:"How long one node tests changed files, as weir config apply does, before all nodes activate them or none does. 0 means that each node activates its files immediately."`
	AllowRemoval bool     `yaml:"allowRemoval" doc:"Activates this configuration without weir reload --yes even if it removes most of the active configuration. Default: false, or true with a warning if defaults is traefik."`
}

// Core has the keys of Traefik's section core that remain after loading.
type Core struct {
	StrictTLSOptions bool `yaml:"strictTLSOptions" doc:"If HTTP routers have different tls.options for one host, refuses all TLS connections to that host instead of using the default options."`
}

// AllowsRemoval reports whether this configuration takes effect even if it takes away most of what runs.
func (c *Config) AllowsRemoval() bool {
	return c.Rollout.AllowRemoval || c.likeTraefik() && !c.Written("rollout.allowRemoval")
}

// ConflictTLSOptions returns the name of the TLS options for a host whose routers disagree. It is empty for the default options.
func (c *Config) ConflictTLSOptions() string {
	if c.Core != nil && c.Core.StrictTLSOptions {
		return unavailable
	}
	return ""
}
