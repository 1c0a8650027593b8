//go:build system

package packaging_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// servicesStandIns also create a client on the node's network, which needs ARP to reach a Service.
const servicesStandIns = `set -e; cd "$0"
ip netns add client
ip link set node1 netns client
nsenter --net=/run/netns/client sh -c 'ip link set node1 up && ip address add 10.99.0.2/24 dev node1'
make() { [ "$*" = image ]; }
docker() { :; }
helm() { /opt/weir-test-deps-helm/bin/helm "${@/registry.example.com\//}"; }
curl() { nsenter --net=/run/netns/client curl --noproxy '*' --fail --max-time 5 --retry 60 --retry-delay 1 --retry-all-errors "$@"; }
`

// moreServices are the cluster's DNS server, the site in proxy mode, and a request that fails.
const moreServices = `
apiVersion: v1
kind: Service
metadata: { name: dns }
spec: { type: LoadBalancer, loadBalancerClass: weir, loadBalancerIP: 10.99.0.110, ports: [ { port: 53, protocol: UDP } ] }
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: dns, labels: { kubernetes.io/service-name: dns } }
addressType: IPv4
endpoints: [ { addresses: [ 10.99.0.1 ] } ]
ports: [ { port: 53, protocol: UDP } ]
---
apiVersion: v1
kind: Service
metadata: { name: proxied, annotations: { weirlb.github.io/mode: proxy } }
spec: { type: LoadBalancer, loadBalancerClass: weir, loadBalancerIP: 10.99.0.111, selector: { app: site }, ports: [ { port: 80 } ] }
---
apiVersion: v1
kind: Service
metadata: { name: outside }
spec: { type: LoadBalancer, loadBalancerClass: weir, loadBalancerIP: 10.99.0.200, ports: [ { port: 80 } ] }
`

// TestKubernetesServicesTutorial types the tutorial, and then checks the rest of the chart.
func TestKubernetesServicesTutorial(t *testing.T) {
	t.Parallel()
	image := file(t, firstRelease(t), "weir-1*.tar")
	script, want := tutorialScript(t, "docs/guide/kubernetes.md", "Build and push the image", "Services of type LoadBalancer")
	checkout, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	h := containertest.Kubernetes(t)
	importForCharts(h, image)
	h.Import(h.Image("nginx:stable", want, "80"))
	script = strings.ReplaceAll(script, "192.0.2.", "10.99.0.")
	if got := h.Run("bash", "-c", servicesStandIns+script, checkout); !strings.HasSuffix(got, "\n"+want) {
		t.Fatalf("the tutorial does not end with %q:\n%s", want, got)
	}
	awaitOutput := func(want, command string) {
		t.Helper()
		weirtest.Await(t, 2*soon, func() string {
			if got, _ := h.TryRun("sh", "-c", command); !strings.Contains(got, want) {
				return command + " prints " + got
			}
			return ""
		})
	}
	const client, kubectl = "nsenter --net=/run/netns/client ", "kubectl --namespace=weir-services "
	h.Run("sh", "-c", `printf '%s' "$0" | kubectl apply -f -`, moreServices)
	awaitOutput("10.96.0.1", client+"dig +short +time=1 @10.99.0.110 kubernetes.default.svc.cluster.local")
	awaitOutput(want, client+"curl --noproxy '*' -sS --max-time 5 http://10.99.0.111/")
	awaitOutput("10.99.0.200 is in no pool", "kubectl events --for=service/outside")
	awaitOutput("10.99.0.200 is in no pool", kubectl+"exec daemonset/weir-services -- weir status")
	const asWeir = kubectl + "--as=system:serviceaccount:weir-services:weir-services "
	awaitOutput("Forbidden", asWeir+"get secrets")
	awaitOutput("Forbidden", asWeir+"get secret weir-services")

	out, err := h.TryRun("/opt/weir-test-deps-helm/bin/helm", "upgrade", "weir-services", checkout+"/charts/weir-services",
		"--namespace=weir-services", "--set", "addresses={10.99.0.100-10.99.0.150,10.99.0.120}")
	if err == nil || strings.Contains(h.Run("sh", "-c", kubectl+"get configmap weir-services -o yaml"), "10.99.0.120") {
		t.Errorf("the chart accepts overlapping addresses: %s", out)
	}
	awaitOutput("overlaps", kubectl+"logs --selector=app.kubernetes.io/name=weir-services-setup --container=check")

	const state = kubectl + "get secret/weir-services daemonset/weir-services -o 'jsonpath={..data}{..generation}'"
	before := h.Run("sh", "-c", state)
	h.Run("/opt/weir-test-deps-helm/bin/helm", "upgrade", "weir-services", checkout+"/charts/weir-services",
		"--namespace=weir-services", "--set", "addresses={10.99.0.100-10.99.0.200}")
	if h.Run("sh", "-c", state) != before {
		t.Error("a larger pool changes the keys or replaces the pods")
	}
	h.Run("sh", "-c", kubectl+"annotate pods --all refresh=1") // the kubelet would update the volume within a minute
	awaitOutput("10.99.0.200", "kubectl get service outside")
}
