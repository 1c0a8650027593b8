package server

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/account"
	"github.com/weirlb/weir/server/internal/announce"
	"github.com/weirlb/weir/server/internal/certs"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/endpoint"
	"github.com/weirlb/weir/server/internal/haproxy"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/instance"
	"github.com/weirlb/weir/server/internal/kernel"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/operator"
	"github.com/weirlb/weir/server/internal/overload"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/providers"
	"github.com/weirlb/weir/server/internal/reload"
	"github.com/weirlb/weir/server/internal/rollout"
	"github.com/weirlb/weir/server/internal/shutdown"
	"github.com/weirlb/weir/server/internal/standby"
	"github.com/weirlb/weir/server/internal/status"
	"github.com/weirlb/weir/server/internal/sticks"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/timeline"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/server/internal/upgrade"
)

// Options configure a Server. All fields are optional.
type Options struct {
	Config  *config.Config                 // must be valid, as config.Load returns it; nil serves nothing
	Load    func() (*config.Config, error) // loads the configuration for a reload; nil disables reloads
	Watch   bool                           // reload when the configuration files change
	Signals <-chan os.Signal               // delivers SIGHUP, SIGUSR1, SIGUSR2, SIGTERM and SIGINT; may be nil
	Log     *Log
	Build   Build

	// LogHandler receives the records at or above log.level if Log is nil. Default: the handler of slog.Default.
	LogHandler slog.Handler

	// Middlewares are the custom HTTP middlewares, keyed by the KIND in http.middlewares.NAME.plugin.KIND.
	Middlewares map[string]MiddlewareFactory

	// StateDir is where the server stores primaries, fences, active servers, DNS results and the state of its cluster.
	// Servers may share it. Default: $STATE_DIRECTORY, or else the default state directory of the user.
	StateDir string
	// Instance is a name by which the server finds its files in StateDir, even if all its addresses and servers have
	// changed. Serve uses the configuration's paths by default.
	Instance string
	// SpareAdminPorts is the number of following ports to try if the port of admin.address is in use.
	SpareAdminPorts int

	// dialCA, if set, connects to ACME CAs and DNS servers instead of the system's dialer and proxy.
	dialCA func(ctx context.Context, network, address string) (net.Conn, error)

	checkHost func(*config.Config) error // refuses a configuration that this process cannot run; may be nil

	restartable bool                 // the command line starts another server like this one
	predecessor *upgrade.Predecessor // nil unless an upgrade started this process
	sockets     system.Sockets       // from socket activation
	supervisor  *system.Supervisor   // nil if this process is the main process of its service
	history     *history.History     // if nil, previous configurations are kept only in memory
	historyDir  *instance.History    // nil unless Serve has opened the history
	resultsDir  string               // stores the results of providers; if empty, they are kept only in memory
	paths       []string             // configuration files and directories from the command line
	baseline    time.Duration        // how long outcomes are counted before a trial; zero means the default
}

// Build is the version that the admin API shows.
type Build struct{ Version, Commit string }

// Server runs a configuration. It creates the parts that do the work, and runs the control loop that connects them.
type Server struct {
	options   Options
	loop      *control.Loop
	parts     []control.Part // in the order in which they are started, reconciled and handed over
	readiness *readinessCheck
	logLevel  *logLevelOverride
	systemd   *system.Systemd
	topology  *topology.Topology
	overload  *overload.Manager
	node      *node.Node
	providers *providers.Manager
	certs     *certs.Manager
	kernel    *kernel.Forwarder
	account   *account.Account
	announce  *announce.Announcer
	status    *status.Reader
	timeline  *timeline.Timeline
	operator  *operator.Operator
	reload    *reload.Reloader
	rollout   *rollout.Coordinator
	endpoint  *endpoint.Endpoint
	haproxy   *haproxy.Adapter
	stop      *shutdown.Shutdown
	upgrade   *upgrade.Upgrader
}

// New returns a Server that does nothing until Run is called.
func New(o Options) *Server {
	o.setDefaults()
	if o.Config == nil {
		o.Config = emptyConfig()
	}
	if o.history == nil {
		o.history = history.Open("", o.Log.Logger)
	}
	loop := control.NewLoop(o.Log.Logger, o.predecessor != nil)
	s := &Server{options: o, loop: loop}
	s.readiness = newReadiness(s)
	s.systemd = system.NewSystemd(loop, o.supervisor, o.sockets)
	s.topology = topology.New(loop)
	s.logLevel = &logLevelOverride{log: o.Log, topology: s.topology}
	s.overload = overload.New(loop, s.topology)
	s.node = node.New(loop, s.topology, o.Build.Version)
	s.providers = providers.New(loop, s.topology, s.node, o.Config, o.resultsDir)
	s.certs = certs.New(loop, s.topology, s.node, o.dialCA)
	s.kernel = kernel.New(loop, s.topology, s.node, o.kernelName())
	s.account = account.New(loop, s.topology, s.node, s.kernel)
	s.announce = announce.New(loop, s.topology, s.node, func() string { return s.rollout.StaleConfiguration() },
		s.kernel.Replicate, s.kernel.Sweeper(), s.kernel.Keeper(), s.providers.ServicesCurrent)
	s.kernel.SetReannounce(s.announce.Reannounce)
	s.providers.Services.Announcements = s.announce.Announcements
	s.status = status.New(loop, s.topology)
	s.timeline = timeline.New(loop, s.node, s.status.Events, s.serveView)
	standbys := standby.New(loop, s.topology, s.node)
	s.operator = operator.New(loop, s.topology, s.node, s.kernel, standbys, s.account)
	s.reload = reload.New(reload.Options{
		Loop: loop, Topology: s.topology, Node: s.node, Providers: s.providers, Status: s.status, Systemd: s.systemd,
		History: o.history, Load: o.Load, Watch: o.Watch, Middlewares: o.Middlewares, Baseline: o.baseline,
		CheckHost: o.checkHost, BeforeApply: func(p *plan.Plan) { s.upgrade.BeforeApply(p) },
	})
	s.rollout = rollout.New(loop, s.topology, s.node, s.reload, s.status, s.announce)
	s.endpoint = endpoint.New(loop, s.adminOptions)
	s.haproxy = haproxy.New(haproxy.API{
		State: s.StateOf, Override: s.operator.Override, Close: s.account.CloseConnections, View: s.topology.View,
		Phase: loop.Phase, Overrides: s.operator.Overrides,
	})
	s.stop = shutdown.New(loop, s.topology, s.kernel, s.announce, s.endpoint, s.systemd)
	s.upgrade = upgrade.New(upgrade.Options{
		Loop: loop, Topology: s.topology, Node: s.node, Endpoint: s.endpoint, Shutdown: s.stop, Systemd: s.systemd,
		Predecessor: o.predecessor, Restartable: o.restartable, Version: o.Build.Version,
		Providers: s.providers, Reload: s.reload, Rollout: s.rollout, Overload: s.overload, Account: s.account,
		State: func() *admin.State { return s.readState(admin.AllParts, admin.Filter{}) },
	})
	s.parts = []control.Part{
		s.readiness, s.topology, s.overload, s.node, s.providers, s.certs, s.operator, standbys, s.announce, s.kernel,
		s.account, s.status, sticks.New(loop, s.topology, s.node), s.reload, s.rollout, s.stop, s.upgrade,
		haproxy.NewSockets(loop, s.topology, s.endpoint, s.haproxy), s.topology.Primaries().Problems(),
	}
	s.status.SetParts(s.parts)
	s.upgrade.SetParts(s.parts)
	loop.Relay.Handle(messageReopen, func(func(any) error) { s.reopenLogs() })
	return s
}

// Ready returns a channel that is closed once all entrypoints are open, the first result of every provider is active,
// and every discovery source has finished its first lookup, successfully or not. A node of a cluster also waits for the
// state of the other nodes.
func (s *Server) Ready() <-chan struct{} { return s.readiness.ready }

// Run serves until ctx ends or a signal stops the server. It then drains open connections according to the entrypoints'
// lifeCycle options, and returns nil. Run may be called only once.
func (s *Server) Run(ctx context.Context) error {
	defer admin.MarkProcess(s.loop.Log)()
	store := instance.New(s.loop.Phase, s.options.historyDir)
	defer store.Close()
	defer s.loop.Close()
	defer crashOnPanic()
	if err := s.start(store); err != nil {
		return err
	}
	defer s.close()
	defer crashOnPanic()
	s.loop.Go(func() { s.forwardSignals(ctx) })
	s.loop.Run(append(s.parts, store))
	return nil
}

// crashOnPanic crashes the process before Run's other deferred calls run. Those calls wait for goroutines that need the
// control goroutine, so a panic would otherwise leave a hung process that still holds its virtual IPs.
func crashOnPanic() {
	if cause := recover(); cause != nil {
		report := fmt.Sprintf("%v\n\n%s", cause, debug.Stack())
		go func() { panic(report) }()
		select {}
	}
}

// Reload loads the configuration again, and returns nil once the new configuration is active. It refuses a
// configuration that removes most routers or servers.
func (s *Server) Reload(ctx context.Context) error {
	return s.reload.Reload(ctx, admin.ReloadOptions{})
}
