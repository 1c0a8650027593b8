package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/bench/proc"
)

// providersCommand is the command that compares services that containers define by labels with the same in a file.
const providersCommand = "providers"

// providersOptions has the flags of that command.
type providersOptions struct {
	weir     string
	services int
	rest     time.Duration
}

func parseProviders(args []string, errOut io.Writer) (o providersOptions, err error) {
	flags := flag.NewFlagSet("bench "+providersCommand, flag.ContinueOnError)
	flags.SetOutput(errOut)
	flags.StringVar(&o.weir, "weir", "bin/weir", "path of weir")
	flags.IntVar(&o.services, "services", 5000, "number of containers, each with a service of its own, 1 to 20000")
	flags.DurationVar(&o.rest, "rest", 10*time.Second, "how long the CPU time is measured, 100ms to 10m")
	if err := readFlags(flags, args); err != nil {
		return o, err
	}
	switch {
	case o.services < 1 || o.services > 20000:
		return o, misused(flags, "-services %d: use 1 to 20000", o.services)
	case o.rest < 100*time.Millisecond || o.rest > 10*time.Minute:
		return o, misused(flags, "-rest %v: use 100ms to 10m", o.rest)
	}
	return o, nil
}

// benchProviders measures weir with the same services by labels and from a file, and prints a table.
func benchProviders(ctx context.Context, o providersOptions, out, progress io.Writer) error {
	origin, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "hello") })}
	go func() { _ = server.Serve(origin) }() // until it is closed
	defer server.Close()

	fmt.Fprintf(out, "%d services\n\n| defined by | all served after | memory | CPU at rest | while one container restarts every second |\n|---|--:|--:|--:|--:|\n", o.services)
	for _, labels := range []bool{true, false} {
		name := map[bool]string{true: "labels", false: "a file"}[labels]
		fmt.Fprintln(progress, name)
		r, err := measureProvider(ctx, o, origin.Addr().(*net.TCPAddr).Port, labels)
		if ctx.Err() != nil {
			return errInterrupted
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		fmt.Fprintf(out, "| %s | %s | %d MB | %s | %s |\n", name, r.served.Round(10*time.Millisecond), r.memory>>20, r.idle, r.restarting)
	}
	return nil
}

// providerResult is what measureProvider finds.
type providerResult struct {
	served           time.Duration
	memory           int64
	idle, restarting string // parts of a CPU
}

func measureProvider(ctx context.Context, o providersOptions, port int, labels bool) (r providerResult, err error) {
	dir, err := os.MkdirTemp("", "weir-bench-")
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(dir)
	daemon, err := serveContainers(filepath.Join(dir, "socket"), o.services, port)
	if err != nil {
		return r, err
	}
	defer daemon.server.Close()
	listen, err := freeAddr("tcp", "127.0.0.1")
	if err != nil {
		return r, err
	}
	admin, err := freeAddr("tcp", "127.0.0.1", listen)
	if err != nil {
		return r, err
	}
	text := fmt.Sprintf("admin: { address: %q }\nentryPoints: { web: { address: %q } }\n", admin, listen)
	if labels {
		text += fmt.Sprintf("providers: { docker: { endpoint: %q } }\n", "unix://"+daemon.socket)
	} else {
		text += servicesInFile(o.services, port)
	}
	if err := os.WriteFile(filepath.Join(dir, "weir.yaml"), []byte(text), 0o600); err != nil {
		return r, err
	}
	began := time.Now()
	p, err := proc.Start(proc.Command{Path: o.weir, Args: []string{"run", "-c", filepath.Join(dir, "weir.yaml")}, CPU: proc.Anywhere, Log: filepath.Join(dir, "log")})
	if err != nil {
		return r, err
	}
	defer p.Kill()
	for !servesHost(ctx, listen, hostOf(o.services-1)) {
		select {
		case <-p.Done():
			return r, fmt.Errorf("weir has ended: %w\n%s", p.Err(), proc.Tail(filepath.Join(dir, "log"), 2000))
		case <-ctx.Done():
			return r, ctx.Err()
		case <-time.After(10 * time.Millisecond):
		}
	}
	r.served = time.Since(began)
	if err := sleep(ctx, min(o.rest, 3*time.Second)); err != nil { // the start has to end
		return r, err
	}
	if r.idle, r.memory, err = usedCPU(ctx, p.PID, o.rest); err != nil {
		return r, err
	}
	r.restarting = "-"
	if labels {
		restarting, end := context.WithCancel(ctx)
		defer end()
		go daemon.restart(restarting, time.Second)
		r.restarting, _, err = usedCPU(ctx, p.PID, o.rest)
	}
	return r, err
}

// usedCPU returns the part of a CPU that a process uses during a time, and its memory at the end.
func usedCPU(ctx context.Context, pid int, during time.Duration) (part string, memory int64, err error) {
	before, err := proc.Measure(pid)
	if err != nil {
		return "", 0, err
	}
	began := time.Now()
	if err := sleep(ctx, during); err != nil {
		return "", 0, err
	}
	after, err := proc.Measure(pid)
	return fmt.Sprintf("%.1f %%", 100*(after.CPU-before.CPU).Seconds()/time.Since(began).Seconds()), after.RSS, err
}

// servesHost reports whether a host is served.
func servesHost(ctx context.Context, addr, host string) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/", nil)
	if err != nil {
		return false
	}
	req.Host, req.Close = host, true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

func hostOf(i int) string { return fmt.Sprintf("app-%d.example.com", i) }

// servicesInFile returns the same services as the labels of the containers.
func servicesInFile(n, port int) string {
	var routers, services strings.Builder
	for i := range n {
		fmt.Fprintf(&routers, "    app-%d: { rule: \"Host(`%s`)\", service: app-%d }\n", i, hostOf(i), i)
		fmt.Fprintf(&services, "    app-%d: { loadBalancer: { servers: [ { url: \"http://127.0.0.1:%d\" } ] } }\n", i, port)
	}
	return "http:\n  routers:\n" + routers.String() + "  services:\n" + services.String()
}

// containers answers as Docker does. One of them may restart.
type containers struct {
	socket string
	server *http.Server

	mu      sync.Mutex
	all     []map[string]any
	stopped bool          // the first container
	event   string        // the last one
	changed chan struct{} // closed at the next one
}

func serveContainers(socket string, n, port int) (*containers, error) {
	c := &containers{socket: socket, changed: make(chan struct{})}
	for i := range n {
		name := fmt.Sprintf("app-%d", i)
		c.all = append(c.all, map[string]any{
			"Id": fmt.Sprintf("%064x", i+1), "Names": []string{"/" + name}, "Image": "app:1", "ImageID": fmt.Sprintf("sha256:%064x", 1), "Command": "/app", "Created": 1766491200,
			"State": "running", "Status": "Up 2 hours (healthy)", "HostConfig": map[string]string{"NetworkMode": "host"}, "Mounts": []any{}, "Ports": []any{},
			"NetworkSettings": map[string]any{"Networks": map[string]any{"host": map[string]any{"IPAddress": ""}}},
			"Labels": map[string]string{
				"com.docker.compose.project": "shop", "com.docker.compose.service": name, "com.docker.compose.container-number": "1",
				"com.docker.compose.project.working_dir": "/srv/shop", "com.docker.compose.config-hash": fmt.Sprintf("%064x", i),
				"traefik.http.routers." + name + ".rule":                         "Host(`" + hostOf(i) + "`)",
				"traefik.http.services." + name + ".loadbalancer.server.port":    fmt.Sprint(port),
				"traefik.http.services." + name + ".loadbalancer.passhostheader": "true",
			},
		})
	}
	ln, err := net.Listen("unix", socket)
	if err != nil {
		return nil, err
	}
	c.server = &http.Server{Handler: c}
	go func() { _ = c.server.Serve(ln) }() // until it is closed
	return c, nil
}

// restart stops the first container and starts it again, each once in every interval.
func (c *containers) restart(ctx context.Context, every time.Duration) {
	for sleep(ctx, every/2) == nil {
		c.mu.Lock()
		c.stopped = !c.stopped
		action := map[bool]string{true: "die", false: "start"}[c.stopped]
		c.event = fmt.Sprintf(`{"Type":"container","Action":%q,"Actor":{"ID":%q}}`, action, c.all[0]["Id"])
		close(c.changed)
		c.changed = make(chan struct{})
		c.mu.Unlock()
	}
}

// ServeHTTP implements http.Handler.
func (c *containers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	list, changed := c.all, c.changed
	if c.stopped {
		list = list[1:]
	}
	c.mu.Unlock()
	if r.URL.Path != "/events" {
		_ = json.NewEncoder(w).Encode(list) // weir may have ended
		return
	}
	for {
		_ = http.NewResponseController(w).Flush()
		select {
		case <-changed:
		case <-r.Context().Done():
			return
		}
		c.mu.Lock()
		event := c.event
		changed = c.changed
		c.mu.Unlock()
		fmt.Fprintln(w, event)
	}
}
