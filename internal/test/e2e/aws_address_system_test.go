//go:build system

package e2e_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// testAWSAddresses takes an address of each type away from another network interface.
func testAWSAddresses(t *testing.T, vpc, subnet string, denied *atomic.Bool) {
	m := moto{t}
	newInterface := func() string { return m.field(m.ec2("CreateNetworkInterface&SubnetId="+subnet), "networkInterfaceId") }
	own, other := newInterface(), newInterface()
	table, elastic := m.field(m.ec2("CreateRouteTable&VpcId="+vpc), "routeTableId"), "198.51.100.7"
	allocation := m.field(m.ec2("AllocateAddress&Domain=vpc&Address="+elastic), "allocationId")
	m.ec2("AssociateAddress&AllocationId=" + allocation + "&NetworkInterfaceId=" + other)
	m.ec2("AssignPrivateIpAddresses&PrivateIpAddress.1=10.1.0.200&NetworkInterfaceId=" + other)
	m.ec2("CreateRoute&DestinationCidrBlock=192.0.2.10/32&RouteTableId=" + table + "&NetworkInterfaceId=" + other)

	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "60")
		fmt.Fprint(w, map[string]string{
			"/latest/api/token": "token", "/latest/meta-data/mac": "02:00:00:00:00:01",
			"/latest/meta-data/network/interfaces/macs/02:00:00:00:00:01/interface-id": own,
		}[r.URL.Path])
	}))
	defer metadata.Close()
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", metadata.URL)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "false")
	t.Setenv("AWS_REGION", "us-east-1")
	t.Setenv("STATE_DIRECTORY", t.TempDir())

	denied.Store(true)
	defer denied.Store(false)
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { web: { address: ":8084" } }
cluster:
  name: aws
  bind: 127.0.0.1:7946
  addresses:
    - { address: %s, driver: { aws: { type: elasticIP } } }
    - { address: 10.1.0.200, driver: { aws: { type: secondaryIP } } }
    - { address: 192.0.2.10, with: "2001:db8::10", driver: { aws: { type: route, routeTables: [%s] } } }
`, elastic, table))
	acquired := func() int { return strings.Count(w.Log(), "its driver has acquired it") }
	weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(w.Log(), "AccessDenied") }, "a call fails")
	if acquired() > 0 {
		t.Error("the node owns an address without permission")
	}
	denied.Store(false)
	weirtest.Eventually(t, time.Minute, func() bool { return acquired() == 3 }, "the node owns all addresses")
	m.find(m.ec2("DescribeAddresses&PublicIp.1="+elastic), "("+own+")")
	m.find(m.ec2("DescribeNetworkInterfaces&NetworkInterfaceId.1="+own), "(>10.1.0.200<)")
	m.find(m.ec2("DescribeRouteTables&RouteTableId.1="+table), "(?s)("+own+".*){2}")
}
