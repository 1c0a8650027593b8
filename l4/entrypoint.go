package l4

import (
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/upstream"
)

// EntrypointOptions are the options that can change while an entrypoint is open.
type EntrypointOptions struct {
	Proxy          ProxyOptions
	SniffTimeout   time.Duration // time from accept to the routing decision; not extended by new bytes
	IdleTimeout    time.Duration // closes relayed connections without traffic in either direction; 0 = never
	MaxAge         time.Duration // ends each relayed connection after 80 to 100% of this time; 0 = never
	MaxConnections int           // open at the same time; 0 = only the limit of the server
	StartTLS       peek.StartTLS // clients ask for TLS in this protocol; 0 = they begin it at once

	KeepClientAddress bool // connect to servers from the clients' addresses
	// AvoidClientPorts makes KeepClientAddress prefer source ports that clients rarely use. Set it if the kernel also
	// forwards these clients with their own ports, because a server cannot distinguish two connections with one port.
	AvoidClientPorts bool
	DirectTLS        bool // do not negotiate TLS in PostgreSQL's protocol, with clients or servers
	RawServerName    bool // routes see a server name with its trailing dot, and an IP address as a name
	RequireData      bool // never route a client that has sent nothing
	NoAlerts         bool // close without a TLS alert if there is no server
	Offload          bool // leave routed connections to the kernel where possible; see Server.SetOffload
	KeepConnections  bool // with Offload, connect to servers from the virtual IP, so that connections can move with it
	WaitWhenFull     bool // at a connection limit, leave new connections in the kernel's queue
	ReportClients    bool // report new connections to the sweeper; see Server.SetSweeper

	OfflineTimeout time.Duration // how long a client may be unreachable, up to nine hours; 0 = the default
}

// ProxyOptions say from which peers a PROXY protocol header is accepted.
type ProxyOptions struct {
	Trusted []netip.Prefix // peers that may send a header
	Require bool           // refuse connections without a header, and from peers that are not trusted
}

// settings are the options and the routing table that a connection uses. They are replaced as one value.
type settings struct {
	EntrypointOptions
	entrypoint *Entrypoint
	trusted    ipset.Set // nil = no trusted peers
	table      *Table
}

// Entrypoint accepts connections on one address, or on the ports of a range.
type Entrypoint struct {
	server       *Server
	name         atomic.Pointer[string]
	settings     atomic.Pointer[settings] // writer: the owner of the topology
	active       atomic.Int64             // open connections, including those in a Ledger
	lastIdleLog  atomic.Int64             // time of the last log message about the idle timeout, in Unix nanoseconds; written by the loops
	rdp          rdpLastChoice            // written by the loops
	loopCounters []counters               // one for each loop, and a last one for the kernel
	sockets      *Sockets                 // passed to Open
	listeners    []*eventloop.Listener    // several per loop for a port range; each belongs to its loop; complete when Open returns

	lastRecursion atomic.Int64 // see LastPublicRecursion; written by the loops
}

// Open starts accepting from sockets, which belong to the entrypoint from now on.
func (s *Server) Open(name string, sockets *Sockets, o EntrypointOptions, t *Table) (*Entrypoint, error) {
	e := &Entrypoint{server: s, loopCounters: make([]counters, len(s.workers)+1), sockets: sockets}
	e.SetName(name)
	e.Set(o, t)
	s.addOwn(e)
	for i, w := range s.workers {
		var err error
		if callErr := w.loop.Call(func() { err = e.listen(w, sockets.perLoop[i]) }); callErr != nil {
			err = callErr
		}
		if err != nil {
			e.Close()
			sockets.Close()
			return nil, fmt.Errorf("entrypoint %s: %w", name, err)
		}
	}
	return e, nil
}

// listen is called on w's loop while Open waits.
func (e *Entrypoint) listen(w *worker, sockets []*eventloop.ListenSocket) error {
	for i, socket := range sockets {
		offload.LimitClientMSS(socket.FD(), e.settings.Load().KeepConnections)
		ln, err := w.loop.Listen(socket, &acceptor{entrypoint: e, worker: w})
		if err != nil {
			return err
		}
		e.listeners = append(e.listeners, ln)
		sockets[i] = nil // owned by the listener now
		if e.server.holding {
			ln.Hold()
		}
	}
	return nil
}

// Name returns the entrypoint's name in the configuration.
func (e *Entrypoint) Name() string {
	if name := e.name.Load(); name != nil {
		return *name
	}
	return ""
}

// SetName renames the entrypoint, also for its open connections.
func (e *Entrypoint) SetName(name string) { e.name.Store(&name) }

// Set replaces options and table for connections accepted from now on.
func (e *Entrypoint) Set(o EntrypointOptions, t *Table) {
	set := &settings{EntrypointOptions: o, entrypoint: e, table: t}
	if len(o.Proxy.Trusted) > 0 {
		set.trusted = ipset.New(o.Proxy.Trusted)
	}
	if before := e.settings.Swap(set); before != nil && before.KeepConnections != o.KeepConnections {
		changeKeeping(e, o.KeepConnections)
	}
}

// Active returns the number of open connections. Safe from any goroutine.
func (e *Entrypoint) Active() int64 { return e.active.Load() }

// ActiveByLoop returns the number of open connections on each loop. Safe from any goroutine.
func (e *Entrypoint) ActiveByLoop() []int64 {
	active := make([]int64, len(e.loopCounters)-1)
	for i := range active {
		active[i] = sum(e.loopCounters[i : i+1]).Active
	}
	return active
}

// Stats returns the entrypoint's counters. Safe from any goroutine.
func (e *Entrypoint) Stats() Stats { return sum(e.loopCounters) }

// Pauses returns how often accepting was paused because the system was out of file descriptors or memory. Safe from any
// goroutine.
func (e *Entrypoint) Pauses() int64 {
	var n int64
	for _, ln := range e.listeners {
		n += ln.Pauses()
	}
	return n
}

// logIdleClose logs that the idle timeout closed a connection, at most once a minute. Client and server notice much
// later, and see only that the connection is gone.
func (e *Entrypoint) logIdleClose(c *downstreamConn) {
	now, last := time.Now().UnixNano(), e.lastIdleLog.Load()
	if now-last < int64(time.Minute) || !e.lastIdleLog.CompareAndSwap(last, now) {
		return
	}
	e.server.options.Log.Info("idle connection closed by transport.idleTimeout of the entrypoint; logged at most once a minute",
		"entrypoint", e.Name(), "timeout", c.settings.IdleTimeout, "client", c.source(), "backend", upstream.Show(c.Backend.Addr()))
}

// Close stops accepting and closes the listening sockets. Open connections continue. It may be called twice.
func (e *Entrypoint) Close() {
	e.eachListener((*eventloop.Listener).Close)
	e.server.removeOwn(e)
	e.sockets.releasePorts()
}

// acceptor accepts an entrypoint's connections on one loop.
type acceptor struct {
	entrypoint *Entrypoint
	worker     *worker

	reserved bool   // the next connection has already been admitted
	listed   bool   // it is in the waitList, whose mutex guards this field
	wake     func() // passes it an admission on its loop; nil until it first waits
}

// Accept starts to handle a connection, or refuses it if a limit is reached.
func (d *acceptor) Accept(ln *eventloop.Listener, fd int, from netip.AddrPort) {
	d.entrypoint.loopCounters[d.worker.loop.ID()].opened.Add(1)
	set := d.entrypoint.settings.Load()
	switch budget := d.worker.loop.Memory(); {
	case budget.Exhausted():
		budget.Count(memory.Refused)
		d.refuse(fd, from, errOverloaded)
	case d.reserved || d.entrypoint.admit(set):
		d.reserved = false
		d.worker.newClients.begin(d.worker, set, ln, fd, from)
	case atLimit(d.entrypoint.Active(), set.MaxConnections):
		d.refuse(fd, from, errEntrypointFull)
	default:
		d.refuse(fd, from, errServerFull)
	}
}

func atLimit(active int64, limit int) bool { return limit > 0 && active >= int64(limit) }

// admit counts a new connection. It returns false if a limit is reached.
func (e *Entrypoint) admit(set *settings) bool {
	if !e.server.admit() {
		return false
	}
	if n := e.active.Add(1); set.MaxConnections > 0 && n > int64(set.MaxConnections) {
		e.active.Add(-1)
		e.server.active.Add(-1)
		return false
	}
	return true
}

// release is called at the end of an admitted connection.
func (e *Entrypoint) release() {
	s := e.server
	own := e.active.Add(-1)
	all := s.active.Add(-1)
	if s.waiting.length.Load() == 0 {
		return
	}
	if atLimit(own+1, e.settings.Load().MaxConnections) || atLimit(all+1+s.elsewhere.Load(), s.options.MaxConnections) {
		s.waiting.serve()
	}
}

// refuse closes the descriptor immediately. To keep a flood cheap, the connection gets no access log record: it is only
// counted, and sampled for the list of recent failures.
func (d *acceptor) refuse(fd int, from netip.AddrPort, cause error) {
	d.entrypoint.loopCounters[d.worker.loop.ID()].ended[accesslog.Limit].Add(1)
	r := &d.worker.logRecord
	*r = accesslog.Record{
		Start: time.Now(), Reason: accesslog.Limit, Err: cause, Client: from, Entrypoint: d.entrypoint.Name(),
		Route: accesslog.NotReached, Queue: accesslog.NotReached, Connect: accesslog.NotReached,
	}
	d.worker.log.KeepFailure(r)
	d.worker.loop.Discard(fd)
}
