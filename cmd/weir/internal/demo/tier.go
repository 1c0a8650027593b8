package demo

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cmd/weir/internal/localca"
)

// tierConfig is the configuration of a node. Each variable is a key of tierNode.values.
const tierConfig = `admin: { address: "$admin" }
cluster: { node: $name, bind: "$gossip", join: ["$seed"], keyFile: cluster.key }
resolvers: { default: { nameservers: ["$resolver"] } }

listen:
  db:
    address: "$db"
    discovery: { dnsSRV: { name: _db._tcp.weir.test } }
    healthCheck: { type: redis, role: primary }
  dns:
    address: "$dns/udp"
    affinity: none
    discovery: { dnsSRV: { name: _dns._udp.weir.test } }
    healthCheck: { type: dns, name: weir.test }

entryPoints: { web: { address: "$web" } }
tcp:
  routers:
    shop: { rule: 'HostSNI("shop.weir.test")', tls: { passthrough: true }, service: shop }
    blog: { rule: 'HostSNI("blog.weir.test")', tls: { passthrough: true }, service: blog }
  services:
    shop: { loadBalancer: { discovery: { dnsSRV: { name: _shop._tcp.weir.test } } } }
    blog: { loadBalancer: { discovery: { dnsSRV: { name: _blog._tcp.weir.test } } } }
http:
  routers:
    web: { rule: 'PathPrefix("/")', service: web }
  services:
    web: { loadBalancer: { discovery: { dnsSRV: { name: _web._tcp.weir.test } }, healthCheck: { path: / } } }
`

const (
	tierNodes     = 3
	promotionTime = time.Second // without a primary
)

// tierScene runs a cluster in front of four kinds of servers, and then breaks one part after another.
type tierScene struct {
	*stage
	database sampleDatabase
	servers  map[string]*backends // by name
	services map[string][]string  // the servers' addresses
	resolver string               // has the SRV records
	roots    *x509.CertPool
	nodes    []tierNode
}

type tierNode struct {
	*exec.Cmd
	values map[string]string
}

func runTierScene(ctx context.Context, o Options) error {
	return withStage(o.Out, func(stage *stage) error {
		s := &tierScene{stage: stage, servers: make(map[string]*backends), services: make(map[string][]string)}
		defer s.close()
		fmt.Fprintln(s.out, "Three weir processes form a cluster, and find their servers by DNS SRV.")
		fmt.Fprintln(s.out, "The servers are built-in samples. Clients use the nodes in turn, and skip one that refuses.")
		if err := s.startServers(); err != nil {
			return err
		}
		if err := s.startNodes(ctx); err != nil {
			return err
		}
		fmt.Fprintf(s.out, "The dashboard is at http://%s/ while the demo runs.\n", s.nodes[0].values["admin"])
		s.printHeader()
		for _, step := range s.steps() {
			if err := s.play(ctx, step); err != nil {
				return err
			}
		}
		err := playVIP(ctx, stage)
		if errors.Is(err, errNoNamespaces) {
			fmt.Fprintf(s.out, "Skipped the virtual IP: %v.\n", errNoNamespaces)
		} else if err != nil {
			return err
		}
		fmt.Fprintf(s.out, "\nTo explore a running cluster: %s demo --nodes 3\n", o.Program)
		return nil
	})
}

func (s *tierScene) steps() []step {
	write, query := s.balanced("db", writeToDatabase), s.balanced("dns", queryDNS)
	get := s.balanced("web", pageClient("http", nil))
	secure := func(name string) step {
		client := pageClient("https", &tls.Config{ServerName: name, RootCAs: s.roots})
		return step{"TLS passthrough by SNI: " + name, s.balanced("web", client), nil}
	}
	stop := func(server string) func() error {
		return func() error {
			s.servers[server].close()
			return nil
		}
	}
	failOver := func() error {
		s.servers["db-1"].close()
		time.AfterFunc(promotionTime, func() { s.database.primary.Store(s.services["db"][1]) })
		return nil
	}
	return []step{
		{"Database writes go to the primary of 3", write, nil},
		{"DNS over UDP", query, nil},
		secure("shop.weir.test"),
		secure("blog.weir.test"),
		{"HTTP, on the same port as TLS", get, nil},
		{fmt.Sprint("Primary dies; db-2 is promoted after ", promotionTime), write, failOver},
		{"An HTTP server dies", get, stop("web-1")},
		{"A DNS server dies", query, stop("dns-1")},
		{"Node lb-3 is killed during writes", write, s.nodes[2].Process.Kill},
	}
}

// balanced returns a request to one port of the next node that accepts it, as with a name that has several addresses.
func (s *tierScene) balanced(port string, client sampleClient) func(context.Context) (string, error) {
	var turn atomic.Uint32
	return func(ctx context.Context) (server string, err error) {
		first := int(turn.Add(1))
		for i := range s.nodes {
			server, err = client(ctx, s.nodes[(first+i)%len(s.nodes)].values[port])
			if !errors.Is(err, syscall.ECONNREFUSED) {
				break
			}
		}
		return server, err
	}
}

func (s *tierScene) startServers() error {
	ca, err := localca.Open(s.dir, time.Now())
	if err != nil {
		return err
	}
	s.roots = x509.NewCertPool()
	s.roots.AppendCertsFromPEM(ca.RootPEM())
	for service, count := range map[string]int{"db": 3, "dns": 2, "web": 2, "shop": 1, "blog": 1} {
		for i := range count {
			name, b := fmt.Sprint(service, "-", i+1), newBackends()
			s.servers[name] = b
			var addr string
			switch service {
			case "db":
				addr, err = s.database.serve(b, func(net.Conn) string { return name })
			case "dns":
				addr, err = serveDNS(b, name, nil)
			case "web":
				addr, err = b.http(name)
			default:
				addr, err = b.https(service, ca)
			}
			if err != nil {
				return err
			}
			s.services[service] = append(s.services[service], addr)
		}
	}
	s.servers["resolver"] = newBackends()
	s.resolver, err = serveDNS(s.servers["resolver"], "resolver", s.services)
	return err
}

func (s *tierScene) startNodes(ctx context.Context) error {
	seed := ""
	for i := range tierNodes {
		free, err := freeAddresses(5)
		if err != nil {
			return err
		}
		name := fmt.Sprint("lb-", i+1)
		seed = cmp.Or(seed, free[0])
		values := map[string]string{
			"name": name, "seed": seed, "resolver": s.resolver,
			"gossip": free[0], "admin": free[1], "db": free[2], "dns": free[3], "web": free[4],
		}
		file := filepath.Join(s.dir, name+".yaml")
		text := os.Expand(tierConfig, func(key string) string { return values[key] })
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			return err
		}
		n := tierNode{s.node(ctx, name, "run", file), values}
		if err := n.Start(); err != nil {
			return err
		}
		s.nodes = append(s.nodes, n)
	}
	for _, n := range s.nodes {
		if err := await(ctx, n.values["name"], n.checkReady); err != nil {
			return err
		}
	}
	return nil
}

// checkReady returns nil once a node has joined the other nodes and found the primary.
func (n tierNode) checkReady(ctx context.Context) error {
	client, err := admin.NewClient(n.values["admin"])
	if err != nil {
		return err
	}
	members, err := client.Members(ctx)
	if err != nil {
		return err
	}
	if len(members) < tierNodes {
		return errors.New("the cluster is incomplete")
	}
	_, err = writeToDatabase(ctx, n.values["db"])
	return cmp.Or(err, webClient("http://"+n.values["admin"]+"/readyz")(ctx))
}

func (s *tierScene) close() {
	for _, n := range s.nodes {
		_ = n.Process.Kill() // it may be dead
		_ = n.Wait()
	}
	for _, b := range s.servers {
		b.close()
	}
}
