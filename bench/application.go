package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/bench/load"
	"github.com/weirlb/weir/bench/proc"
)

// realServer is a server in place of the tools of package load.
type realServer interface {
	// serve starts the server at the stage's first origin. It returns nil if the server runs only during a turn.
	serve(ctx context.Context, s *stage) (*proc.Process, error)
}

// application is a server with its client.
type application interface {
	realServer
	// drive sends load to an address for about d.
	drive(ctx context.Context, s *stage, addr string, d time.Duration) (load.Result, error)
}

// usualRate converts the length of a turn to a number of requests, for clients that cannot stop within a second.
const usualRate = 30_000

// startServer runs a program on the CPU of the load, and waits until its log has the text ready.
func startServer(ctx context.Context, s *stage, ready string, line ...string) (*proc.Process, error) {
	log := filepath.Join(s.dir, "server.log")
	p, err := startProgram(s, log, line)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	for !strings.Contains(proc.Tail(log, 4000), ready) {
		if err := withExit(p, pause(ctx, 20*time.Millisecond)); err != nil {
			p.Stop(0)
			return nil, fmt.Errorf("start %s: %w: %s", line[0], err, proc.Tail(log, 1000))
		}
	}
	return p, nil
}

// runProgram runs a program on the CPU of the load, and returns the end of its output.
func runProgram(ctx context.Context, s *stage, line ...string) (string, error) {
	log := filepath.Join(s.dir, "client.log")
	p, err := startProgram(s, log, line)
	if err != nil {
		return "", err
	}
	select {
	case <-p.Done():
	case <-ctx.Done():
		p.Stop(0)
	}
	output := proc.Tail(log, 4000)
	if err := errors.Join(ctx.Err(), p.Err()); err != nil {
		return "", fmt.Errorf("%s: %w: %s", line[0], err, output)
	}
	return output, nil
}

func startProgram(s *stage, log string, line []string) (*proc.Process, error) {
	path, err := findProgram(line[0])
	if err != nil {
		return nil, err
	}
	return proc.Start(proc.Command{Path: path, Args: line[1:], Dir: s.dir, CPU: s.machine.LoadCPU, Log: log})
}

// numberAfter returns the number that follows a label in a program's output, or 0.
func numberAfter(output, label string) float64 {
	m := regexp.MustCompile(regexp.QuoteMeta(label) + `\s*([0-9.]+)`).FindStringSubmatch(output)
	if m == nil {
		return 0
	}
	n, _ := strconv.ParseFloat(m[1], 64)
	return n
}

// resultAt returns the result of n exchanges at a rate per second.
func resultAt(n, rate float64) load.Result {
	return load.Result{Exchanges: int(n), Elapsed: time.Duration(over(n, rate) * float64(time.Second))}
}

// postgresApp is pgbench with PostgreSQL.
type postgresApp struct{}

// program returns the path of a PostgreSQL program. Debian has no server programs in PATH.
func (postgresApp) program(name string) string {
	if paths, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name); len(paths) > 0 {
		return paths[len(paths)-1]
	}
	return name
}

func (a postgresApp) serve(ctx context.Context, s *stage) (*proc.Process, error) {
	err := errors.Join(os.Mkdir(filepath.Join(s.dir, "data"), 0o700),
		os.WriteFile(filepath.Join(s.dir, "query.sql"), []byte("select 1;\n"), 0o644))
	var asUser []string
	if os.Geteuid() == 0 { // PostgreSQL refuses to run as root
		const nobody = 65534
		asUser = strings.Fields(fmt.Sprintf("setpriv --reuid=%d --regid=%[1]d --clear-groups --pdeathsig=keep", nobody))
		err = errors.Join(err, os.Chmod(s.dir, 0o755), os.Chown(filepath.Join(s.dir, "data"), nobody, nobody))
	}
	if err != nil {
		return nil, err
	}
	initdb := append(asUser, a.program("initdb"), "--no-sync", "--no-locale", "--auth=trust", "-U", "postgres", "data")
	if _, err := runProgram(ctx, s, initdb...); err != nil {
		return nil, err
	}
	host, port, _ := strings.Cut(s.origins[0], ":")
	server := append(asUser, a.program("postgres"), "-D", "data", "-F", "-h", host, "-p", port, "-k", "", "-N", "500")
	return startServer(ctx, s, "ready to accept connections", server...)
}

func (a postgresApp) drive(ctx context.Context, s *stage, addr string, d time.Duration) (load.Result, error) {
	each := int(usualRate*d.Seconds()) / s.connections
	output, err := runProgram(ctx, s, a.program("pgbench"), "-n", "-f", "query.sql", "-c", strconv.Itoa(s.connections),
		"-t", strconv.Itoa(each), "postgres://postgres@"+addr+"/postgres?sslmode=disable&gssencmode=disable")
	return resultAt(numberAfter(output, "actually processed:"), numberAfter(output, "tps =")), err
}

// redisApp is redis-benchmark with Redis.
type redisApp struct{}

func (redisApp) serve(ctx context.Context, s *stage) (*proc.Process, error) {
	host, port, _ := strings.Cut(s.origins[0], ":")
	return startServer(ctx, s, "Ready to accept", "redis-server", "--bind", host, "--port", port, "--save", "")
}

func (redisApp) drive(ctx context.Context, s *stage, addr string, d time.Duration) (load.Result, error) {
	host, port, _ := strings.Cut(addr, ":")
	n := int(usualRate * d.Seconds())
	output, err := runProgram(ctx, s, "redis-benchmark", "-h", host, "-p", port, "-c", strconv.Itoa(s.connections),
		"-n", strconv.Itoa(n), "-t", "set", "-d", "100", "--csv")
	return resultAt(float64(n), numberAfter(output, `"SET","`)), err
}
