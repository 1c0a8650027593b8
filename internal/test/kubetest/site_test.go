//go:build system

package kubetest

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const (
	podPort = 8080
	// defaultPools are settings of the provider.
	defaultPools = `onNode: true, pools: { lan: { addresses: [ 10.99.0.32-10.99.0.250, "fd00:99::100/120" ] } }`
)

// site is one network with an API server, a client, a pod and three nodes. Each node also acts as a local pod.
type site struct {
	t       testing.TB
	network *weirtest.Network
	api     *apiServer
	client  *client
	pod     *host
	nodes   []*host
	keyFile string
}

// host responds with its name at podPort, and may run weir.
type host struct {
	*weirtest.Host
	t         testing.TB
	site      *site
	name      string
	mac       string
	kubeProxy *weirtest.Process
	addr6     string
	server    *weirtest.Backend
	weir      *weirtest.UpgradableWeir
}

// newHosts returns a site without Kubernetes, and the host for its API server.
func newHosts(t testing.TB) (*site, *weirtest.Host) {
	weirtest.Binary(t) // before the servers compete with the compiler
	s := &site{t: t, network: weirtest.NewNetwork(t), keyFile: writeFile(t, "key", "MDEyMzQ1Njc4OWFiY2RlZg==\n")}
	control := s.network.Host()
	s.client = &client{s.addHost("client")}
	s.pod = s.addHost("pod")
	s.nodes = []*host{s.addHost("a"), s.addHost("b"), s.addHost("c")}
	return s, control
}

func newSite(t testing.TB) *site {
	s, control := newHosts(t)
	s.api = startAPIServer(t, control)
	for i, mode := range []string{"iptables", "nftables", "nftables"} {
		n := s.nodes[i]
		n.run("sysctl -w net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1")
		s.api.do(http.MethodPost, "/api/v1/nodes", fmt.Sprintf(`
metadata: { name: %s }
status: { addresses: [ { type: InternalIP, address: %s }, { type: InternalIP, address: %q } ] }`, n.name, n.Addr, n.addr6))
		n.kubeProxy = n.Start(programs+"kube-proxy", []string{
			"--kubeconfig=" + writeFile(t, "kubeconfig", kubeconfig), "--hostname-override=" + n.name, "--proxy-mode=" + mode,
			"--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0",
		}, []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}, started)
		t.Cleanup(n.kubeProxy.Kill)
	}
	return s
}

func (s *site) addHost(name string) *host {
	h := &host{Host: s.network.Host(), t: s.t, site: s, name: name}
	h.mac = strings.Fields(h.run("ip -brief link show eth0"))[2]
	h.addr6 = fmt.Sprintf("fd00:99::%d", h.Addr.As4()[3])
	h.run("ip address add " + h.addr6 + "/64 dev eth0 nodad")
	h.server = h.Serve(podPort, weirtest.Who(name))
	weirtest.ServeAt(h.T(s.t), hostPort(h.addr6, podPort), weirtest.Who(name))
	weirtest.ServeUDPAt(h.T(s.t), hostPort(h.Addr.String(), podPort), func(netip.AddrPort, []byte) [][]byte {
		return [][]byte{[]byte(name + "\n")}
	})
	return h
}

func (h *host) run(command string) string {
	h.t.Helper()
	words := strings.Fields(command)
	out, err := h.Command(words[0], words[1:]...).CombinedOutput()
	if err != nil {
		h.t.Fatalf("%s on %s: %v\n%s", command, h.name, err, out)
	}
	return string(out)
}

func (h *host) endpoint() string {
	return fmt.Sprintf("{ addresses: [ %s ], nodeName: %s }", h.Addr, h.name)
}

func (h *host) terminatingEndpoint() string {
	return strings.Replace(h.endpoint(), "{", "{ conditions: { ready: false, serving: true, terminating: true },", 1)
}

// awaitProblem waits until weir status shows a text.
func (h *host) awaitProblem(text string) {
	h.t.Helper()
	await(h.t, h.name+" reports "+text, func() bool {
		_, status := h.weir.Get("/api/v1/status")
		return strings.Contains(status, text)
	})
}

func (s *site) clusterConfig(h *host, more string) string {
	return fmt.Sprintf("engine: { loops: 1 }\ncluster: { node: %s, bind: '%s:7946', join: [ %s, %s ], keyFile: %s, %s }\n",
		h.name, h.Addr, s.nodes[0].Addr, s.nodes[1].Addr, s.keyFile, more)
}

func (s *site) config(h *host, settings string) string {
	return s.clusterConfig(h, "") + fmt.Sprintf(
		"providers: { kubernetesService: { endpoint: %q, token: admin, certAuthFilePath: %s, graceTimeOut: 1m, %s } }\n",
		apiURL, s.api.caFile, settings)
}

func (h *host) startWeir(config string) {
	h.weir = h.WeirToUpgrade(config)
	h.weir.RaisePriority()
}

func (h *host) restartWeir() {
	h.weir.Start()
	h.weir.RaisePriority()
}

func (s *site) startWeir(settings string, hosts ...*host) {
	for _, h := range hosts {
		h.startWeir(s.config(h, settings))
	}
}

// expose creates a Service with some endpoints, and returns its address.
func (s *site) expose(key, annotations, spec string, endpoints ...string) string {
	s.t.Helper()
	s.api.createEndpoints(key, "IPv4", endpoints...)
	s.api.createService(key, annotations, spec)
	return s.api.awaitAddress(key)
}

// awaitKubeProxies waits until each node has the rules for a Service in announce mode that has endpoints.
func (s *site) awaitKubeProxies(ip string) {
	s.t.Helper()
	await(s.t, "kube-proxy on a has "+ip, func() bool {
		return strings.Contains(s.nodes[0].run("iptables-save -t nat"), " "+ip+"/32")
	})
	for _, n := range s.nodes[1:] {
		await(s.t, "kube-proxy on "+n.name+" has "+ip, func() bool {
			out, _ := n.Command("nft", "list map ip kube-proxy service-ips").Output() // it may not exist yet
			return strings.Contains(string(out), ip+" ")
		})
	}
}

func (s *site) awaitOwner(ip string, want *host) {
	s.t.Helper()
	await(s.t, ip+" is on "+want.name, func() bool { return awaitOwners(s.nodes, ip)[0] == want })
}

// move moves an address as soon as a node can take it.
func (s *site) move(ip string, to *host) {
	s.t.Helper()
	weirtest.Await(s.t, soon, func() string {
		status, text := to.weir.Post("/api/v1/move", fmt.Sprintf(`{"address": %q, "node": %q}`, ip, to.name))
		if status != http.StatusOK {
			return text
		}
		return ""
	})
	s.awaitOwner(ip, to)
}

func (s *site) others(n *host) []*host {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(other *host) bool { return other == n })
}
