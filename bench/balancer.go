package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/weirlb/weir/bench/proc"
)

// balancer describes a program to measure. It is plain data, so that adding one takes a short file and a few templates.
type balancer struct {
	name     string
	binary   string             // path, or name in PATH or an sbin directory
	version  []string           // arguments to print the version
	file     string             // name of the configuration file
	args     []string           // arguments to run it in the foreground; templates with a site
	check    []string           // arguments to validate the configuration; templates with a site
	configs  map[shape]string   // configuration per shape; templates with a site
	lacks    map[shape]string   // reason for each shape without a configuration
	optional map[shape]optional // what some builds lack
	extras   map[string]string  // further files that configurations use; templates with a site
	ports    []string           // names of additional ports
	ready    string             // URL that returns 200 when it is ready, a template; empty = when it accepts connections
}

// site has the values for templates.
type site struct {
	Network   string    // tcp or udp
	Listen    string    // address for clients
	Admin     string    // address for the balancer's admin endpoint
	Origins   [2]string // backends; most shapes use only the first
	Loops     int       // threads, workers or loops
	Names     [2]string // server names of the backends in the shape sni
	Hosts     []string  // host names of the HTTP shapes
	Paths     []string  // path prefixes, the same for each host
	Shape     shape
	Bulk      bool   // the responses are large
	HTTP3     bool   // serve it as well
	IdleConns int    // idle connections to the backend to keep, enough for all concurrent HTTP requests
	Dir       string // working directory
	Config    string // path of the configuration file
	Program   string // path of the balancer
	MaxConn   int    // connection limit that NoFile allows
	NoFile    int    // file descriptor limit
	certificate

	Ports map[string]string // addresses of balancer.ports, by name
}

// minIdleConns is enough for HTTP/1.1.
const minIdleConns = 64

// addScenario adds the values that a scenario needs.
func (at *site) addScenario(sc scenario) (err error) {
	at.Shape, at.Loops = sc.shape, 1
	at.Bulk = sc.unit() == perGigabyte
	if !sc.exchange.HTTP {
		return nil
	}
	at.Hosts, at.Paths = sc.targets.HostNames(), sc.targets.PathPrefixes()
	at.IdleConns = max(minIdleConns, sc.connections*sc.streams)
	at.HTTP3 = sc.shape == shapeHTTP3
	switch {
	case sc.rsa:
		at.certificate, err = makeRSACertificate(at.Dir, at.Hosts[0])
	case sc.shape.secure():
		at.certificate, err = makeCertificate(at.Dir, at.Hosts[0])
	}
	return err
}

// errMissing is returned for a program that is not installed.
var errMissing = errors.New("not installed")

// rivalBalancers returns the balancers that are compared with weir by default.
func rivalBalancers() []balancer { return []balancer{haproxy(), nginx()} }

func findBalancer(all []balancer, name string) (balancer, bool) {
	i := slices.IndexFunc(all, func(b balancer) bool { return b.name == name })
	if i < 0 {
		return balancer{}, false
	}
	return all[i], true
}

// locate is find with an error that says how to get the program.
func (b balancer) locate(context.Context) (string, error) {
	path, err := b.find()
	if err != nil {
		return "", fmt.Errorf("%w: `make build` builds weir, and scripts/bench-rivals.sh installs its rivals", err)
	}
	return path, nil
}

// find returns the path of the program.
func (b balancer) find() (string, error) { return findProgram(b.binary) }

// findProgram returns the path of a program. Debian installs daemons in directories that may not be in PATH.
func findProgram(name string) (string, error) {
	path, err := exec.LookPath(name)
	if err == nil || errors.Is(err, exec.ErrDot) {
		return filepath.Abs(path)
	}
	if !strings.ContainsRune(name, '/') {
		for _, dir := range []string{"/usr/local/sbin", "/usr/sbin", "/sbin"} {
			if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
				return path, nil
			}
		}
	}
	return "", fmt.Errorf("%s: %w", name, errMissing)
}

// versionNumber matches a version without the suffix of a distribution.
var versionNumber = regexp.MustCompile(`\d+\.\d+(\.\d+)*(-[a-z]+\d*)?`)

// weirVersion matches the version of weir, which between releases is not a number.
var weirVersion = regexp.MustCompile(`^weir ([^ ,]+),`)

// versionOf returns the version of the program at path, or an empty string if it prints none.
func (b balancer) versionOf(ctx context.Context, path string) string {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	said, err := exec.CommandContext(ctx, path, b.version...).CombinedOutput()
	if err != nil {
		return ""
	}
	return versionIn(string(said))
}

func versionIn(said string) string {
	if m := weirVersion.FindStringSubmatch(said); m != nil {
		return m[1]
	}
	return versionNumber.FindString(said)
}

// without returns the reason why the balancer cannot run a shape, or an empty string.
func (b balancer) without(sh shape) string {
	if _, ok := b.configs[sh]; ok {
		return ""
	}
	return b.lacks[sh]
}

// write writes the configuration for a shape, and the files that it uses, to the directory of the site, and sets at.Config.
func (b balancer) write(sh shape, at *site) error {
	text, ok := b.configs[sh]
	if !ok {
		return fmt.Errorf("%s has no configuration for %s", b.name, sh)
	}
	at.Config = filepath.Join(at.Dir, b.file)
	at.Program, _ = b.find() // one that is missing fails when it is started
	files := map[string]string{b.file: text}
	maps.Copy(files, b.extras)
	for name, text := range files {
		config, err := render(text, *at)
		if err == nil {
			err = replace(filepath.Join(at.Dir, name), config)
		}
		if err != nil {
			return fmt.Errorf("configuration of %s: %w", b.name, err)
		}
	}
	return nil
}

// replace writes a file atomically, because a running program may read it at any time.
func replace(path, text string) error {
	part := path + ".part"
	if err := os.WriteFile(part, []byte(text), 0o644); err != nil {
		return err
	}
	return os.Rename(part, path)
}

// render executes a template with a site. Templates can also test whether a file exists and whether this process is root's, get
// the directory of a path, and split an address into host and port. An unknown port name is an error.
func render(text string, at site) (string, error) {
	functions := template.FuncMap{
		"dir":    filepath.Dir,
		"exists": func(path string) bool { _, err := os.Stat(path); return err == nil },
		"host":   func(addr string) (string, error) { host, _, err := net.SplitHostPort(addr); return host, err },
		"root":   func() bool { return os.Geteuid() == 0 },
		"port":   func(addr string) (string, error) { _, port, err := net.SplitHostPort(addr); return port, err },
	}
	t, err := template.New("").Option("missingkey=error").Funcs(functions).Parse(text)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	if err := t.Execute(&b, at); err != nil {
		return "", err
	}
	return b.String(), nil
}

func renderAll(texts []string, at site) ([]string, error) {
	var all []string
	for _, text := range texts {
		s, err := render(text, at)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

// startLimit is how long a balancer may take to become ready.
const startLimit = 30 * time.Second

// start runs the program at path for a site and returns when it is ready. An error includes the end of its log.
func (b balancer) start(ctx context.Context, path string, args []string, at site, cpu int) (*proc.Process, error) {
	args, err := renderAll(args, at)
	if err != nil {
		return nil, fmt.Errorf("arguments of %s: %w", b.name, err)
	}
	log := filepath.Join(at.Dir, b.name+".log")
	p, err := proc.Start(proc.Command{Path: path, Args: args, Dir: at.Dir, CPU: cpu, Log: log})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	if err := b.await(ctx, p, at); err != nil {
		p.Stop(stopGrace)
		return nil, b.explain(err, at)
	}
	return p, nil
}

// explain adds the end of the balancer's log to an error.
func (b balancer) explain(err error, at site) error {
	log := strings.TrimSpace(proc.Tail(filepath.Join(at.Dir, b.name+".log"), 2000))
	if log == "" {
		log = "(empty)"
	}
	return fmt.Errorf("%s: %w; end of its log:\n%s", b.name, err, indent(log))
}

func indent(text string) string {
	return "    " + strings.ReplaceAll(text, "\n", "\n    ")
}

// await returns when the balancer is ready or has failed.
func (b balancer) await(ctx context.Context, p *proc.Process, at site) error {
	url, err := render(b.ready, at)
	if err != nil {
		return err
	}
	again := time.NewTicker(20 * time.Millisecond)
	defer again.Stop()
	for {
		var notYet error
		switch {
		case url != "":
			notYet = answers(ctx, url)
		case at.Network == "udp":
			notYet = bound(at.Listen)
		default:
			notYet = accepts(ctx, at.Listen)
		}
		if notYet == nil {
			return nil
		}
		select {
		case <-p.Done():
			return fmt.Errorf("exited before it was ready (%v)", p.Err())
		case <-ctx.Done():
			wait, _ := os.ReadFile(fmt.Sprintf("/proc/%d/wchan", p.PID)) // only a hint
			return fmt.Errorf("not ready: %w; the process waits in %q", notYet, wait)
		case <-again.C:
		}
	}
}

func accepts(ctx context.Context, addr string) error {
	var d net.Dialer
	c, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	return c.Close()
}

// bound returns an error if no UDP socket is bound to an IPv4 address. It reads the kernel's list, because a test datagram
// would count in the measurement.
func bound(addr string) error {
	a, err := netip.ParseAddrPort(addr)
	if err != nil {
		return err
	}
	sockets, err := netlink.SocketDiagUDP(netlink.FAMILY_V4)
	if err != nil {
		return fmt.Errorf("list UDP sockets: %w", err)
	}
	matches := func(s *netlink.Socket) bool {
		return s.ID.SourcePort == a.Port() && s.ID.Source.Equal(a.Addr().AsSlice())
	}
	if !slices.ContainsFunc(sockets, matches) {
		return fmt.Errorf("none of %d UDP sockets is bound to %s", len(sockets), addr)
	}
	return nil
}

func answers(ctx context.Context, url string) error {
	res, err := fetch(ctx, url)
	if err != nil {
		return err
	}
	return res.Body.Close()
}

// fetch requests a URL and returns the response if its status is 200. The caller closes the body.
func fetch(ctx context.Context, url string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	// A new transport, so that no connection stays open during the measurement.
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if res.StatusCode != http.StatusOK {
		_ = res.Body.Close()
		return nil, fmt.Errorf("%s answers %s", url, res.Status)
	}
	return res, nil
}

// Range of listening ports. It is below the ephemeral ports, because a measurement opens thousands of outgoing connections,
// one of which could take the port first.
const lowestPort, freePorts = 20000, 10000

// freeAddr returns a free TCP or UDP address that is not in taken.
func freeAddr(network, host string, taken ...string) (string, error) {
	const tries = 100
	var last error
	for range tries {
		addr := fmt.Sprintf("%s:%d", host, lowestPort+rand.IntN(freePorts))
		if slices.Contains(taken, addr) {
			last = fmt.Errorf("%s is taken", addr)
			continue
		}
		if last = free(network, addr); last == nil {
			return addr, nil
		}
	}
	return "", fmt.Errorf("find a free port: %w", last)
}

// free returns an error if an address cannot be bound.
func free(network, addr string) error {
	if network == "udp" {
		c, err := net.ListenPacket(network, addr)
		if err != nil {
			return err
		}
		return c.Close()
	}
	l, err := net.Listen(network, addr)
	if err != nil {
		return err
	}
	return l.Close()
}
