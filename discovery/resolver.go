package discovery

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/miekg/dns"
)

// Transport is the protocol for DNS queries.
type Transport uint8

const (
	UDP Transport = iota // with TCP for replies that are truncated, may be forged, or need confirmation
	TCP                  // only TCP
	TLS                  // DNS over TLS (RFC 7858)
)

// port is the default port of name servers.
func (t Transport) port() uint16 {
	if t == TLS {
		return 853
	}
	return 53
}

// Defaults of ResolverOptions.
const (
	DefaultTimeout  = 2 * time.Second
	DefaultHedge    = 200 * time.Millisecond
	DefaultAttempts = 2
	DefaultMinTTL   = time.Second
	DefaultMaxTTL   = time.Minute
)

// ResolverOptions configures a Resolver. Fields that are zero have their default.
type ResolverOptions struct {
	// Nameservers are given as ip or ip:port. If there are none, those in ResolvConf are used, which is read again when it
	// changes. Nameservers are equals, of which the fastest is preferred; those in ResolvConf are queried in order.
	Nameservers []string
	ResolvConf  string // default /etc/resolv.conf

	Transport  Transport
	ServerName string      // name in the certificates of all servers, with TLS; default: the server's address
	TLS        *tls.Config // base configuration for TLS; default: the system's certificate authorities

	Timeout  time.Duration // for a query to one server, and again if it is repeated over TCP; default 2 s
	Hedge    time.Duration // time without a reply until the next server is queried too; doubles for each further one; default 200 ms
	Attempts int           // maximum number of queries to each server; default 2

	MinTTL time.Duration // answers are cached at least this long, even with a TTL of 0; default 1 s
	MaxTTL time.Duration // answers are cached at most this long; default 1 min

	// Search uses the search list of ResolvConf for names with few dots. Without it all names are absolute: a search list
	// multiplies the queries, and a record in another zone can take over a name.
	Search bool

	// System resolves host names as other programs on this machine do. Names in HostsFile and localhost need no DNS. For
	// other names the search list is used, if there is one; suffixes for which the servers return an error are skipped.
	System    bool
	HostsFile string // default /etc/hosts; read again when it changes

	// IsOwn reports whether this process listens on an address. Such a name server is never queried.
	// It may be nil, and must be safe from any goroutine.
	IsOwn func(netip.AddrPort) bool
	// ForwardsTo returns the servers behind an address of this process, which are queried if there is no other name
	// server. It may be nil, and must be safe from any goroutine.
	ForwardsTo func(netip.AddrPort) []netip.AddrPort
}

func (o ResolverOptions) withDefaults() ResolverOptions {
	set := func(d *time.Duration, otherwise time.Duration) {
		if *d <= 0 {
			*d = otherwise
		}
	}
	set(&o.Timeout, DefaultTimeout)
	set(&o.Hedge, DefaultHedge)
	set(&o.MinTTL, DefaultMinTTL)
	set(&o.MaxTTL, DefaultMaxTTL)
	if o.Attempts <= 0 {
		o.Attempts = DefaultAttempts
	}
	if o.ResolvConf == "" {
		o.ResolvConf = DefaultResolvConf
	}
	if o.HostsFile == "" {
		o.HostsFile = DefaultHostsFile
	}
	if o.TLS == nil {
		o.TLS = &tls.Config{}
	}
	return o
}

// Resolver makes DNS queries. It can be shared by all providers, is safe from any goroutine, and needs no Close.
type Resolver struct {
	options  ResolverOptions
	client   *dnsClient
	queries  *queryGroup
	private  bool // see allowsLoopback
	hasRoute func(netip.Addr) bool
	origins  origins

	mu      sync.Mutex
	conf    *resolvConf   // nil if it is not needed
	local   localNames    // used with ResolverOptions.System and SRVOptions.UseHosts
	servers []*nameserver // replaced as a whole
	uplinks uplinks
}

// NewResolver returns a resolver. It makes no queries. A missing resolv.conf is no error, because the file may be created
// later.
func NewResolver(o ResolverOptions) (*Resolver, error) {
	o = o.withDefaults()
	if o.MinTTL > o.MaxTTL {
		return nil, fmt.Errorf("minimum TTL %v is greater than maximum TTL %v", o.MinTTL, o.MaxTTL)
	}
	config := o.TLS.Clone()
	config.MinVersion = max(config.MinVersion, tls.VersionTLS12)
	config.ClientSessionCache = tls.NewLRUClientSessionCache(maxNameservers)
	if o.ServerName != "" {
		config.ServerName = o.ServerName
	}
	r := &Resolver{
		options:  o,
		client:   &dnsClient{transport: o.Transport, timeout: o.Timeout, idle: idleTimeout, tls: config},
		queries:  newQueryGroup(),
		hasRoute: hasRoute,
		local:    localNames{file: rereadFile{path: o.HostsFile}},
		uplinks:  uplinks{conf: resolvConf{file: rereadFile{path: resolvedConf}, port: o.Transport.port()}},
	}
	var servers []netip.AddrPort
	for _, text := range o.Nameservers {
		addr, err := parseNameserver(text, o.Transport.port())
		if err != nil {
			return nil, err
		}
		servers = append(servers, addr)
	}
	if len(servers) > maxNameservers {
		return nil, fmt.Errorf("%d name servers: the maximum is %d", len(servers), maxNameservers)
	}
	r.use(servers)
	r.private = len(servers) > 0 && !slices.ContainsFunc(servers, func(s netip.AddrPort) bool {
		return !s.Addr().IsLoopback() || s.Port() == UDP.port() || s.Port() == TLS.port()
	})
	if len(servers) == 0 || o.Search || o.System {
		r.conf = &resolvConf{file: rereadFile{path: o.ResolvConf}, port: o.Transport.port(), useServers: len(servers) == 0}
	}
	return r, nil
}

// allowsLoopback reports whether DNS names may resolve to loopback addresses without a further option: if all name servers
// are configured explicitly, on loopback, and not on port 53 or 853. This allows a developer's server on 127.0.0.1:5353,
// but not a local cache, which returns records of public zones.
func (r *Resolver) allowsLoopback() bool { return r.private }

func (r *Resolver) limits() ttlLimits {
	return ttlLimits{min: r.options.MinTTL, max: r.options.MaxTTL}
}

// use replaces the name servers. Servers that stay keep their statistics.
func (r *Resolver) use(addrs []netip.AddrPort) { r.servers = nameserversAt(addrs, r.servers) }

// nameserversAt returns a name server for each distinct address. It reuses the known ones.
func nameserversAt(addrs []netip.AddrPort, known []*nameserver) []*nameserver {
	servers := make([]*nameserver, 0, len(addrs))
	for _, addr := range addrs {
		same := func(s *nameserver) bool { return s.addr == addr }
		if slices.ContainsFunc(servers, same) {
			continue
		}
		if i := slices.IndexFunc(known, same); i >= 0 {
			servers = append(servers, known[i])
			continue
		}
		servers = append(servers, newNameserver(addr))
	}
	return servers
}

// reread reads resolv.conf again if needed. The caller holds mu.
func (r *Resolver) reread(now time.Time) {
	if r.conf != nil && r.conf.refresh(now) && r.conf.useServers {
		r.use(r.conf.system.servers)
	}
}

// current returns the servers to query.
func (r *Resolver) current(now time.Time) ([]*nameserver, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reread(now)
	if len(r.servers) == 0 {
		return nil, fmt.Errorf("no name servers: %w", r.conf.file.err)
	}
	return r.otherServers(now)
}

// Servers returns the status of the name servers in their configured order.
func (r *Resolver) Servers() []ServerStatus {
	now := time.Now()
	servers, _ := r.current(now)
	all := make([]ServerStatus, len(servers))
	for i, s := range servers {
		all[i] = s.status(now)
	}
	return all
}

// candidates returns the absolute names to try for name, in order.
func (r *Resolver) candidates(name string) ([]string, error) {
	names := []string{dns.Fqdn(name)}
	if r.options.Search || r.options.System {
		config, err := r.searchList()
		if err != nil {
			return nil, err
		}
		names = config.NameList(name)
	}
	var valid []string
	for _, n := range names {
		if checkName(n) == nil { // a suffix may make a name too long
			valid = append(valid, dns.CanonicalName(n))
		}
	}
	if len(valid) == 0 {
		return nil, checkName(name)
	}
	return valid, nil
}

func (r *Resolver) searchList() (*dns.ClientConfig, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reread(time.Now())
	if r.options.System && errors.Is(r.conf.file.err, fs.ErrNotExist) {
		return &dns.ClientConfig{Ndots: 1}, nil
	}
	if r.conf.system.config == nil {
		return nil, fmt.Errorf("no search list: %w", r.conf.file.err)
	}
	return r.conf.system.config, nil
}

// ownAddresses returns the addresses of a local name; nil if DNS has to be queried.
func (r *Resolver) ownAddresses(name string) []netip.Addr {
	if !r.options.System {
		return nil
	}
	return r.localAddresses(name)
}

// localAddresses returns the addresses of localhost or of a name in the hosts file. The caller must not change them.
func (r *Resolver) localAddresses(name string) []netip.Addr {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.local.lookup(name, time.Now())
}

// search looks up a name that may be relative, and returns the answer for the first candidate with records. If a lookup
// fails, the search ends: the candidate might exist.
func (r *Resolver) search(ctx context.Context, name string, kind uint16, how lookupOptions) (answer, error) {
	names, err := r.candidates(name)
	if err != nil {
		return answer{}, err
	}
	var a answer
	for _, n := range names {
		if a, err = r.ask(ctx, question{n, kind}, how); err != nil || a.outcome() == OK {
			break
		}
	}
	return a, err
}

// ask looks up a question, and follows CNAME records that lead out of a reply.
func (r *Resolver) ask(ctx context.Context, q question, how lookupOptions) (answer, error) {
	ttl, seen := maxTime, []string{q.name}
	for range maxAliases {
		a, err := r.queries.do(ctx, queryKey{q, how}, func(ctx context.Context) (answer, error) {
			servers, err := r.current(time.Now())
			if err != nil {
				return answer{}, err
			}
			if len(r.options.Nameservers) == 0 && len(servers) > 1 {
				return askInOrder(ctx, r, servers, q, how)
			}
			return r.race(ctx, servers, q, how)
		})
		if err != nil {
			return answer{}, err
		}
		a.ttl = min(a.ttl, ttl)
		if a.alias == "" {
			return a, nil
		}
		q.name, ttl = a.alias, a.ttl
		if slices.Contains(seen, q.name) {
			return answer{}, fmt.Errorf("%v: %w", q, errAliasLoop)
		}
		seen = append(seen, q.name)
	}
	return answer{}, fmt.Errorf("%v: %w", q, errAliases)
}

// maxQueries limits the queries for one question when no server answers.
const maxQueries = 12

// race queries the preferred server, and further ones after a delay or a failure. The first answer is used.
func (r *Resolver) race(ctx context.Context, servers []*nameserver, q question, how lookupOptions) (answer, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	try, attempts := r.try, r.options.Attempts
	if how.reliable {
		try, attempts = r.tryTCP, 1
	}
	c := hedgedQuery{
		order:   byPreference(servers, how.avoid, time.Now()),
		left:    min(maxQueries, attempts*len(servers)),
		results: make(chan result, maxQueries),
		query: func(s *nameserver) result {
			a, err := containQuery(q, func() (answer, error) { return try(ctx, s, q) })
			return result{s, a, err}
		},
	}
	return c.run(ctx, r.options.Hedge)
}

// try queries one server and updates its statistics.
func (r *Resolver) try(ctx context.Context, s *nameserver, q question) (answer, error) {
	began := time.Now()
	a, err := r.client.exchange(ctx, s, q, false)
	now := time.Now()
	took := now.Sub(began)
	switch {
	case err == nil:
		s.recordReply(took, true)
		return a, nil
	case ctx.Err() != nil:
		s.recordOvertaken(took)
	case a.server.IsValid():
		s.recordReply(took, false)
	default:
		s.recordFailure(err, took, now)
	}
	return a, fmt.Errorf("%v from %v: %w", q, s.addr, err)
}

// tcpPause is how long a server gets no confirmations after one has timed out. Otherwise, every name would wait for a
// firewall that drops TCP.
const tcpPause = 5 * time.Second

// tryTCP queries one server for a confirmation. It waits for half the timeout, because it delays a usable result. A
// failure does not count against the server, which may support only UDP.
func (r *Resolver) tryTCP(ctx context.Context, s *nameserver, q question) (answer, error) {
	began := time.Now()
	if began.Sub(s.traits().tcpTimeout) < tcpPause {
		return answer{}, fmt.Errorf("%v from %v: a recent query over TCP timed out", q, s.addr)
	}
	limited, cancel := context.WithTimeout(ctx, r.options.Timeout/2)
	defer cancel()
	a, err := r.client.exchange(limited, s, q, true)
	if err == nil {
		s.recordReply(time.Since(began), true)
		return a, nil
	}
	if isTimeout(err) && ctx.Err() == nil {
		s.recordTCPTimeout(time.Now())
	}
	return a, fmt.Errorf("%v from %v: %w", q, s.addr, err)
}

// result is the result of a query to one server.
type result struct {
	server *nameserver
	answer answer
	err    error
}

// hedgedQuery queries servers one after another, without waiting for the timeout of each, until one answers.
type hedgedQuery struct {
	order   []*nameserver
	left    int // queries that may still be sent
	results chan result
	query   func(*nameserver) result

	next     int
	running  int
	rejected []*nameserver // servers that returned an error and would do so again
	errs     []error
}

// start queries the next server, if there is one.
func (c *hedgedQuery) start() {
	for range c.order {
		s := c.order[c.next%len(c.order)]
		c.next++
		if c.left > 0 && !slices.Contains(c.rejected, s) {
			c.left--
			c.running++
			go func() { c.results <- c.query(s) }()
			return
		}
	}
}

func (c *hedgedQuery) run(ctx context.Context, hedge time.Duration) (answer, error) {
	timer := time.NewTimer(hedge)
	defer timer.Stop()
	for c.start(); c.running > 0; {
		select {
		case <-ctx.Done():
			return answer{}, ctx.Err()
		case <-timer.C:
			c.start()
		case won := <-c.results:
			c.running--
			if won.err == nil {
				return won.answer, nil
			}
			c.fail(won)
		}
		hedge *= 2
		timer.Reset(hedge)
	}
	return answer{}, joinErrors(c.errs...)
}

// fail records a failure and queries the next server at once.
func (c *hedgedQuery) fail(lost result) {
	if !slices.ContainsFunc(c.errs, func(err error) bool { return err.Error() == lost.err.Error() }) {
		c.errs = append(c.errs, lost.err)
	}
	if !isTimeout(lost.err) {
		c.rejected = append(c.rejected, lost.server)
	}
	c.start()
}

func isTimeout(err error) bool {
	var t interface{ Timeout() bool }
	return errors.As(err, &t) && t.Timeout()
}
