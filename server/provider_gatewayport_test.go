package server

import (
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// gatewayPort is a server that opens the ports of Gateways itself, and one such port.
type gatewayPort struct {
	*running
	api                *weirtest.Kubernetes
	address, manifests string
}

func startGatewayPort(t *testing.T) *gatewayPort {
	_, port, _ := net.SplitHostPort(weirtest.FreeAddr(t))
	g := &gatewayPort{
		api: weirtest.StartKubernetes(t), address: "127.77.1.1:" + port, manifests: gatewayManifests(port, "127.0.0.1:1"),
	}
	g.running = start(t, "entryPoints: { own: { address: '127.0.0.1:0' } }\n"+
		fmt.Sprintf("providers: { kubernetesGateway: { endpoint: %q, addresses: [ 127.77.1.1/32 ] } }\n", g.api.URL))
	return g
}

func (g *gatewayPort) isOpen() bool { return len(g.topology.View().Plan.Entrypoints) > 1 }

func (g *gatewayPort) reloadFailed() bool { return g.topology.View().Config.Reloads.Failed > 0 }

func TestGatewayPortIsCheckedAgain(t *testing.T) {
	g := startGatewayPort(t)
	g.api.Apply(g.manifests)
	g.eventually(g.isOpen, "the port is open")
	g.api.Delete(edgeGateway)
	g.eventually(func() bool { return !g.isOpen() }, "the port is closed")
	other, err := net.Listen("tcp", g.address)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	g.api.Apply(g.manifests)
	g.expectConflict(t)
}

const edgeGateway = "/apis/gateway.networking.k8s.io/v1/namespaces/shop/gateways/edge"

func (g *gatewayPort) expectConflict(t *testing.T) {
	t.Helper()
	g.eventually(func() bool {
		return g.reloadFailed() || strings.Contains(fmt.Sprint(g.api.Object(edgeGateway)["status"]), "PortUnavailable")
	}, "the conflict is noticed")
	if g.reloadFailed() {
		t.Error("one unavailable port blocks the changes of all providers")
	}
}

func TestGatewayWaitsForItsPort(t *testing.T) {
	t.Parallel()
	g := startGatewayPort(t)
	// A socket with SO_REUSEPORT looks like one of weir's own.
	const soReusePort = 15
	shared := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			if err := syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, soReusePort, 1); err != nil {
				t.Error(err)
			}
		})
	}}
	other, err := shared.Listen(t.Context(), "tcp", g.address)
	if err != nil {
		t.Fatal(err)
	}
	g.api.Apply(g.manifests)
	g.expectConflict(t)
	other.Close()
	g.eventually(g.isOpen, "the port is opened without another change")
}

// A removed UDP entrypoint keeps its sockets while it has flows. They do not belong to another program.
func TestGatewayTakesPortOfDrainingListener(t *testing.T) {
	t.Parallel()
	g := startGatewayPort(t)
	_, port, _ := net.SplitHostPort(g.address)
	manifests := gatewayManifests(port, weirtest.EchoUDP(t).Addr)
	manifests = strings.NewReplacer("protocol: HTTP", "protocol: UDP", "ports: [ {", "ports: [ { protocol: UDP,").Replace(manifests)
	g.api.Apply(manifests + `
apiVersion: gateway.networking.k8s.io/v1
kind: UDPRoute
metadata: { name: echo, namespace: shop }
spec: { parentRefs: [ { name: edge } ], rules: [ { backendRefs: [ { name: web, port: 80 } ] } ] }
`)
	client, err := net.Dial("udp", g.address)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	g.eventually(func() bool {
		_ = client.SetDeadline(time.Now().Add(100 * time.Millisecond))
		_, _ = client.Write([]byte("ping"))
		_, err := client.Read(make([]byte, 4))
		return err == nil
	}, "the listener has a flow")
	g.eventually(g.isOpen, "the listener is published")
	g.api.Delete(edgeGateway)
	g.eventually(func() bool { return !g.isOpen() }, "the listener is removed")
	g.api.Apply(manifests)
	g.eventually(func() bool {
		if status := fmt.Sprint(g.api.Object(edgeGateway)["status"]); strings.Contains(status, "PortUnavailable") {
			t.Fatalf("weir takes its own sockets for another program's: %s", status)
		}
		return g.isOpen()
	}, "the port is open again")
}
