// Package demo implements "weir demo": nodes and sample servers on loopback, and scenes that show a feature under load.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"text/template"
	"time"

	"github.com/weirlb/weir/cmd/weir/internal/localca"
	"github.com/weirlb/weir/server"
)

// MaxNodes is the largest cluster that Run starts.
const MaxNodes = 9

// Options are what a demo needs from the command.
type Options struct {
	Out   io.Writer    // receives the text for the user
	Log   io.Writer    // receives the logs of the nodes
	Build server.Build // the version that the nodes report

	Program string // how to run weir in the commands that the demo prints
}

// Scene shows one feature under load, in about a minute. Run returns when the scene is over or the context ends.
type Scene struct {
	Name, Summary string
	Run           func(context.Context, Options) error
}

// Scenes returns the scenes of "weir demo --scene", in the order of the help.
func Scenes() []Scene {
	return []Scene{
		{"tier", "three nodes balance a database, DNS, TLS and HTTP while servers and a node fail", runTierScene},
		{"vip", "unplug the node that has a virtual IP, in unprivileged network namespaces", runVIPScene},
		{"hold", "restart the only server of a service: clients wait instead of failing", runHoldScene},
		{
			"spread", "empty a server with thousands of connections, and fill it again: clients reconnect evenly",
			runSpreadScene,
		},
		{"apply", "apply a bad configuration: it reaches one of three nodes, which rolls it back", runApplyScene},
	}
}

// demo holds the template values that all nodes share.
type demo struct {
	Dir  string // directory of configurations and certificates
	CA   string // file with the CA certificate
	Weir string // Options.Program

	EchoA, EchoB, Hello, Shop, Blog, App string // addresses of the TCP servers
	PageA, PageB, API                    string // addresses of the HTTP servers
	DatagramA, DatagramB                 string // addresses of the UDP servers
	AppCert, SiteCert                    string // files with a certificate and its key
	// addresses of the HTTP servers that receive the generated traffic; CartB fails
	CartA, CartB string

	Nodes       []*node
	EchoProcess int // PID of EchoA in a cluster demo, otherwise 0
}

// node holds the template values of one node.
type node struct {
	*demo
	Name   string
	Config string // configuration file
	Gossip string // cluster address

	Admin, Echo, Greeter, Secure, Web string // TCP addresses
	Datagrams                         string // UDP address
	DatagramHost, DatagramPort        string
	EchoHost, EchoPort, GreetPort     string
	SecurePort                        string
}

const (
	trafficRate = 20              // requests per second that the demo sends to each node
	failAfter   = 2 * time.Second // time until the demo stops a server
)

// Run starts 1 to MaxNodes nodes with their servers, and prints commands to try. It sends traffic, stops one server,
// and serves until ctx ends.
func Run(ctx context.Context, nodes int, o Options) error {
	dir, err := os.MkdirTemp("", "weir-demo-")
	if err != nil {
		return fmt.Errorf("demo: %w", err)
	}
	defer os.RemoveAll(dir)
	d := &demo{Dir: dir, Weir: o.Program}
	b, failing := newBackends(), newBackends()
	defer b.close()
	defer failing.close()
	if d.CartB, err = failing.http("green"); err == nil {
		err = d.prepare(b, nodes)
	}
	if err != nil {
		return fmt.Errorf("demo: %w", err)
	}
	var files []string
	for _, n := range d.Nodes {
		files = append(files, n.Config)
	}
	return runNodes(ctx, files, o, func(ctx context.Context) error {
		if err := render(o.Out, guideTemplate, d.Nodes[0]); err != nil {
			return fmt.Errorf("demo: %w", err)
		}
		for _, n := range d.Nodes {
			defer startLoad(ctx, n.Name, trafficRate, time.Hour, webClient("http://"+n.Web+"/cart")).stop()
		}
		defer time.AfterFunc(failAfter, failing.close).Stop()
		<-ctx.Done()
		return nil
	})
}

// prepare creates certificates and configurations and starts the servers.
func (d *demo) prepare(b *backends, nodes int) error {
	ca, err := localca.Open(d.Dir, time.Now())
	if err != nil {
		return err
	}
	d.CA = ca.RootFile()
	if err := writeClusterKey(d.Dir); err != nil {
		return err
	}
	if err := d.serve(b, ca, nodes > 1); err != nil {
		return err
	}
	for i := range nodes {
		n := &node{demo: d, Name: fmt.Sprintf("lb-%d", i+1)}
		n.Config = filepath.Join(d.Dir, "weir.yaml")
		if nodes > 1 {
			n.Config = filepath.Join(d.Dir, n.Name+".yaml")
		}
		d.Nodes = append(d.Nodes, n)
	}
	if err := d.choosePorts(); err != nil {
		return err
	}
	for _, n := range d.Nodes {
		file, err := os.Create(n.Config)
		if err != nil {
			return err
		}
		if err := errors.Join(render(file, configTemplate, n), file.Close()); err != nil {
			return err
		}
	}
	return nil
}

// serve starts the servers. With ownProcess, the server that the user is told to kill runs as a separate process.
func (d *demo) serve(b *backends, ca *localca.CA, ownProcess bool) error {
	var failed error
	keep := func(value string, err error) string {
		failed = errors.Join(failed, err)
		return value
	}
	if ownProcess {
		var err error
		if d.EchoA, d.EchoProcess, err = b.process("alpha"); err != nil {
			return err
		}
	} else {
		d.EchoA = keep(b.echo("alpha"))
	}
	d.EchoB = keep(b.echo("beta"))
	d.Hello = keep(b.greet("hello, you came through weir\n"))
	d.Shop = keep(b.https("shop", ca))
	d.Blog = keep(b.https("blog", ca))
	d.App, d.API = keep(b.http("app")), keep(b.http("api"))
	d.PageA, d.PageB = keep(b.http("gamma")), keep(b.http("delta"))
	d.DatagramA, d.DatagramB = keep(b.datagrams("epsilon")), keep(b.datagrams("zeta"))
	d.CartA = keep(b.http("blue"))
	d.AppCert = keep(ca.Certificate("app.weir.test", time.Now()))
	d.SiteCert = keep(ca.Certificate("site.weir.test", time.Now()))
	return failed
}

// choosePorts sets the addresses of the nodes.
func (d *demo) choosePorts() error {
	const each = 7
	free, err := freeAddresses(each * len(d.Nodes))
	if err != nil {
		return err
	}
	for i, n := range d.Nodes {
		own := free[i*each:]
		n.Admin, n.Echo, n.Greeter, n.Secure, n.Web, n.Gossip = own[0], own[1], own[2], own[3], own[4], own[5]
		n.EchoHost, n.EchoPort, _ = strings.Cut(n.Echo, ":")
		_, n.GreetPort, _ = strings.Cut(n.Greeter, ":")
		_, n.SecurePort, _ = strings.Cut(n.Secure, ":")
		n.Datagrams = own[6]
		n.DatagramHost, n.DatagramPort, _ = strings.Cut(n.Datagrams, ":")
	}
	return nil
}

func render(w io.Writer, text string, n *node) error {
	t, err := template.New("").Parse(text)
	if err != nil {
		return err
	}
	var out strings.Builder
	if err := t.Execute(&out, n); err != nil {
		return err
	}
	_, err = io.WriteString(w, out.String()) // at once, so that log lines cannot land inside a command
	return err
}
