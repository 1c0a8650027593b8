package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"text/template"
	"time"
)

// restartCommand is the command that restarts the only server behind running balancers.
const restartCommand = "restart"

const (
	restartRate    = 100              // requests a second, each on a connection of its own
	restartTimeout = 30 * time.Second // of a request
	restartMargin  = time.Second      // of load before and after the restart
)

// restartOptions has the flags of that command.
type restartOptions struct {
	programs map[string]*string // by name of the balancer; empty = not measured
	down     time.Duration
}

// holder is a balancer that is set up to let clients wait for the server, as well as it can.
type holder struct {
	name  string
	files map[string]string // templates by file name
	args  []string          // templates
}

var holders = []holder{
	{"weir", map[string]string{"weir.yaml": `admin: { address: "{{.Admin}}" }
entryPoints: { web: { address: "{{.Listen}}" } }
http:
  routers: { web: { rule: "PathPrefix(` + "`/`" + `)", service: web } }
  services: { web: { loadBalancer: { servers: [ { url: "http://{{.Origin}}" } ], holdFor: 30s{{if .Check}}, healthCheck: { path: /, interval: 1s }{{end}} } } }
`}, []string{"run", "-c", "{{.Dir}}/weir.yaml"}},
	{"haproxy", map[string]string{"haproxy.cfg": `defaults
  mode http
  timeout connect 1s
  timeout client 30s
  timeout server 30s
  retries 30
  retry-on conn-failure empty-response
frontend web
  bind {{.Listen}}
  default_backend web
backend web
{{if .Check}}  option httpchk GET /
{{end}}  server web {{.Origin}}{{if .Check}} check inter 1s{{end}}
`}, []string{"-db", "-f", "{{.Dir}}/haproxy.cfg"}},
	{"traefik", map[string]string{"traefik.yaml": `entryPoints: { web: { address: "{{.Listen}}" } }
providers: { file: { filename: "{{.Dir}}/web.yaml" } }
global: { checkNewVersion: false, sendAnonymousUsage: false }
`, "web.yaml": `http:
  routers: { web: { rule: "PathPrefix(` + "`/`" + `)", service: web, middlewares: [again] } }
  middlewares: { again: { retry: { attempts: 300, initialInterval: 100ms } } }
  services: { web: { loadBalancer: { servers: [ { url: "http://{{.Origin}}" } ]{{if .Check}}, healthCheck: { path: /, interval: 1s }{{end}} } } }
`}, []string{"--configFile={{.Dir}}/traefik.yaml"}},
}

func parseRestart(args []string, errOut io.Writer) (restartOptions, error) {
	flags, programs := balancerFlags(restartCommand, errOut)
	o := restartOptions{programs: programs}
	flags.DurationVar(&o.down, "down", 3*time.Second, "how long the server is away, up to 20s")
	if err := readFlags(flags, args); err != nil {
		return o, err
	}
	if o.down < 0 || o.down > 20*time.Second {
		return o, misused(flags, "-down %v: use up to 20s", o.down)
	}
	return o, nil
}

// balancerFlags returns a set of flags for a command. It has those for the paths of the balancers.
func balancerFlags(command string, errOut io.Writer) (flags *flag.FlagSet, programs map[string]*string) {
	flags, programs = flag.NewFlagSet("bench "+command, flag.ContinueOnError), make(map[string]*string)
	flags.SetOutput(errOut)
	for _, h := range holders {
		path := map[string]string{"weir": "bin/weir", "haproxy": pinned("haproxy")}[h.name]
		programs[h.name] = flags.String(h.name, path, "path of "+h.name+"; empty = do not measure it")
	}
	return flags, programs
}

// write writes the files to a directory, with values for the templates.
func (h holder) write(dir string, at any) error {
	for name, text := range h.files {
		text, err := fillTemplate(text, at)
		if err != nil {
			return err
		}
		next := filepath.Join(dir, "."+name)
		if err := os.WriteFile(next, []byte(text), 0o600); err != nil {
			return err
		}
		if err := os.Rename(next, filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

// start writes the files and starts the balancer.
func (h holder) start(ctx context.Context, path, dir string, at any) (*exec.Cmd, error) {
	if err := h.write(dir, at); err != nil {
		return nil, err
	}
	var args []string
	for _, arg := range h.args {
		arg, err := fillTemplate(arg, at)
		if err != nil {
			return nil, err
		}
		args = append(args, arg)
	}
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd, cmd.Start()
}

func fillTemplate(text string, at any) (string, error) {
	t, err := template.New("").Parse(text)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	err = t.Execute(&b, at)
	return b.String(), err
}

// kill ends a balancer, which may have ended.
func kill(cmd *exec.Cmd) {
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

// benchRestart restarts the server behind each balancer under load and prints what clients noticed.
func benchRestart(ctx context.Context, o restartOptions, out, progress io.Writer) error {
	fmt.Fprintf(out, "The only server is away for %v, %d requests a second\n\n| balancer | health check | requests | errors | longest request |\n|---|---|--:|--:|--:|\n", o.down, restartRate)
	for _, check := range []string{"no", "each second"} {
		for _, h := range holders {
			path := *o.programs[h.name]
			if path == "" {
				continue
			}
			fmt.Fprintln(progress, h.name)
			r, err := restartBehind(ctx, h, path, check != "no", o.down)
			if ctx.Err() != nil {
				return errInterrupted
			}
			if err != nil {
				return fmt.Errorf("%s: %w", h.name, err)
			}
			fmt.Fprintf(out, "| %s | %s | %d | %d | %s |\n", h.name, check, r.requests, r.errors, r.longest.Round(time.Millisecond))
			if r.example != nil {
				fmt.Fprintf(progress, "  %v\n", r.example)
			}
		}
	}
	return nil
}

// restartBehind measures one balancer.
func restartBehind(ctx context.Context, h holder, path string, check bool, down time.Duration) (*restartLoad, error) {
	dir, err := os.MkdirTemp("", "weir-bench-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	at := struct {
		Dir, Listen, Origin, Admin string
		Check                      bool
	}{Dir: dir, Check: check}
	for _, addr := range []*string{&at.Listen, &at.Origin, &at.Admin} {
		if *addr, err = freeAddr("tcp", "127.0.0.1", at.Listen, at.Origin); err != nil {
			return nil, err
		}
	}
	stopServer, err := serveRestartable(at.Origin)
	if err != nil {
		return nil, err
	}
	defer func() { stopServer() }()
	cmd, err := h.start(ctx, path, dir, at)
	if err != nil {
		return nil, err
	}
	defer kill(cmd)
	load := newRestartLoad(at.Listen)
	if err := load.await(ctx); err != nil {
		return nil, err
	}
	loading, end := context.WithCancel(ctx)
	defer end()
	var running sync.WaitGroup
	running.Go(func() { load.run(loading) })
	if err := sleep(ctx, restartMargin); err != nil {
		return nil, err
	}
	stopServer()
	if err := sleep(ctx, down); err != nil {
		return nil, err
	}
	if stopServer, err = serveRestartable(at.Origin); err != nil {
		stopServer = func() {}
		return nil, err
	}
	err = sleep(ctx, restartMargin)
	end()
	running.Wait()
	return load, err
}

// serveRestartable runs an HTTP server at an address, and returns how to kill it.
func serveRestartable(addr string) (stop func(), err error) {
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "hello") })}
	go func() { _ = server.Serve(ln) }() // until it is closed
	return func() { _ = server.Close() }, nil
}

// restartLoad sends requests at a steady rate and counts what becomes of them.
type restartLoad struct {
	url    string
	client http.Client

	mu               sync.Mutex
	requests, errors int
	longest          time.Duration // request that succeeded
	example          error         // first error
}

func newRestartLoad(addr string) *restartLoad {
	return &restartLoad{url: "http://" + addr + "/", client: http.Client{Timeout: restartTimeout, Transport: &http.Transport{DisableKeepAlives: true}}}
}

// await returns when the balancer serves.
func (l *restartLoad) await(ctx context.Context) error {
	for l.ask() != nil {
		if err := sleep(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// run sends requests until ctx ends, and waits for their ends.
func (l *restartLoad) run(ctx context.Context) {
	var open sync.WaitGroup
	defer open.Wait()
	for sleep(ctx, time.Second/restartRate) == nil {
		open.Go(func() {
			began := time.Now()
			err := l.ask()
			l.mu.Lock()
			defer l.mu.Unlock()
			l.requests++
			if err == nil {
				l.longest = max(l.longest, time.Since(began))
				return
			}
			l.errors++
			if l.example == nil {
				l.example = err
			}
		})
	}
}

func (l *restartLoad) ask() error {
	resp, err := l.client.Get(l.url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("answer %s", resp.Status)
	}
	return nil
}
