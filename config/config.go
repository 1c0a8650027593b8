package config

import (
	"cmp"
	"time"

	"github.com/weirlb/weir/config/internal/traefik"
)

// Config is the effective configuration: the files, overridden by environment
// variables and flags, with defaults for the rest. A Config returned without an
// error is complete, consistent and immutable, and may be shared.
type Config struct {
	Log         Log                    `yaml:"log" doc:"Log of the process itself."`
	AccessLog   *AccessLog             `yaml:"accessLog" toggle:"bool" doc:"One record for each connection, flow or request. Off by default; failures are in the log of weir, see log.failures."`
	Tracing     *Tracing               `yaml:"tracing" doc:"Sends spans of HTTP requests to an OpenTelemetry collector. Off by default."`
	Admin       Admin                  `yaml:"admin" doc:"The admin endpoint: API, metrics and health of weir itself. (restart)"`
	Metrics     *Metrics               `yaml:"metrics" doc:"Which metrics the admin endpoint has; default: all."`
	Engine      Engine                 `yaml:"engine" doc:"The event loops. (restart)"`
	EntryPoints map[string]*EntryPoint `yaml:"entryPoints" doc:"Addresses that weir listens on, by name."`
	TCP         TCP                    `yaml:"tcp" doc:"Routing of TCP connections."`
	UDP         *UDP                   `yaml:"udp" doc:"Routing of UDP datagrams."`
	HTTP        *HTTP                  `yaml:"http" doc:"Routing of HTTP requests."`
	TLS         TLS                    `yaml:"tls" doc:"Certificates and TLS settings."`
	Resolvers   map[string]*Resolver   `yaml:"resolvers" doc:"DNS servers for discovery, by name. default is used by sources that name no resolver; if it is not defined, it uses the servers of /etc/resolv.conf."`
	Providers   *Providers             `yaml:"providers" doc:"Systems whose services define routers and services by their labels."`
	Cluster     *Cluster               `yaml:"cluster" doc:"Membership in a cluster of weir nodes."`
	BGP         *BGP                   `yaml:"bgp" doc:"Announces IP addresses to routers while this node is ready."`
	Rollout     Rollout                `yaml:"rollout" doc:"How a new configuration replaces the one in force."`
	Core        *Core                  `yaml:"core" doc:"Traefik's general settings. defaultRuleSyntax is also accepted."`
	Defaults    string                 `yaml:"defaults" enum:"weir|traefik" doc:"Whose defaults hold where they differ, and what clients get who reach no server. Default: traefik in a file with providers and without admin, bgp, cluster, engine, resolvers and rollout, which only weir has; otherwise weir."`
	OnError     string                 `yaml:"onError" enum:"refuse|skip" doc:"What happens if a router, service, middleware or entry of tls.options has a problem. refuse: the configuration does not take effect. skip: everything else works; a broken router is left out, or refuses its requests if it may restrict access. Default: refuse, or skip with providers.file, as in Traefik."`

	CertificatesResolvers map[string]*CertificatesResolver `yaml:"certificatesResolvers" doc:"Where weir gets certificates itself, by name."`

	origin   origin
	warnings Problems // see Warnings

	forwardingChoices []ForwardingChoice
	missing           []Missing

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
	return c.likeTraefik() && c.origin["defaults"].Line == 0
}

// Log configures the log of the process.
type Log struct {
	Level    string `yaml:"level" enum:"debug|info|warn|error" also:"trace=debug|fatal=error|panic=error" doc:"Minimum level to log."`
	Format   string `yaml:"format" enum:"text|json" also:"common=text" doc:"text: key=value pairs. json: one JSON object per line."`
	Failures bool   `yaml:"failures" doc:"Log requests, connections and flows that weir or a server failed to serve, at most ten per second. Only without accessLog."`
	Path     string `yaml:"path" secret:"no" doc:"File to write the log to; SIGUSR1 reopens it. Default: standard error, which also gets what happens before the configuration is read."`
}

func (l *Log) setDefaults() { *l = Log{Level: "info", Format: "text", Failures: true} }

// Engine configures the event loops.
type Engine struct {
	Loops          int `yaml:"loops" min:"0" max:"1024" doc:"Number of event loops; 0 means one per CPU. (restart)"`
	MaxConnections int `yaml:"maxConnections" min:"0" doc:"Maximum number of client connections of the process; 0 means as many as the file descriptor limit allows. (restart)"`

	UpgradeDrainTimeout Duration `yaml:"upgradeDrainTimeout" min:"0s" doc:"How long open connections may go on in the old process after weir upgrade; 0 means until they end."`
}

func (e *Engine) setDefaults() { e.UpgradeDrainTimeout = Duration(time.Hour) }

// Rollout says how a new configuration replaces the one in force.
type Rollout struct {
	Trial        Duration `yaml:"trial" min:"0s" max:"10m" doc:"How long one node tries changed files, as weir apply does, before all nodes take them or none. 0 means that each node applies its files at once."`
	AllowRemoval bool     `yaml:"allowRemoval" doc:"Apply this configuration even if it takes away most of what runs, without weir reload --yes. Default: false, or true with a warning if defaults is traefik."`
}

// Core has the keys of Traefik's section core that remain after loading.
type Core struct {
	StrictTLSOptions bool `yaml:"strictTLSOptions" doc:"If HTTP routers have different tls.options for one host, refuse all TLS connections to that host instead of using the default options."`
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
