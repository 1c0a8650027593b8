package main

import "fmt"

// way is a way from the client to the server. Each has its own namespaces, with the same addresses.
type way struct {
	name    string
	rules   string   // for nft
	program string   // in forwardingOptions.programs; empty = the kernel alone
	args    []string // the file of config follows them
	config  string

	direct   bool // the client uses the server's address
	tcpOnly  bool
	kernel   bool // the program loads rules
	offloads bool // the program pins BPF objects
}

// forwardTable is a comparison of ways.
type forwardTable struct {
	name       string
	reference  string // the way to which ratios refer
	serverName string // of the ClientHello that begins each connection; empty = none
	ways       []way
	works      []forwardWork
}

var byPort = forwardTable{name: "port", reference: byHand, ways: ways, works: forwardWorks}

// The names of the ways with which others are compared.
const (
	routed = "routed, no balancer"
	byHand = "NAT rules by hand"
)

const rulesByHand = `table ip floor {
  chain in { type nat hook prerouting priority -100; ip daddr 198.18.0.1 meta l4proto { tcp, udp } th dport 5400 %s dnat to 198.18.1.2:5401; }
  chain out { type nat hook postrouting priority 100; ip saddr 198.18.0.2 masquerade fully-random; }
}`

const weirForwarding = `admin: { address: "127.0.0.1:9901" }
entryPoints:
  tcp: { address: "198.18.0.1:5400", %[1]s }
  udp: { address: "198.18.0.1:5400/udp", %[1]s }
tcp:
  routers: { tcp: { entryPoints: tcp, rule: "HostSNI(` + "`*`" + `)", service: server } }
  services: { server: { loadBalancer: { servers: [ { address: "198.18.1.2:5401" } ] } } }
udp:
  routers: { udp: { service: server } }
  services: { server: { loadBalancer: { servers: [ { address: "198.18.1.2:5401" } ] } } }
`

const nginxForwarding = `load_module /usr/lib/nginx/modules/ngx_stream_module.so;
daemon off; worker_processes 1; pid nginx.pid; error_log stderr crit;
events { worker_connections 4096; }
stream {
  server { listen 198.18.0.1:5400; proxy_pass 198.18.1.2:5401; }
  server { listen 198.18.0.1:5400 udp; proxy_timeout 1d; proxy_pass 198.18.1.2:5401; }
}`

const haproxyForwarding = `defaults
  timeout connect 1s
  timeout client 1d
  timeout server 1d
listen tcp
  bind 198.18.0.1:5400
  server s 198.18.1.2:5401
`

var ways = []way{
	{name: routed, direct: true},
	{name: byHand, rules: fmt.Sprintf(rulesByHand, "")},
	weirWay("weir, kernel, `conntrackEvents: false`", "forwarding: kernel, conntrackEvents: false", true),
	{
		name:    "NAT rules by hand, with `conntrack -E`",
		rules:   fmt.Sprintf(rulesByHand, "ct event set new,destroy") + "\nadd chain ip floor counting\nadd rule ip floor counting ct bytes 0",
		program: "conntrack", args: []string{"-E", "-e", "NEW,DESTROY", "-b", "8388608"},
	},
	weirWay("weir, kernel", "forwarding: kernel", true),
	weirWay("weir, kernel, `keepClientAddress`", "forwarding: kernel, keepClientAddress: true", true),
	weirWay("weir, relay", "forwarding: relay", false),
	{name: "nginx", program: "nginx", args: []string{"-p", ".", "-c"}, config: nginxForwarding},
	{name: "HAProxy", program: "haproxy", args: []string{"-f"}, config: haproxyForwarding, tcpOnly: true},
}

func weirWay(name, keys string, kernel bool) way {
	return way{name: name, program: "weir", args: []string{"run", "-c"}, config: fmt.Sprintf(weirForwarding, keys), kernel: kernel}
}
