//go:build system

package e2e_test

import (
	"fmt"
	"html"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestAWS runs weir against moto. The subtests share it, because it starts slowly. Fixed ports are safe in the namespace.
func TestAWS(t *testing.T) {
	weirtest.Binary(t) // these builds may need the network
	weirtest.BuildPebble(t)
	if !weirtest.Isolated(t) {
		return
	}
	weirtest.Run(t, "ip", "route", "add", "local", "10.0.0.0/8", "dev", "lo") // the addresses of tasks and instances
	weirtest.Start(t, "/opt/weir-test-deps-moto/bin/moto_server", []string{"-H", "127.0.0.1", "-p", "5000"}, func() bool {
		conn, err := net.Dial("tcp", motoAddr)
		return err == nil && conn.Close() == nil
	})
	var denied atomic.Bool
	relay := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: motoAddr})
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if denied.Load() {
			http.Error(w, `{"__type":"AccessDeniedException"}`, http.StatusBadRequest)
			return
		}
		relay.ServeHTTP(w, r)
	}))
	defer api.Close()
	t.Setenv("AWS_ENDPOINT_URL", api.URL)
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")

	ln, err := net.Listen("tcp4", ":9000")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go http.Serve(ln, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr).IP)
	}))

	m := moto{t}
	vpc := m.field(m.ec2("CreateVpc&CidrBlock=10.1.0.0/16"), "vpcId")
	m.ec2("ModifyVpcAttribute&EnableDnsHostnames.Value=true&VpcId=" + vpc)
	subnet := m.field(m.ec2("CreateSubnet&CidrBlock=10.1.0.0/16&VpcId="+vpc), "subnetId")
	t.Run("ECS", func(t *testing.T) { testECS(t, subnet, &denied) })
	t.Run("EC2", func(t *testing.T) { testEC2(t, subnet, &denied) })
	t.Run("addresses", func(t *testing.T) { testAWSAddresses(t, vpc, subnet, &denied) })
	t.Run("Route53", testRoute53)
}

func testECS(t *testing.T, subnet string, denied *atomic.Bool) {
	m := moto{t}
	// By default, moto moves a task toward STOPPED whenever it is described.
	m.call("POST /moto-api/state-manager/set-transition", "", "", `{"model_name":"ecs::task","transition":{"progression":"manual","times":1000000}}`)
	for _, d := range [][3]string{{"shop", "awsvpc", "9000"}, {"blog", "bridge", "80"}} {
		m.ecs("CreateCluster", `{"clusterName":%q}`, d[0])
		m.ecs("RegisterTaskDefinition", `{"family":%q,"networkMode":%q,"containerDefinitions":[{"name":"web","image":"web","memory":64,"cpu":1,
			"portMappings":[{"containerPort":%s,"hostPort":9000}],"dockerLabels":{"traefik.enable":"true","traefik.http.routers.%[1]s.rule":"Host(\"%[1]s\")"}}]}`,
			d[0], d[1], d[2])
	}
	// moto starts no tasks for a service, so the test acts as the scheduler.
	scaleUp := func() (arn, ip string) {
		task := m.ecs("RunTask", `{"cluster":"shop","taskDefinition":"shop","group":"service:shop","launchType":"FARGATE",
			"networkConfiguration":{"awsvpcConfiguration":{"subnets":[%q],"securityGroups":[]}}}`, subnet)
		return m.find(task, `"(arn:[^"]*:task/[^"]*)"`), m.find(task, `"(10\.[0-9.]+)"`)
	}
	first, firstIP := scaleUp()
	host, hostIP := m.runInstance(subnet, "host")
	m.ecs("RegisterContainerInstance", `{"cluster":"blog","instanceIdentityDocument":%q}`, `{"instanceId":"`+host+`"}`)
	m.ecs("RunTask", `{"cluster":"blog","taskDefinition":"blog","group":"service:blog","launchType":"EC2"}`)

	t.Setenv("STATE_DIRECTORY", t.TempDir())
	w := weirtest.WeirToUpgrade(t, `
entryPoints: { web: { address: "127.0.0.1:8080" } }
providers: { ecs: { region: us-east-1, autoDiscoverClusters: true, exposedByDefault: false, refreshSeconds: 1 } }
`)
	awaitResponders(t, 8080, "blog", hostIP)
	awaitResponders(t, 8080, "shop", firstIP)
	second, secondIP := scaleUp()
	awaitResponders(t, 8080, "shop", firstIP, secondIP)

	denied.Store(true)
	defer denied.Store(false)
	weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(w.Log(), "AccessDeniedException") }, "the failure is logged")
	w.Signal(syscall.SIGUSR2)
	w.AwaitServing(w.PID())
	awaitResponders(t, 8080, "shop", firstIP, secondIP)
	denied.Store(false)

	m.ecs("StopTask", `{"cluster":"shop","task":%q}`, first)
	awaitResponders(t, 8080, "shop", secondIP)
	m.ecs("StopTask", `{"cluster":"shop","task":%q}`, second)
	awaitResponders(t, 8080, "shop", "404")
}

func testEC2(t *testing.T, subnet string, denied *atomic.Bool) {
	m := moto{t}
	first, firstIP := m.runInstance(subnet, "web")
	_, dnsIP := m.runInstance(subnet, "dns")
	weirtest.ServeUDPAt(t, dnsIP+":9000", func(netip.AddrPort, []byte) [][]byte { return [][]byte{[]byte("pong")} })
	m.call("POST /", "autoscaling", "", "Action=CreateLaunchConfiguration&LaunchConfigurationName=db&ImageId=ami-12c6146b&InstanceType=t3.micro")
	m.call("POST /", "autoscaling", "", "Action=CreateAutoScalingGroup&AutoScalingGroupName=db&LaunchConfigurationName=db&MinSize=1&MaxSize=1&VPCZoneIdentifier="+subnet)
	member := m.field(m.call("POST /", "autoscaling", "", "Action=DescribeAutoScalingGroups"), "InstanceId")

	t.Setenv("AWS_REGION", "us-east-1")
	const config = `
entryPoints: { web: { address: "127.0.0.1:8081" }, db: { address: "127.0.0.1:8082" }, dns: { address: "127.0.0.1:8083/udp" } }
http:
  routers: { web: { entryPoints: [web], rule: 'Host("web")', service: web } }
  services: { web: { loadBalancer: { discovery: { ec2: { tags: { Role: web }, port: 9000, interval: 1s } } } } }
tcp:
  routers: { db: { entryPoints: [db], rule: 'HostSNI("*")', service: db } }
  services: { db: { loadBalancer: { discovery: { ec2: { autoScalingGroup: db, port: 9000 } } } } }
udp:
  routers: { dns: { entryPoints: [dns], service: dns } }
  services: { dns: { loadBalancer: { discovery: { ec2: { tags: { Role: dns }, port: 9000 } } } } }
`
	w := weirtest.Weir(t, config)
	defer w.Kill() // a graceful stop would wait for the UDP flow
	awaitResponders(t, 8081, "web", firstIP)
	zone := m.field(m.ec2("DescribeInstances&InstanceId.1="+member), "availabilityZone")
	if _, backends := w.Get("/api/v1/backends"); !strings.Contains(backends, fmt.Sprintf(`"zone": %q`, zone)) {
		t.Errorf("got the servers %s, want them in the zone %s", backends, zone)
	}
	awaitResponders(t, 8082, "db", m.field(m.ec2("DescribeInstances&InstanceId.1="+member), "privateIpAddress"))
	weirtest.Eventually(t, time.Minute, func() bool { return roundTripOnce("udp", "127.0.0.1:8083", time.Second) == "pong" }, "UDP is forwarded")
	_, secondIP := m.runInstance(subnet, "web")
	awaitResponders(t, 8081, "web", firstIP, secondIP)

	denied.Store(true)
	defer denied.Store(false)
	weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(w.Log(), "AccessDeniedException") }, "the failure is logged")
	w.Reload(strings.Replace(config, `Host("web")`, `Host("www")`, 1))
	awaitResponders(t, 8081, "www", firstIP, secondIP)
	denied.Store(false)

	m.ec2("StopInstances&InstanceId.1=" + first)
	awaitResponders(t, 8081, "www", secondIP)
}

// testRoute53 orders a certificate for a name and its wildcard. moto has no name server, so the test copies its records to one.
func testRoute53(t *testing.T) {
	m := moto{t}
	zone := m.find(m.call("POST /2013-04-01/hostedzone", "route53", "", `<CreateHostedZoneRequest xmlns="https://route53.amazonaws.com/doc/2013-04-01/">`+
		`<Name>example.test.</Name><CallerReference>1</CallerReference></CreateHostedZoneRequest>`), `/hostedzone/(\w+)`)
	records := func() []string {
		sets := html.UnescapeString(m.call("GET /2013-04-01/hostedzone/"+zone+"/rrset", "route53", "", ""))
		return regexp.MustCompile(`"[\w-]{43}"`).FindAllString(sets, -1)
	}
	dns := weirtest.Knot(t, weirtest.DNSZone{Origin: "example.test", Records: "www A 127.0.0.1"})
	ca := weirtest.StartPebble(t, weirtest.PebbleOptions{DNS: dns.Addr})
	t.Setenv("LEGO_CA_CERTIFICATES", ca.CAFile)
	t.Setenv("AWS_POLLING_INTERVAL", "1")
	t.Setenv("AWS_ASSUME_ROLE_ARN", "arn:aws:iam::123456789012:role/dns")
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { secure: { address: "127.0.0.1:8443" } }
certificatesResolvers:
  ca: { acme: { caServer: %q, storage: %q, keyType: EC256, dnsChallenge: { provider: route53, resolvers: [%q], propagation: { disableANSChecks: true } } } }
http:
  routers: { shop: { rule: 'Host("example.test")', service: shop, tls: { certResolver: ca, domains: [{ main: example.test, sans: ["*.example.test"] }] } } }
  services: { shop: { loadBalancer: { servers: [{ url: "http://127.0.0.1:9000" }] } } }
`, ca.Directory, t.TempDir(), dns.Addr))
	weirtest.Eventually(t, time.Minute, func() bool { return len(records()) == 2 }, "Route 53 has both records")
	for _, value := range records() {
		weirtest.NSUpdate(t, dns.Addr, "zone example.test\nupdate add _acme-challenge.example.test. 1 TXT "+value)
	}
	weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(w.Log(), "certificate received") }, "the certificate is issued")
	if left := records(); len(left) > 0 {
		t.Errorf("records were not removed: %v", left)
	}
}

// awaitResponders waits until the responses for a host come from exactly these addresses, or have this status code.
func awaitResponders(t *testing.T, port int, host string, want ...string) {
	t.Helper()
	slices.Sort(want)
	weirtest.Await(t, time.Minute, func() string {
		var got []string
		for range 12 {
			resp, err := http.DefaultClient.Do(&http.Request{URL: &url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", port)}, Host: host, Close: true})
			if err != nil {
				return err.Error()
			}
			body, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				body = fmt.Append(nil, resp.StatusCode)
			}
			got = append(got, string(body))
		}
		if got = slices.Compact(slices.Sorted(slices.Values(got))); !slices.Equal(got, want) {
			return fmt.Sprintf("%s: responses from %v, want %v", host, got, want)
		}
		return ""
	})
}

const motoAddr = "127.0.0.1:5000"

// moto sends a test's own requests to moto, which takes the service from the signature but does not verify it.
type moto struct{ t *testing.T }

func (m moto) call(request, service, target, body string) string {
	m.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequest(method, "http://"+motoAddr+path, strings.NewReader(body))
	if err != nil {
		m.t.Fatal(err)
	}
	if service != "" {
		req.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/"+service+"/aws4_request, SignedHeaders=host, Signature=0")
	}
	if target != "" {
		req.Header.Set("X-Amz-Target", target)
		req.Header.Set("Content-Type", "application/x-amz-json-1.1")
	} else if path == "/" {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		m.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode/100 != 2 {
		m.t.Fatalf("%s %s %s: %s, %v\n%s", request, target, body, resp.Status, err, text)
	}
	return string(text)
}

func (m moto) ec2(action string) string {
	m.t.Helper()
	return m.call("POST /", "ec2", "", "Version=2016-11-15&Action="+action)
}

func (m moto) ecs(action, format string, args ...any) string {
	m.t.Helper()
	return m.call("POST /", "ecs", "AmazonEC2ContainerServiceV20141113."+action, fmt.Sprintf(format, args...))
}

func (m moto) runInstance(subnet, role string) (id, ip string) {
	m.t.Helper()
	text := m.ec2("RunInstances&ImageId=ami-12c6146b&MinCount=1&MaxCount=1&SubnetId=" + subnet +
		"&TagSpecification.1.ResourceType=instance&TagSpecification.1.Tag.1.Key=Role&TagSpecification.1.Tag.1.Value=" + role)
	return m.field(text, "instanceId"), m.field(text, "privateIpAddress")
}

// field returns the content of the first XML element with a name.
func (m moto) field(text, name string) string {
	m.t.Helper()
	return m.find(text, "<"+name+">([^<]+)<")
}

func (m moto) find(text, pattern string) string {
	m.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		m.t.Fatalf("no %s in %s", pattern, text)
	}
	return match[1]
}
