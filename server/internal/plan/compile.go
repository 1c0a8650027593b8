package plan

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/server/internal/control"
)

// compiler turns one configuration into a plan and collects what is wrong with it.
type compiler struct {
	cfg      *config.Config
	udp      *config.UDP // cfg.UDP, or an empty one
	files    Files
	custom   *CustomMiddlewares
	plan     *Plan
	problems config.Problems
}

// compile is Compile without custom middlewares.
func compile(cfg *config.Config, contents Files) (*Plan, error) {
	return Compile(new(CustomMiddlewares), cfg, contents)
}

// Compile compiles a loaded configuration, with the contents of the files that it names. The error is a config.Problems: config
// does not know, for example, whether a certificate fits its key.
func Compile(kinds *CustomMiddlewares, cfg *config.Config, contents Files) (*Plan, error) {
	c := &compiler{custom: kinds, cfg: cfg, udp: cmp.Or(cfg.UDP, &config.UDP{}), files: contents, plan: &Plan{
		Log:       logPlanOf(cfg.Log),
		AccessLog: accessLogOf(cfg.AccessLog),
		Start: Start{
			Admin:          cfg.Admin.Address,
			Loops:          cfg.Engine.Loops,
			MaxConnections: cfg.Engine.MaxConnections,
		},
		UpgradeDrain: time.Duration(cfg.Engine.UpgradeDrainTimeout),

		Entrypoints: make(map[string]Entrypoint),
		Routers:     make(map[string]Router),
		Middlewares: make(map[MiddlewareKey]Middleware),
		Services:    make(map[ServiceKey]Service),
		UDPRouters:  make(map[string]UDPRouter),
		TLS:         make(map[string]TLS),
		Resolvers:   make(map[string]discovery.ResolverOptions),
	}}
	for _, name := range control.SortedKeys(cfg.TCP.Middlewares) {
		c.plan.Middlewares[TCP.Key(name)] = middlewareOf(cfg.TCP.Middlewares[name])
	}
	for _, name := range control.SortedKeys(cfg.TCP.Services) {
		c.plan.Services[TCP.Key(name)] = c.service(name)
	}
	for _, name := range control.SortedKeys(cfg.TCP.Routers) {
		c.plan.Routers[name] = c.router(name)
	}
	c.compileUDP()
	for _, name := range control.SortedKeys(cfg.EntryPoints) {
		c.plan.Entrypoints[name] = c.entrypoint(name)
	}
	c.compileHTTP()
	for name, p := range c.plan.Entrypoints {
		if p.HTTP != nil { // HTTP connections have an idle timeout of their own
			p.HTTP.Options.IdleTimeout = time.Duration(cfg.EntryPoints[name].Transport.RespondingTimeouts.StreamIdleTimeout)
		}
	}
	c.certificates()
	c.plan.ACME = c.acme()
	c.plan.Access, c.plan.Metrics = c.adminAccess(), metricsOf(c.cfg.Metrics)
	c.plan.Start.Cluster = c.cluster()
	c.plan.Addresses, c.plan.Witnesses = c.addresses(), witnessesOf(cfg.Cluster)
	c.plan.BGP = cfg.BGP
	c.plan.Tracing = c.tracing()
	if len(c.problems) > 0 {
		return nil, c.problems
	}
	c.plan.Missing = cfg.Missing()
	for _, w := range cfg.Warnings() {
		c.plan.Warnings = append(c.plan.Warnings, w.Error())
	}
	return c.plan, nil
}

// fail records a problem with the value at a path of the configuration.
func (c *compiler) fail(at string, message string, hint string) {
	file, line, col := c.cfg.Position(at)
	c.problems = append(c.problems, config.Problem{
		File: file, Line: line, Col: col, Path: at, Message: message, Hint: hint,
	})
}

// LogLevels are the log levels by their configured names.
var LogLevels = map[string]slog.Level{
	"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError,
}

func logPlanOf(l config.Log) Log {
	return Log{Level: LogLevels[l.Level], Format: l.Format, Path: l.Path, Failures: l.Failures}
}

// Check returns everything that is wrong with a loaded configuration, as a config.Problems. It reads the files that the
// configuration names, and neither binds nor connects.
func Check(middlewares map[string]MiddlewareFactory, cfg *config.Config) error {
	contents, err := ReadFiles(cfg)
	if err != nil {
		return err
	}
	_, err = Compile(&CustomMiddlewares{middlewares}, cfg, contents)
	return err
}
