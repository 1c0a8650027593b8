package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"text/template"

	"github.com/spf13/cobra"
)

// maxDemoNodes is the maximum of --nodes.
const maxDemoNodes = 9

func newDemo() *cobra.Command {
	nodes, scene, scenes := 1, "", demoScenes()
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a demo on loopback, with commands to try",
		Long: `Run weir with small backends on free loopback ports, and print commands to try. With --nodes it is a cluster.
It installs nothing and leaves no files. Ctrl-C ends it.

With --scene, show one feature under load instead, in about a minute:` + describeScenes(scenes),
		Example: `  weir demo
  weir demo --nodes 3`,
		Args: noArgs,
	}
	cmd.Flags().StringVar(&scene, "scene", "", "show one feature under load")
	_ = cmd.RegisterFlagCompletionFunc("scene", cobra.FixedCompletions(sceneCompletions(scenes), cobra.ShellCompDirectiveNoFileComp)) // fails only for unknown flags
	cmd.Flags().IntVar(&nodes, "nodes", 1, fmt.Sprintf("number of nodes, 1 to %d; several form a cluster", maxDemoNodes))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if nodes < 1 || nodes > maxDemoNodes {
			return usage(cmd, fmt.Errorf("--nodes %d: use 1 to %d", nodes, maxDemoNodes))
		}
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		if scene != "" {
			s, err := findScene(scenes, scene)
			if err != nil {
				return usage(cmd, err)
			}
			if err := s.run(ctx, cmd.OutOrStdout()); err != nil {
				return fmt.Errorf("demo %s: %w", s.name, err)
			}
			return nil
		}
		return runDemo(ctx, nodes, cmd.OutOrStdout(), cmd.ErrOrStderr())
	}
	return cmd
}

// demo has the values for the templates of configurations and text.
type demo struct {
	Dir string // directory of configurations and certificates
	CA  string // file with the CA certificate

	EchoA, EchoB, Hello, Shop, Blog, App string // addresses of the TCP backends
	PageA, PageB, API                    string // addresses of the HTTP backends
	DatagramA, DatagramB                 string // addresses of the UDP backends
	AppCert, AppKey, SiteCert, SiteKey   string // files

	Nodes       []*demoNode
	EchoProcess int // PID of EchoA in a cluster demo, otherwise 0
}

// demoNode is one node of the demo.
type demoNode struct {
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

// demoConfig is the template of the configurations. Users read and edit them.
const demoConfig = `# The configuration of "weir demo". Changes are loaded when the file is saved.
admin: { address: "{{.Admin}}" }
{{- if gt (len .Nodes) 1}}
engine: { loops: 1 }
cluster:
  name: demo
  node: {{.Name}}
  bind: "{{.Gossip}}"
  join: [ {{range $i, $n := .Nodes}}{{if $i}}, {{end}}"{{$n.Gossip}}"{{end}} ]
  keyFile: {{.Dir}}/cluster.key
  stateFile: {{.Dir}}/{{.Name}}.json
{{- end}}

entryPoints:
  echo:    { address: "{{.Echo}}" }
  greeter: { address: "{{.Greeter}}" }
  web:     { address: "{{.Web}}" }
  secure:  { address: "{{.Secure}}" }
  datagrams: { address: "{{.Datagrams}}/udp", udp: { timeout: 10s }, transport: { lifeCycle: { graceTimeOut: 1s } } }

tcp:
  routers:
    echo:    { entryPoints: [echo], rule: "HostSNI(` + "`*`" + `)", service: echo }
    greeter: { entryPoints: [greeter], rule: "HostSNI(` + "`*`" + `)", service: greeter }
    # TLS passthrough: routed by server name (SNI), not decrypted.
    shop:    { entryPoints: [secure], rule: "HostSNI(` + "`shop.weir.test`" + `)", tls: { passthrough: true }, service: shop }
    blog:    { entryPoints: [secure], rule: "HostSNI(` + "`blog.weir.test`" + `)", tls: { passthrough: true }, service: blog }
    # TLS termination: the connection to the backend is plaintext.
    app:     { entryPoints: [secure], rule: "HostSNI(` + "`app.weir.test`" + `)", tls: {}, service: app }

  services:
    echo:
      loadBalancer:
        servers: [ { address: "{{.EchoA}}", weight: 2 }, { address: "{{.EchoB}}" } ]
        healthCheck: { interval: 1s }
    greeter: { loadBalancer: { servers: [ { address: "{{.Hello}}" } ], healthCheck: { expect: "hello" } } }
    shop:    { loadBalancer: { servers: [ { address: "{{.Shop}}" } ], healthCheck: { type: tls } } }
    blog:    { loadBalancer: { servers: [ { address: "{{.Blog}}" } ], healthCheck: { type: tls } } }
    app:     { loadBalancer: { servers: [ { address: "{{.App}}" } ], healthCheck: { type: http, path: /health } } }

udp:
  routers:
    datagrams: { entryPoints: [datagrams], service: datagrams }

  services:
    datagrams:
      loadBalancer:
        servers: [ { address: "{{.DatagramA}}" }, { address: "{{.DatagramB}}" } ]
        # Up = the server answers. ICMP errors caused by clients also mark it down.
        healthCheck: { type: udp, send: "ping", expect: "ping", interval: 1s }

http:
  routers:
    pages:        { entryPoints: [web], rule: "Host(` + "`site.weir.test`" + `)", service: pages }
    api:          { entryPoints: [web], rule: "Host(` + "`site.weir.test`" + `) && PathPrefix(` + "`/api`" + `)", service: api }
    few:
      entryPoints: [web]
      rule: "Host(` + "`site.weir.test`" + `) && PathPrefix(` + "`/few`" + `)"
      middlewares: [few, strip]
      service: pages
    # HTTPS shares the port with the TCP routers above, which take precedence.
    secure-pages: { entryPoints: [secure], rule: "Host(` + "`site.weir.test`" + `)", tls: {}, service: pages }
    secure-api:   { entryPoints: [secure], rule: "Host(` + "`site.weir.test`" + `) && PathPrefix(` + "`/api`" + `)", tls: {}, service: api }

  middlewares:
    few:   { rateLimit: { average: 1, period: 10s, burst: 2 } }
    strip: { stripPrefix: { prefixes: [/few] } }

  services:
    pages:
      loadBalancer:
        servers: [ { url: "http://{{.PageA}}" }, { url: "http://{{.PageB}}" } ]
        healthCheck: { path: /health, interval: 1s }
    api: { loadBalancer: { servers: [ { url: "http://{{.API}}" } ], healthCheck: { path: /health } } }

tls:
  certificates:
    - { certFile: "{{.AppCert}}", keyFile: "{{.AppKey}}" }
    - { certFile: "{{.SiteCert}}", keyFile: "{{.SiteKey}}" }
`

// demoText is the template of the text with commands to try.
const demoText = `
weir is running on loopback. Try these commands in another terminal:

  TCP, weighted round robin over two backends:
    for i in 1 2 3; do echo hi | nc -N {{.EchoHost}} {{.EchoPort}}; done
      alpha and beta return "hi", alpha two times of three

  A protocol in which the server speaks first:
    nc -N {{.EchoHost}} {{.GreetPort}} </dev/null
      hello, you came through weir

  TLS passthrough by server name, to backends with their own certificates:
    curl --cacert {{.CA}} --resolve shop.weir.test:{{.SecurePort}}:127.0.0.1 https://shop.weir.test:{{.SecurePort}}/
    curl --cacert {{.CA}} --resolve blog.weir.test:{{.SecurePort}}:127.0.0.1 https://blog.weir.test:{{.SecurePort}}/
      shop answers, then blog
    openssl s_client -connect {{.Secure}} -servername shop.weir.test </dev/null 2>/dev/null | openssl x509 -noout -subject
      the certificate of shop, not of weir

  TLS termination:
    curl --cacert {{.CA}} --resolve app.weir.test:{{.SecurePort}}:127.0.0.1 https://app.weir.test:{{.SecurePort}}/
      app answers, over plain TCP

  UDP, balanced by client: the second client gets the other backend:
    for i in 1 2; do echo hi | nc -u -w 1 {{.DatagramHost}} {{.DatagramPort}}; done
      epsilon and zeta return "hi"

  HTTP, balanced by request, even on one connection:
    curl -H 'Host: site.weir.test' http://{{.Web}}/ http://{{.Web}}/
      gamma and delta answer in turn

  HTTP, routed by path:
    curl -H 'Host: site.weir.test' http://{{.Web}}/api/items
      api answers

  Middlewares, here a rate limit of one request in 10 seconds with a burst of two:
    curl -i -H 'Host: site.weir.test' http://{{.Web}}/few http://{{.Web}}/few http://{{.Web}}/few
      two answers, then 429 Too Many Requests

  HTTPS, on the same port as TLS passthrough:
    curl --cacert {{.CA}} --resolve site.weir.test:{{.SecurePort}}:127.0.0.1 https://site.weir.test:{{.SecurePort}}/
      gamma or delta answers

  HTTP/2, enabled by default:
    curl -i --cacert {{.CA}} --resolve site.weir.test:{{.SecurePort}}:127.0.0.1 https://site.weir.test:{{.SecurePort}}/api/items
      HTTP/2 200

  Show which router matches a request, without sending it:
    weir routes test -c {{.Config}} http://site.weir.test/api/items
      router api, service api, and how the other rules evaluate

  An unknown host:
    curl -i -H 'Host: else.weir.test' http://{{.Web}}/
      404 Not Found

  An unknown server name gets the default certificate:
    curl -i -k --resolve else.weir.test:{{.SecurePort}}:127.0.0.1 https://else.weir.test:{{.SecurePort}}/
      404 Not Found

  Status and metrics:
    weir status --admin {{.Admin}}
    weir backends --admin {{.Admin}}
    curl http://{{.Admin}}/metrics
      metrics by entrypoint, service and backend

  Reload: edit {{.Config}} and save. Open connections continue.
{{if gt (len .Nodes) 1}}
The commands above use {{.Name}}, one of {{len .Nodes}} nodes of a cluster:

  List the nodes and compare their configurations:
    weir members --admin {{.Admin}}

  Kill the backend alpha. All nodes mark it down:
    kill -9 {{.EchoProcess}}
{{- range .Nodes}}
    weir backends --service echo --admin {{.Admin}}
{{- end}}
      {{.EchoA}} is down on all nodes, with the reason

  Start it again (Ctrl-C ends it):
    weir demo-backend alpha {{.EchoA}}

  Drain a backend through one node. It is drained on all, until you undo it:
{{- with index .Nodes 1}}
    weir drain echo {{.EchoB}} --admin {{.Admin}}
      drained, acked {{len .Nodes}}/{{len .Nodes}}
{{- end}}
    weir orders --admin {{.Admin}}
    weir undrain echo {{.EchoB}} --admin {{.Admin}}
{{end}}
Ctrl-C ends the demo.

`

// runDemo runs the demo until ctx ends.
func runDemo(ctx context.Context, nodes int, out, logTo io.Writer) error {
	dir, err := os.MkdirTemp("", "weir-demo-")
	if err != nil {
		return fmt.Errorf("demo: %w", err)
	}
	defer os.RemoveAll(dir)
	d := &demo{Dir: dir}
	backends := newDemoBackends()
	defer backends.close()
	if err := d.prepare(backends, nodes); err != nil {
		return fmt.Errorf("demo: %w", err)
	}
	var files []string
	for _, n := range d.Nodes {
		files = append(files, n.Config)
	}
	return runNodes(ctx, files, logTo, func(ctx context.Context) error {
		if err := render(out, demoText, d.Nodes[0]); err != nil {
			return fmt.Errorf("demo: %w", err)
		}
		<-ctx.Done()
		return nil
	})
}

// prepare creates certificates and configurations and starts the backends.
func (d *demo) prepare(b *demoBackends, nodes int) error {
	authority, err := newDemoAuthority(d.Dir)
	if err != nil {
		return err
	}
	d.CA = authority.file
	if err := writeDemoKey(d.Dir); err != nil {
		return err
	}
	if err := d.serve(b, authority, nodes > 1); err != nil {
		return err
	}
	for i := range nodes {
		n := &demoNode{demo: d, Name: fmt.Sprintf("lb-%d", i+1)}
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
		if err := errors.Join(render(file, demoConfig, n), file.Close()); err != nil {
			return err
		}
	}
	return nil
}

// serve starts the backends. apart gives the one that the user is to kill its own process.
func (d *demo) serve(b *demoBackends, authority *demoAuthority, apart bool) error {
	var failed error
	address := func(addr string, err error) string {
		failed = errors.Join(failed, err)
		return addr
	}
	if apart {
		var err error
		if d.EchoA, d.EchoProcess, err = b.process("alpha"); err != nil {
			return err
		}
	} else {
		d.EchoA = address(b.echo("alpha"))
	}
	d.EchoB = address(b.echo("beta"))
	d.Hello = address(b.greet("hello, you came through weir\n"))
	d.Shop = address(b.https("shop", authority))
	d.Blog = address(b.https("blog", authority))
	d.App, d.API = address(b.http("app")), address(b.http("api"))
	d.PageA, d.PageB = address(b.http("gamma")), address(b.http("delta"))
	d.DatagramA, d.DatagramB = address(b.datagrams("epsilon")), address(b.datagrams("zeta"))
	var err error
	d.AppCert, d.AppKey, err = authority.write("app.weir.test")
	failed = errors.Join(failed, err)
	d.SiteCert, d.SiteKey, err = authority.write("site.weir.test")
	return errors.Join(failed, err)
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

func render(w io.Writer, text string, n *demoNode) error {
	t, err := template.New("").Parse(text)
	if err != nil {
		return err
	}
	return t.Execute(w, n)
}
