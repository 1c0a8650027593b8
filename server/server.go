package server

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/network/bgp"
	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/upgrade/handover"
	"github.com/weirlb/weir/upstream"
)

// Options configure a Server.
type Options struct {
	Config  *config.Config                 // valid, as config.Load returns it
	Load    func() (*config.Config, error) // called by a reload; nil = reloads are not available
	Watch   bool                           // reload when the configuration files change
	Signals <-chan os.Signal               // SIGHUP, SIGUSR1, SIGTERM and SIGINT; nil = none are handled
	Log     *Log
	Build   Build

	// Middlewares are the custom HTTP middlewares, by KIND in http.middlewares.NAME.plugin.KIND.
	Middlewares map[string]MiddlewareFactory

	dialCA      func(ctx context.Context, network, address string) (net.Conn, error) // reaches CAs and DNS servers without a proxy; nil = as the system does
	restartable bool                                                                 // the program's arguments start a server like this one
	predecessor *predecessor                                                         // the process that this one replaces; nil = none
	supervisor  *supervisor                                                          // the main process of the service; nil = this one is it
	historyFile string                                                               // keeps the last configurations; empty = only in memory
	history     *configHistory                                                       // of historyFile; nil = New opens it
	paths       []string                                                             // configuration files and directories, as in the command line
	baseline    time.Duration                                                        // how long outcomes are counted before a trial; 0 = defaultBaseline
}

// Build is the version that the admin API shows.
type Build struct{ Version, Commit string }

// Server owns the configuration in force, the topology that runs it, and this process's membership in a cluster. Only the goroutine of
// Run writes them. Other goroutines read the view, which that goroutine replaces as a whole, or have it run a function with do.
type Server struct {
	options        Options
	log            *slog.Logger
	custom         *customMiddlewares
	routedAdmin    atomic.Pointer[admin.Server] // admin, for routers that show it
	acme           *acme.Manager                // gets certificates
	sharing        certificatePeers             // of acme
	startedAt      time.Time
	lifetime       context.Context      // ends before Run returns; set by Run
	predecessor    *predecessor         // the process that this one replaces; nil = none
	view           atomic.Pointer[view] // written by Run's goroutine, read by all
	counters       counterRefresher
	traffic        *traffic
	clients        clients
	connectionList connectionList
	events         events
	explanations   healthExplanations
	history        *configHistory
	rollouts       rollouts
	containers     *sharedContainers
	addresses      atomic.Pointer[vip.Manager]   // of the cluster; written by Run's goroutine; nil = none are configured
	kernelFlows    atomic.Pointer[nat.Forwarder] // written by Run's goroutine; nil = the kernel forwards nothing
	replacedView   atomic.Pointer[replacedView]  // written by Run's goroutine; nil = no upgrade so far
	ready          chan struct{}                 // closed when checkReady finds nothing left to wait for

	loadResults   chan loadResult // of reloads and file changes
	transitions   chan health.Transition
	sourceUpdates chan sourceUpdate
	failures      chan struct{} // capacity 1: a pool has failed connections to handle, or entered or left panic mode
	tasks         chan func()   // functions to run on Run's goroutine
	returned      chan struct{} // closed when Run returns
	background    sync.WaitGroup
	loadCount     atomic.Uint64 // number of loads begun

	// Only Run's goroutine uses the fields from here on.
	*topology
	cluster       *clusterNode // nil = not in a cluster
	clusterEvents channels     // of cluster
	suspended     *clusterNode // closed for the process that replaces this one
	virtual       virtualAddresses
	coverage      coverage
	admin         *admin.Server
	adminListener net.Listener
	reload        reloading
	providers     providers
	endOrdering   func() // of startOrdering; nil = it has not been called
	stop          stopping
	successor     *successor     // the process that is to replace this one, or has done so; nil = none
	restartLink   *handover.Link // the process that systemd starts next uses its other end; nil = none
	memoryLimit   int64          // of the Go runtime, when this is the only process

	replacedProcesses []*replacedProcess // that still have connections
	endedCounters     []*admin.State     // last counters of those that had
	startOptions      startPlan
	maxConnections    int // client connections; 0 = no limit
	maxUpstreamConns  int // connections to HTTP backends; 0 = no limit
	maxFlows          int // UDP flows; 0 = no limit
	routes            routes
	speaker           atomic.Pointer[bgp.Speaker] // of routes, for other goroutines; nil = none
	timer             *time.Timer
	keptTimer         *time.Timer // of reviewKept; nil = not needed
	opened            bool        // startup is complete
	publishedAt       time.Time   // when the view was last replaced
	isReady           bool        // ready is closed
}

// New returns a Server that does nothing until Run is called.
func New(o Options) *Server {
	if o.history == nil {
		o.history = openHistory(o.historyFile, o.Log.Logger)
	}
	s := &Server{
		options: o, predecessor: o.predecessor, log: o.Log.Logger, custom: &customMiddlewares{o.Middlewares}, startedAt: time.Now(), ready: make(chan struct{}),
		traffic:       newTraffic(),
		history:       o.history,
		containers:    newSharedContainers(),
		loadResults:   make(chan loadResult),
		transitions:   make(chan health.Transition),
		sourceUpdates: make(chan sourceUpdate),
		failures:      make(chan struct{}, 1),
		tasks:         make(chan func()),
		returned:      make(chan struct{}),
	}
	s.acme = s.newOrdering()
	if p := o.predecessor; p != nil {
		s.virtual.inherit(p.offer.Addresses)
	}
	s.view.Store(&view{notReady: []string{"starting: entrypoints are not open yet"}})
	return s
}

// Ready is closed when all entrypoints are open, the first result of every provider is active, every discovery source has finished its first lookup, successful or not, and, in a
// cluster, this node has the state of the other nodes.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// Run serves until ctx ends or a signal stops it, then waits for open connections as the entrypoints' lifeCycle options say. It
// returns nil after such a stop. It may be called once.
func (s *Server) Run(ctx context.Context) error {
	defer admin.MarkProcess(s.log)()
	defer close(s.returned)
	background, cancel := context.WithCancel(context.Background())
	defer s.background.Wait()
	defer cancel()
	defer crashOnPanic()
	s.lifetime = background
	if err := s.startServing(background); err != nil {
		return err
	}
	defer s.shutdown()
	defer s.closeRoutes()
	defer crashOnPanic()
	s.background.Go(func() { s.followRollouts(background) })
	done := ctx.Done()
	s.clusterEvents = s.cluster.channels()
	s.announceRoutes(time.Now())
	s.forwardInKernel()
	for !s.stop.over {
		select {
		case <-done:
			done = nil
			s.beginStop("context ended")
		case sig := <-s.options.Signals:
			s.handleSignal(sig)
		case r := <-s.loadResults:
			s.handleLoad(r)
		case t := <-s.transitions:
			s.handleTransition(t)
		case f := <-s.sourceUpdates:
			s.handleSourceUpdate(f)
		case <-s.failures:
			s.handleFailures()
		case <-s.timer.C:
			s.handleTimer()
		case n := <-s.clusterEvents.updates:
			s.handleClusterUpdate(n)
		case <-s.clusterEvents.pending:
			s.evaluateHealth(s.cluster.pending.take())
		case <-s.clusterEvents.settled:
			s.clusterEvents.settled = nil // a closed channel is always ready; checkReady is called below
		case <-s.coverage.due():
			s.measureCoverage(true)
		case do := <-s.tasks:
			do()
		}
		s.checkReady() // any event may have been the last one to wait for
		s.updateFitness()
		s.announceRoutes(time.Now())
		s.forwardInKernel()
		s.resetTimer()
	}
	return nil
}

// crashOnPanic ends the process before Run's other deferred calls run. They wait for goroutines that wait for Run, so a panic would leave
// a process that holds its virtual IPs and handles no events.
func crashOnPanic() {
	if cause := recover(); cause != nil {
		report := fmt.Sprintf("%v\n\n%s", cause, debug.Stack())
		go func() { panic(report) }()
		select {}
	}
}

// do runs f on Run's goroutine and waits for it. It returns false without running f if Run has returned or ctx ends first.
func (s *Server) do(ctx context.Context, f func()) bool {
	done := make(chan struct{})
	select {
	case s.tasks <- func() { defer close(done); f() }:
		<-done
		return true
	case <-s.returned:
	case <-ctx.Done():
	}
	return false
}

// backendLog returns a logger with the attributes of a backend.
func (s *Server) backendLog(b *upstream.Backend) *slog.Logger {
	k := b.Key()
	log := s.log.With("service", serviceName(k), "backend", upstream.Show(k.Addr))
	if name := b.Endpoint().Name; name != "" {
		log = log.With("name", name)
	}
	return log
}
