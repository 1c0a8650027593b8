package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/weirlb/weir/bench/proc"
	"github.com/weirlb/weir/bench/wan"
)

// wanScene is a balancer in one network namespace, with a line to another. Both have an origin.
type wanScene struct {
	balancer
	conditions wan.Conditions

	dir     string
	holders []*tool
	sides   [2][]string // commands that enter the namespaces, by side
	line    *wan.Line
	origin  *wan.Origin
	process *proc.Process
	tls     *tls.Config
}

// The sides of a line, and their addresses.
const (
	nearSide = iota // has the balancer
	farSide

	wanHost       = "wan.test"
	wanOriginPort = ":9000"
)

var wanAddrs = [2]string{nearSide: "198.18.0.1", farSide: "198.18.0.2"}

// wanSetup configures one side. The kernel must not remember a path, so that each connection starts in the same state.
const wanSetup = `ip link set lo up
ip address add %s/24 dev line
ip link set line txqueuelen 10000 up
sysctl -qw net.ipv4.tcp_no_metrics_save=1`

// open sets the scene up, and returns when the balancer at path listens.
func (s *wanScene) open(ctx context.Context, path string) (err error) {
	if s.dir, err = os.MkdirTemp("", "weir-bench-"); err != nil {
		return err
	}
	var devices [2]*os.File
	var listeners [2]net.Listener
	for side, addr := range wanAddrs {
		holder, via, err := newNamespace(s.dir)
		if err != nil {
			return err
		}
		s.holders, s.sides[side] = append(s.holders, holder), via
		if err := inNamespace(via, func() (err error) {
			if devices[side], err = wan.OpenTUN("line"); err == nil {
				listeners[side], err = net.Listen("tcp4", wanOriginPort)
			}
			return err
		}); err != nil {
			return err
		}
		if err := runScript(ctx, via, fmt.Sprintf(wanSetup, addr)); err != nil {
			return err
		}
	}
	s.line, s.origin = wan.NewLine(devices[0], devices[1], s.conditions), wan.NewOrigin(listeners[:]...)
	at := site{
		Dir: s.dir, Admin: "127.0.0.1:8000", Loops: 1, HTTP3: s.without(shapeHTTP3) == "", Hosts: []string{wanHost},
		Origins: [2]string{"127.0.0.1" + wanOriginPort, wanAddrs[farSide] + wanOriginPort},
		Config:  filepath.Join(s.dir, s.file), Program: path, NoFile: 1024, MaxConn: 400, IdleConns: 100,
	}
	if err := s.configure(&at); err != nil {
		return err
	}
	if err := s.launch(ctx, at); err != nil {
		return s.explain(err, at)
	}
	return nil
}

// configure writes the certificate and the balancer's configuration.
func (s *wanScene) configure(at *site) (err error) {
	if at.certificate, err = makeCertificate(s.dir, wanHost); err != nil {
		return err
	}
	leaf, err := x509.ParseCertificate(at.der)
	if err != nil {
		return err
	}
	s.tls = &tls.Config{ServerName: wanHost, RootCAs: x509.NewCertPool()}
	s.tls.RootCAs.AddCert(leaf)
	config, err := render(partsOf(s.name)+filesIn("wan")[s.file], *at)
	if err != nil {
		return err
	}
	return os.WriteFile(at.Config, []byte(config), 0o600)
}

func (s *wanScene) launch(ctx context.Context, at site) error {
	args, err := renderAll(s.args, at)
	if err != nil {
		return err
	}
	line := slices.Concat(s.sides[nearSide], []string{at.Program}, args)
	s.process, err = proc.Start(proc.Command{
		Path: line[0], Args: line[1:], Dir: s.dir, CPU: proc.Anywhere, Log: filepath.Join(s.dir, s.name+".log"),
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	const listening = "until test $(ss -Hltn 'sport >= 8002 and sport <= 8004' | wc -l) -ge 3; do sleep 0.05; done"
	return runScript(ctx, s.sides[nearSide], listening)
}

// measure returns the throughput of a row in bytes per second.
func (s *wanScene) measure(ctx context.Context, row wanRow, seed uint64, limit time.Duration) (float64, error) {
	from := s.sides[farSide]
	if row.path.farServer {
		from = s.sides[nearSide]
	}
	c := wan.Client{
		Protocol: row.path.protocol, Addr: net.JoinHostPort(wanAddrs[nearSide], strconv.Itoa(row.path.port)),
		TLS: s.tls, Origin: s.origin, Enter: func(open func() error) error { return inNamespace(from, open) },
	}
	run := func() (float64, error) {
		defer time.Sleep(2 * s.conditions.RTT) // for the packets that are still on the line
		s.line.Seed(seed)
		return c.Run(ctx, row.work.Work, limit)
	}
	if row.path.farServer {
		// Otherwise the result would depend on whether the balancer has kept its connections since the last round.
		if _, err := run(); err != nil {
			return 0, err
		}
	}
	return run()
}

func (s *wanScene) close() {
	if s.process != nil {
		s.process.Stop(0) // weir would wait for its connections
	}
	if s.line != nil {
		s.origin.Close()
		s.line.Close()
	}
	for _, h := range s.holders {
		h.stop()
	}
	_ = os.RemoveAll(s.dir)
}
