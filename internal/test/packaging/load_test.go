//go:build system

package packaging_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// loadVariable makes the test program put load on weir instead. So it runs in the network of a machine, too.
const loadVariable = "WEIR_TEST_LOAD"

// loads are the kinds of load, by the value of that variable.
var loads = map[string]func() error{"1": runLoad}

func TestMain(m *testing.M) {
	if os.Getenv(loadVariable) == "" {
		code := m.Run()
		removeReleases()
		os.Exit(code)
	}
	if err := loads[os.Getenv(loadVariable)](); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// loadConfig has an entrypoint for each kind of client, and the program's own servers as backends.
const loadConfig = `entryPoints:
  tcp: { address: ":80" }
  web: { address: ":81" }
  udp: { address: ":82/udp", transport: { lifeCycle: { graceTimeOut: 1s } } }
tcp:
  routers: { all: { entryPoints: [tcp], rule: "HostSNI(` + "`*`" + `)", service: echo } }
  services: { echo: { loadBalancer: { servers: [ { address: "127.0.0.1:7000" } ] } } }
http:
  routers: { all: { entryPoints: [web], rule: "PathPrefix(` + "`/`" + `)", service: web } }
  services: { web: { loadBalancer: { servers: [ { url: "http://127.0.0.1:7001" } ] } } }
udp:
  routers: { all: { entryPoints: [udp], service: datagrams } }
  services: { datagrams: { loadBalancer: { servers: [ { address: "127.0.0.1:7002" } ] } } }
`

// loadResult is what the clients of one kind have seen.
type loadResult struct {
	Steps, Refused, Reset, Other int
	Longest                      time.Duration // of a step
	Example                      string        // of an error
}

// faults returns the number of failed steps.
func (r *loadResult) faults() int { return r.Refused + r.Reset + r.Other }

// stepTimeout is far above what a handover takes, so that only lost requests reach it.
const stepTimeout = time.Minute

// loadKinds returns, for each kind of client, a function that returns the client's step.
func loadKinds() map[string]func() func() error {
	return map[string]func() func() error{
		"new connections": func() func() error {
			return func() error {
				conn, err := net.DialTimeout("tcp", "127.0.0.1:80", stepTimeout)
				if err != nil {
					return err
				}
				defer conn.Close()
				return echoOver(conn)
			}
		},
		"lasting connections": func() func() error { return lastingStep("tcp", "127.0.0.1:80") },
		"UDP flows":           func() func() error { return lastingStep("udp", "127.0.0.1:82") },
		"requests": func() func() error {
			client := &http.Client{Transport: new(http.Transport), Timeout: stepTimeout}
			return func() error {
				// Go does not repeat a POST.
				r, err := client.Post("http://127.0.0.1:81/", "text/plain", strings.NewReader("hello"))
				if err != nil {
					return err
				}
				defer r.Body.Close()
				if body, err := io.ReadAll(r.Body); err != nil || string(body) != "hello" {
					return fmt.Errorf("status %d, %q: %w", r.StatusCode, body, err)
				}
				return nil
			}
		},
	}
}

func lastingStep(network, addr string) func() error {
	var conn net.Conn
	return func() (err error) {
		if conn == nil {
			if conn, err = net.DialTimeout(network, addr, stepTimeout); err != nil {
				return err
			}
		}
		if err = echoOver(conn); err != nil {
			conn.Close()
			conn = nil
		}
		return err
	}
}

func echoOver(conn net.Conn) error {
	_ = conn.SetDeadline(time.Now().Add(stepTimeout)) // fails only on a closed connection
	if _, err := io.WriteString(conn, "hello"); err != nil {
		return err
	}
	got := make([]byte, 5)
	if _, err := io.ReadFull(conn, got); err != nil {
		return err
	}
	if string(got) != "hello" {
		return fmt.Errorf("the echo is %q", got)
	}
	return nil
}

// runLoad runs servers and clients until its input ends, and prints the results.
func runLoad() error {
	ln, err := net.Listen("tcp", "127.0.0.1:7000")
	if err != nil {
		return err
	}
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go func() { defer conn.Close(); _, _ = io.Copy(conn, conn) }()
		}
	}()
	web, err := net.Listen("tcp", "127.0.0.1:7001")
	if err != nil {
		return err
	}
	go func() {
		_ = http.Serve(web, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) }))
	}()
	datagrams, err := net.ListenPacket("udp", "127.0.0.1:7002")
	if err != nil {
		return err
	}
	go func() {
		b := make([]byte, 1500)
		for {
			if n, from, err := datagrams.ReadFrom(b); err == nil {
				_, _ = datagrams.WriteTo(b[:n], from)
			}
		}
	}()
	fmt.Println("ready")

	results := make(map[string]*loadResult)
	var mu sync.Mutex
	var clients sync.WaitGroup
	stop := make(chan struct{})
	for name, open := range loadKinds() {
		r := new(loadResult)
		results[name] = r
		for range 4 {
			step := open()
			clients.Go(func() {
				for {
					select {
					case <-stop:
						return
					case <-time.After(2 * time.Millisecond):
					}
					start := time.Now()
					err := step()
					mu.Lock()
					r.add(time.Since(start), err)
					mu.Unlock()
				}
			})
		}
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	close(stop)
	clients.Wait()
	return json.NewEncoder(os.Stdout).Encode(results)
}

func (r *loadResult) add(took time.Duration, err error) {
	r.Steps, r.Longest = r.Steps+1, max(r.Longest, took)
	switch {
	case err == nil:
		return
	case errors.Is(err, syscall.ECONNREFUSED):
		r.Refused++
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, io.EOF), errors.Is(err, syscall.EPIPE):
		r.Reset++
	default:
		r.Other++
	}
	r.Example = err.Error()
}

// startLoad starts clients on the machine, with the servers of loadConfig. The returned function ends them.
func (m *machine) startLoad() (end func() map[string]*loadResult) {
	m.t.Helper()
	cmd := exec.Command("nsenter", "--target", m.init, "--net", os.Args[0])
	cmd.Env = append(os.Environ(), loadVariable+"=1")
	var errs bytes.Buffer
	cmd.Stderr = &errs
	in, err := cmd.StdinPipe()
	if err != nil {
		m.t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		m.t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { in.Close(); _ = cmd.Wait() })
	if _, err := io.ReadFull(out, make([]byte, len("ready\n"))); err != nil {
		m.t.Fatalf("the load does not start: %v\n%s", err, errs.String())
	}
	return func() map[string]*loadResult {
		m.t.Helper()
		in.Close()
		results := make(map[string]*loadResult)
		if err := json.NewDecoder(out).Decode(&results); err != nil {
			m.t.Fatalf("the load ends with %v\n%s", err, errs.String())
		}
		return results
	}
}
