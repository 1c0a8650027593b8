package plan

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// compiler turns one configuration into a plan, and collects the problems that it finds.
type compiler struct {
	cfg      *config.Config
	udp      *config.UDP  // cfg.UDP, or an empty section
	http     *config.HTTP // cfg.HTTP, or an empty section
	uses     map[string]config.EntryPointUse
	files    Files
	custom   *CustomMiddlewares
	plan     *Plan
	problems config.Problems
	warned   map[config.Problem]bool // the warnings that warn has added

	keyPairs   *KeyPairs         // nil means that an unusable certificate is a problem
	unreadable map[string]string // why files of keyPairs cannot be read

	lastOptions  *upstream.Options // see shareOptions
	lastBalancer *Balancer
	nextBalancer Balancer // see shareBalancer

	hostAddrs []netip.Addr // nil until a service has a sourceAddress
	zones     upstream.Zones
}

// Compile compiles a loaded configuration with the contents of its files. It finds problems that package config
// cannot, such as a certificate that does not match its key. The error is a config.Problems.
func Compile(custom *CustomMiddlewares, cfg *config.Config, files Files) (*Plan, error) {
	return (&compiler{cfg: cfg, files: files, custom: custom}).compile()
}

func (c *compiler) compile() (*Plan, error) {
	cfg := c.cfg
	p := &Plan{
		Log:          Log{LogLevels[cfg.Log.Level], cfg.Log.Format, cfg.Log.Path, cfg.Log.Failures},
		AccessLog:    accessLogOf(cfg),
		Metrics:      metricsOf(cfg.Metrics),
		UpgradeDrain: time.Duration(cfg.Engine.UpgradeDrainTimeout),
		UpgradeMoves: cfg.Engine.UpgradeConnections != "drain",
		CloseRemoved: cfg.Engine.RemovedServers == "close",
		KeepRemoved:  cfg.Engine.RemovedServers == "keep" || (cfg.Engine.RemovedServers == "" && cfg.Defaults == "traefik"),
		BGP:          cfg.BGP,
		TLS:          make(map[string]TLS),
		Resolvers:    make(map[string]discovery.ResolverOptions),
		Middlewares:  make(map[MiddlewareKey]Middleware),
		Services:     make(map[ServiceKey]Service),
	}
	p.Start = Start{
		Admin: cfg.Admin.Address, Loops: cfg.Engine.Loops, MaxConnections: cfg.Engine.MaxConnections,
		MaxMemory: cfg.Engine.MaxMemoryBytes,
	}
	c.plan, c.warned = p, make(map[config.Problem]bool)
	c.udp, c.http = cmp.Or(cfg.UDP, &config.UDP{}), cmp.Or(cfg.HTTP, &config.HTTP{})
	c.uses = cfg.EntryPointUses()
	c.checkFlavor()
	c.compileZones()
	c.compileTCP()
	c.compileUDP()
	c.compileAffinity()
	p.Entrypoints = compileEach(cfg.EntryPoints, c.entrypoint)
	c.compileTLSStarts()
	c.compileHTTP()
	c.compileCertificates()
	p.Access = c.adminAccess()
	p.HAProxySockets = cfg.Admin.HAProxySockets
	if cfg.Cluster != nil {
		p.Start.Cluster = c.cluster(cfg.Cluster)
		p.VirtualIPs, p.Witnesses = c.virtualIPs(), parseAddrs(cfg.Cluster.Witness...)
		p.NodeTimeout = time.Duration(cfg.Cluster.NodeTimeout)
		p.AddressConfigs = cfg.Cluster.Addresses
	}
	p.Tracing = c.tracing()
	if len(c.problems) > 0 {
		return nil, c.problems
	}
	p.Missing = cfg.Missing()
	p.summaries = cfg.RouterSummaries()
	isolatePlaceholders(p)
	p.Warnings = append(p.Warnings, cfg.Warnings()...)
	return p, nil
}

// compileEach compiles the objects of a section in the order of their names, so that problems have a stable order.
func compileEach[C, P any](objects map[string]C, compile func(name string, object C) P) map[string]P {
	out := make(map[string]P, len(objects))
	for _, name := range control.SortedKeys(objects) {
		out[name] = compile(name, objects[name])
	}
	return out
}

// fail records a problem with the value at a path of the configuration.
func (c *compiler) fail(at, message, hint string) {
	p := config.Problem{Path: at, Message: message, Hint: hint}
	p.File, p.Line, p.Col = c.cfg.Position(at)
	c.problems = append(c.problems, p)
}

// ok reports whether err is nil, and otherwise records it as a problem.
func (c *compiler) ok(at string, err error) bool {
	if err != nil {
		c.fail(at, err.Error(), "")
	}
	return err == nil
}

// warn adds a warning about the value at a path, unless the plan has it already. The path is empty if the warning is
// about several objects.
func (c *compiler) warn(at, message, hint string) {
	w := config.Problem{Path: at, Message: message, Hint: hint}
	if !c.warned[w] {
		c.warned[w] = true
		c.plan.Warnings = append(c.plan.Warnings, w)
	}
}

// rule parses the rule of the router at a path, and derives the priority if it is zero. An invalid rule yields nil.
func (c *compiler) rule(at, text string, priority int) (rule.Expr, int) {
	expr, err := rule.Parse(text)
	if !c.ok(at+".rule", err) {
		return nil, priority
	}
	return expr, cmp.Or(priority, rule.Priority(text, expr))
}

// LogLevels maps the names in the configuration to log levels.
var LogLevels = map[string]slog.Level{
	"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError,
}

func readAndCompile(middlewares map[string]MiddlewareFactory, cfg *config.Config) (*Plan, error) {
	files, err := ReadFiles(cfg)
	if err != nil {
		return nil, err
	}
	return Compile(&CustomMiddlewares{Factories: middlewares}, cfg, files)
}

// Files holds the contents of certificate, key, CA and secret files, by path.
type Files map[string][]byte

// ReadFiles reads the files that a configuration refers to. The error is a config.Problems.
func ReadFiles(cfg *config.Config) (Files, error) {
	c := &compiler{cfg: cfg}
	if err := c.readFiles(); err != nil {
		return nil, err
	}
	return c.files, nil
}

func (c *compiler) readFiles() error {
	c.files, c.unreadable = make(Files), make(map[string]string)
	for _, f := range c.cfg.NamedFiles() {
		if _, done := c.files[f.File]; done {
			continue
		}
		content, err := textfile.ReadTextOrDER(f.File, textfile.MaxSize)
		c.files[f.File] = content
		switch {
		case err == nil:
		case c.keyPairs.has(f.File):
			c.unreadable[f.File] = unreadable(f.File, err)
		default:
			c.fail(f.At, unreadable(f.File, err), "")
		}
	}
	if len(c.problems) > 0 {
		return c.problems
	}
	return nil
}

// unreadable describes why a file cannot be read. Users often expect a relative path to start at the configuration
// file, so the text names the directory where it really starts.
func unreadable(file string, err error) string {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err
	}
	text := fmt.Sprintf("%s cannot be read: %v", file, err)
	if dir, err := os.Getwd(); err == nil && !filepath.IsAbs(file) {
		text += "; weir looked for this relative path in the working directory, " + dir
	}
	return text
}
