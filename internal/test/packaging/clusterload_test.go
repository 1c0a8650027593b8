//go:build system && scale

package packaging_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

func init() { loads["cluster"] = runCluster }

// clusterServices is the number of services, each with a route and four endpoints.
var clusterServices = 5000

const (
	clusterPods   = 200 // that a rolling update replaces
	apiServer     = "https://10.99.0.1:6443"
	weirInCluster = "127.0.0.1:8000"
	podPort       = 9500
	manyPodsPort  = 9501
)

// clusterLoad measures weir in the network of a cluster. Its arguments are the program and the configuration of weir.
type clusterLoad struct {
	api            *http.Client
	weir           *exec.Cmd
	asked, failed  atomic.Int64
	example        atomic.Value // of a failure
	awayFor        time.Duration
	gateways, core string // paths of objects
}

func runCluster() error {
	c := &clusterLoad{
		api:     &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, MaxIdleConnsPerHost: 32}},
		awayFor: 15 * time.Second, gateways: "/apis/gateway.networking.k8s.io/v1", core: "/api/v1/namespaces/default/services",
	}
	if d, err := time.ParseDuration(os.Getenv("WEIR_API_AWAY")); err == nil {
		c.awayFor = d
	}
	if n, err := strconv.Atoi(os.Getenv("WEIR_SERVICES")); err == nil {
		clusterServices = n
	}
	wanted, err := regexp.Compile(os.Getenv("WEIR_STEPS"))
	if err != nil {
		return err
	}
	for i, step := range []struct {
		name string
		do   func() error
	}{
		{"services, routes and endpoint slices are created", c.populate}, {"the first answer comes", c.start}, {"weir is at rest", c.rest}, {"weir knows of another endpoint", c.change(1)},
		{"a rolling update of pods that stop at once", c.roll("sudden", 1, 0, 0)}, {"a rolling update of pods that wait before", c.roll("patient", 4, 2*time.Second, 2)},
		{"the API server was away", c.lose}, {"weir knows of another endpoint", c.change(2)}, {"the API server was slow", c.slow}, {"weir knows of another endpoint", c.change(3)},
	} {
		if i > 1 && !wanted.MatchString(step.name) {
			continue
		}
		began := time.Now()
		err := step.do()
		fmt.Printf("%s: %s\n", step.name, time.Since(began).Round(time.Millisecond))
		if err != nil {
			return err
		}
	}
	_ = c.weir.Process.Signal(syscall.SIGTERM)
	return c.weir.Wait()
}

// send creates or replaces an object.
func (c *clusterLoad) send(method, path string, object map[string]any) error {
	body, err := json.Marshal(object)
	if err != nil {
		return err
	}
	r, err := http.NewRequest(method, apiServer+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer admin")
	r.Header.Set("Content-Type", "application/json")
	resp, err := c.api.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("%s %s: %s", method, path, text)
	}
	return nil
}

func object(version, kind, name string, more map[string]any) map[string]any {
	o := map[string]any{"apiVersion": version, "kind": kind, "metadata": map[string]any{"name": name}}
	for key, value := range more {
		o[key] = value
	}
	return o
}

const slicesPath = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"

// slice returns an EndpointSlice of a service. kube-proxy leaves those with the label alone.
func slice(name, service string, port int, endpoints []any) map[string]any {
	o := object("discovery.k8s.io/v1", "EndpointSlice", name, map[string]any{"addressType": "IPv4", "ports": []any{map[string]any{"name": "http", "port": port}}, "endpoints": endpoints})
	o["metadata"].(map[string]any)["labels"] = map[string]any{"kubernetes.io/service-name": service, "service.kubernetes.io/service-proxy-name": "none"}
	return o
}

func endpoint(address string, ready, stopping bool) any {
	return map[string]any{"addresses": []any{address}, "conditions": map[string]any{"ready": ready && !stopping, "serving": ready, "terminating": stopping}}
}

// serve creates a service with its endpoints and a route for the host NAME.example.
func (c *clusterLoad) serve(name string, slices ...map[string]any) error {
	err := c.send("POST", c.core, object("v1", "Service", name, map[string]any{"spec": map[string]any{"clusterIP": "None", "ports": []any{map[string]any{"name": "http", "port": 80}}}}))
	for _, s := range slices {
		err = errors.Join(err, c.send("POST", slicesPath, s))
	}
	return errors.Join(err, c.send("POST", c.gateways+"/namespaces/default/httproutes", object("gateway.networking.k8s.io/v1", "HTTPRoute", name, map[string]any{"spec": map[string]any{
		"parentRefs": []any{map[string]any{"name": "edge"}}, "hostnames": []any{name + ".example"},
		"rules": []any{map[string]any{"backendRefs": []any{map[string]any{"name": name, "port": 80}}}},
	}})))
}

func serviceName(i int) string { return fmt.Sprintf("s%04d", i) }

func (c *clusterLoad) populate() error {
	err := errors.Join(
		c.send("POST", c.gateways+"/gatewayclasses", object("gateway.networking.k8s.io/v1", "GatewayClass", "weir", map[string]any{"spec": map[string]any{"controllerName": "github.com/weirlb/weir"}})),
		c.send("POST", c.gateways+"/namespaces/default/gateways", object("gateway.networking.k8s.io/v1", "Gateway", "edge", map[string]any{"spec": map[string]any{
			"gatewayClassName": "weir", "listeners": []any{map[string]any{"name": "http", "port": 8000, "protocol": "HTTP"}},
		}})))
	var next atomic.Int64
	var all sync.WaitGroup
	errs := make([]error, 16)
	for worker := range errs {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < clusterServices && errs[worker] == nil; i = int(next.Add(1)) - 1 {
				var endpoints []any
				for j := range 4 {
					endpoints = append(endpoints, endpoint(fmt.Sprintf("10.50.%d.%d", i/50, i%50*4+j+1), true, false))
				}
				errs[worker] = c.serve(serviceName(i), slice(serviceName(i), serviceName(i), podPort, endpoints))
			}
		})
	}
	all.Wait()
	return errors.Join(err, errors.Join(errs...))
}

// start starts weir and waits for an answer of the last service.
func (c *clusterLoad) start() error {
	ln, err := net.Listen("tcp", fmt.Sprintf(":%d", podPort)) // at all addresses
	if err != nil {
		return err
	}
	go func() {
		_ = http.Serve(ln, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, r.Context().Value(http.LocalAddrContextKey))
		}))
	}()
	log, err := os.Create(os.Args[2] + ".log")
	if err != nil {
		return err
	}
	c.weir = exec.Command(os.Args[1], "run", "-c", os.Args[2])
	c.weir.Stdout, c.weir.Stderr = log, log
	if err := c.weir.Start(); err != nil {
		return err
	}
	return c.await(serviceName(clusterServices-1), "10.50.")
}

// await waits until a service answers with a text.
func (c *clusterLoad) await(service, want string) error {
	return until(fmt.Sprintf("the service %s answers with %q", service, want), func() bool {
		got, err := ask(http.DefaultClient, "GET", service)
		return err == nil && strings.Contains(got, want)
	})
}

// until waits up to two minutes for something.
func until(what string, done func() bool) error {
	again := time.NewTicker(10 * time.Millisecond)
	defer again.Stop()
	for limit := time.After(2 * time.Minute); !done(); {
		select {
		case <-again.C:
		case <-limit:
			return fmt.Errorf("after two minutes still not: %s", what)
		}
	}
	return nil
}

func ask(client *http.Client, method, service string) (string, error) {
	r, err := http.NewRequest(method, "http://"+weirInCluster+"/", strings.NewReader(strings.Repeat("x", len(method)-3))) // POST has a body
	if err != nil {
		return "", err
	}
	r.Host = service + ".example"
	resp, err := client.Do(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != 200 {
		err = fmt.Errorf("%s to %s: %s, %s", method, service, resp.Status, text)
	}
	return string(text), err
}

// rest waits until weir has written all statuses, and prints what it uses then.
func (c *clusterLoad) rest() error {
	c.print("with all routes")
	for began := time.Now(); time.Since(began) < 10*time.Minute; {
		if c.cpu(5*time.Second) < 1 {
			fmt.Printf("at rest: %.2f %% of a CPU\n", c.cpu(time.Minute))
			c.print("at rest")
			return nil
		}
	}
	return errors.New("weir is never at rest")
}

// cpu returns the percentage of a CPU that weir uses for a while.
func (c *clusterLoad) cpu(d time.Duration) float64 {
	ticks := func() (n int) {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", c.weir.Process.Pid))
		fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
		for _, i := range []int{11, 12} { // in user mode and in the kernel
			t, _ := strconv.Atoi(fields[i])
			n += t
		}
		return n
	}
	before := ticks()
	<-time.After(d)                              // the time to measure
	return float64(ticks()-before) / d.Seconds() // a tick is a hundredth of a second
}

// print prints how much memory weir uses.
func (c *clusterLoad) print(when string) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.weir.Process.Pid))
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "VmRSS") || strings.HasPrefix(line, "VmHWM") {
			fmt.Printf("%s: %s\n", when, strings.Join(strings.Fields(line), " "))
		}
	}
}

// change replaces the endpoints of a service, and waits until weir uses the new one.
func (c *clusterLoad) change(i int) func() error {
	return func() error {
		address := fmt.Sprintf("10.51.200.%d", i)
		if err := c.send("PUT", slicesPath+"/"+serviceName(i), slice(serviceName(i), serviceName(i), podPort, []any{endpoint(address, true, false)})); err != nil {
			return err
		}
		return c.await(serviceName(i), address)
	}
}

// load sends requests until the function that it returns is called, which fails if one of them has.
// One of posts requests is a POST, which cannot be sent again when a pod ends before it answers; 0 = none.
func (c *clusterLoad) load(clients, posts int, pause time.Duration, service func(int) string) (end func() error) {
	c.asked.Store(0)
	c.failed.Store(0)
	ctx, stop := context.WithCancel(context.Background())
	var all sync.WaitGroup
	for range clients {
		client := &http.Client{Transport: new(http.Transport), Timeout: 30 * time.Second}
		all.Go(func() {
			next := time.NewTicker(pause)
			defer next.Stop()
			for i := 0; ctx.Err() == nil; i++ {
				method := "GET"
				if posts > 0 && i%posts == 0 {
					method = "POST"
				}
				c.asked.Add(1)
				if _, err := ask(client, method, service(i)); err != nil {
					c.failed.Add(1)
					c.example.Store(err.Error())
				}
				select {
				case <-next.C:
				case <-ctx.Done():
				}
			}
		})
	}
	return func() error {
		before := c.asked.Load()
		err := until("clients go on", func() bool { return c.asked.Load() > before+100 }) // what goes wrong last counts, too
		stop()
		all.Wait()
		fmt.Printf("%d requests, %d failed\n", c.asked.Load(), c.failed.Load())
		if c.failed.Load() > 0 {
			return fmt.Errorf("such as: %v", c.example.Load())
		}
		return err
	}
}

// pod is a server with an address of its own. When it is told to stop, it takes no more connections after its grace, as by a preStop hook. Without one,
// its slice is yet to say that it stops.
type pod struct {
	address  string
	grace    time.Duration
	server   *http.Server
	started  time.Time
	known    bool // as ready, by its slice
	stopping bool
	gone     atomic.Bool
}

func startPod(address string, grace time.Duration) (*pod, error) {
	p := &pod{address: address, grace: grace, started: time.Now()}
	ln, err := net.Listen("tcp", net.JoinHostPort(p.address, strconv.Itoa(manyPodsPort)))
	if err != nil {
		return nil, err
	}
	p.server = &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-time.After(2 * time.Millisecond): // its work
			fmt.Fprint(w, p.address)
		case <-r.Context().Done():
		}
	})}
	go func() { _ = p.server.Serve(ln) }()
	return p, nil
}

func (p *pod) ready() bool { return time.Since(p.started) > 300*time.Millisecond }

func (p *pod) stop() {
	p.stopping = true
	time.AfterFunc(p.grace, func() {
		_ = p.server.Shutdown(context.Background())
		p.gone.Store(true)
	})
}

// deployment is a service whose pods are replaced.
type deployment struct {
	name    string
	subnet  int // the first one with its pods, which are 10.51.SUBNET.N
	grace   time.Duration
	pods    []*pod
	started int
}

func (d *deployment) start() error {
	p, err := startPod(fmt.Sprintf("10.51.%d.%d", d.subnet+d.started/200, d.started%200+1), d.grace)
	d.pods, d.started = append(d.pods, p), d.started+1
	return err
}

// slices returns its endpoints, at most 100 in each slice, as Kubernetes has them.
func (d *deployment) slices() (all []map[string]any) {
	for i := range 4 {
		endpoints := []any{}
		for j, p := range d.pods {
			if j%4 == i {
				p.known = p.ready()
				endpoints = append(endpoints, endpoint(p.address, p.known, p.stopping))
			}
		}
		all = append(all, slice(fmt.Sprintf("%s-%d", d.name, i), d.name, manyPodsPort, endpoints))
	}
	return all
}

// roll replaces all pods of a service, as a Deployment does by default: up to a quarter more, and up to a quarter less of them. One of posts requests is a
// POST; 0 = none.
func (c *clusterLoad) roll(name string, subnet int, grace time.Duration, posts int) func() error {
	return func() error {
		d := &deployment{name: name, subnet: subnet, grace: grace}
		for range clusterPods {
			if err := d.start(); err != nil {
				return err
			}
		}
		if err := until("all pods are ready", func() bool { return !slices.ContainsFunc(d.pods, func(p *pod) bool { return !p.ready() }) }); err != nil {
			return err
		}
		if err := errors.Join(c.serve(name, d.slices()...), c.await(name, "10.51.")); err != nil {
			return err
		}
		end := c.load(32, posts, 10*time.Millisecond, func(int) string { return name })
		if err := until("clients are at work", func() bool { return c.asked.Load() > 1000 }); err != nil {
			return errors.Join(err, end())
		}
		old, next := slices.Clone(d.pods), time.NewTicker(100*time.Millisecond)
		defer next.Stop()
		for began := time.Now(); len(old) > 0 || len(d.pods) > clusterPods; <-next.C {
			if time.Since(began) > 4*time.Minute {
				return errors.Join(errors.New("the rolling update does not end"), end())
			}
			d.pods = slices.DeleteFunc(d.pods, func(p *pod) bool { return p.gone.Load() })
			running, ready := 0, 0
			for _, p := range d.pods {
				if !p.stopping {
					running++
				}
				if !p.stopping && p.known {
					ready++
				}
			}
			for ; running < clusterPods*5/4 && d.started < 2*clusterPods; running++ {
				if err := d.start(); err != nil {
					return err
				}
			}
			for ; ready > clusterPods*3/4 && len(old) > 0; ready-- {
				old[0].stop()
				old = old[1:]
			}
			for _, s := range d.slices() {
				if err := c.send("PUT", slicesPath+"/"+s["metadata"].(map[string]any)["name"].(string), s); err != nil {
					return err
				}
			}
		}
		return end()
	}
}

// findServer returns the process of the API server.
func findServer() (pid int, err error) {
	names, _ := filepath.Glob("/proc/[0-9]*/comm")
	for _, name := range names {
		if text, _ := os.ReadFile(name); strings.TrimSpace(string(text)) == "kube-apiserver" {
			return strconv.Atoi(strings.Split(name, "/")[2])
		}
	}
	return 0, errors.New("there is no API server")
}

// lose ends the API server while clients go on, and starts it again after a while: its caches are empty then.
func (c *clusterLoad) lose() error {
	pid, err := findServer()
	if err != nil {
		return err
	}
	command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	dir, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid))
	if err != nil {
		return err
	}
	end := c.load(8, 10, 100*time.Millisecond, func(i int) string { return serviceName(i * 37 % clusterServices) })
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		return err
	}
	<-time.After(c.awayFor)
	args := strings.Split(strings.TrimRight(string(command), "\x00"), "\x00")
	again := exec.Command(args[0], args[1:]...)
	again.Dir = dir
	if err := again.Start(); err != nil {
		return err
	}
	err = until("the API server works again", func() bool {
		return c.send("PUT", slicesPath+"/"+serviceName(0), slice(serviceName(0), serviceName(0), podPort, []any{endpoint("10.50.0.1", true, false)})) == nil
	})
	return errors.Join(err, end())
}

// slow lets the API server work for a twentieth of the time only.
func (c *clusterLoad) slow() error {
	pid, err := findServer()
	if err != nil {
		return err
	}
	end := c.load(8, 10, 100*time.Millisecond, func(i int) string { return serviceName(i * 37 % clusterServices) })
	for range 15 {
		_ = syscall.Kill(pid, syscall.SIGSTOP)
		<-time.After(1900 * time.Millisecond)
		_ = syscall.Kill(pid, syscall.SIGCONT)
		<-time.After(100 * time.Millisecond)
	}
	return end()
}
