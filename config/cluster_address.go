package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/objectid"
)

// virtualIPs returns cluster.addresses, or nil without a cluster.
func (c *Config) virtualIPs() []ClusterAddress {
	if c.Cluster == nil {
		return nil
	}
	return c.Cluster.Addresses
}

// AddressDriver makes the network deliver a virtual IP to this node. One of Command, Webhook, AWS and Hetzner is set.
type AddressDriver struct {
	Command  []string       `yaml:"command" secret:"all" doc:"Program and arguments to run, without a shell. WEIR_ACTION is acquire or release, WEIR_ADDRESS is the virtual IP, and WEIR_NODE is the node's name. The program must be safe to repeat."`
	Webhook  *WebhookDriver `yaml:"webhook" doc:"Posts the action, the virtual IP and the node's name as JSON. The request must be safe to repeat."`
	AWS      *AWSDriver     `yaml:"aws" doc:"Moves an Elastic IP, a secondary private address or a route in Amazon EC2."`
	Hetzner  *HetznerDriver `yaml:"hetzner" doc:"Moves a floating IP in Hetzner Cloud."`
	Timeout  Duration       `yaml:"timeout" min:"1ms" doc:"Timeout of one attempt."`
	Interval Duration       `yaml:"interval" min:"1s" doc:"Longest time until the owner acquires the virtual IP again, which reverts changes that others have made."`
}

// WebhookDriver posts to a URL.
type WebhookDriver struct {
	URL     string            `yaml:"url" need:"true" secret:"url" doc:"URL of the POST request. Any status other than 2xx is a failure."`
	Headers map[string]string `yaml:"headers" secret:"all" doc:"Additional request headers, such as Authorization."`
}

// AWSDriver moves an address in Amazon EC2.
type AWSDriver struct {
	Type             string   `yaml:"type" need:"true" enum:"elasticIP|secondaryIP|route" doc:"Kind of the virtual IP: an Elastic IP, a secondary private IPv4 address in the nodes' subnet, or an address outside the VPC's range that gets a route."`
	RouteTables      []string `yaml:"routeTables" secret:"no" doc:"IDs of the route tables to update. Required for the type route."`
	NetworkInterface string   `yaml:"networkInterface" secret:"no" doc:"ID of this node's network interface. Default: the instance's primary interface."`
	PrivateAddress   string   `yaml:"privateAddress" secret:"no" doc:"Private address of this node that the Elastic IP maps to. Default: the interface's primary address."`
	Region           string   `yaml:"region" secret:"no" doc:"AWS region. Default: the region in the environment or the AWS profile, or else the EC2 instance's region."`
}

// HetznerDriver moves a floating IP in Hetzner Cloud.
type HetznerDriver struct {
	TokenFile string `yaml:"tokenFile" need:"true" secret:"no" doc:"File that contains an API token with write permission. weir reads the file for each attempt."`
	Server    int    `yaml:"server" min:"1" doc:"ID of this node's server. Default: the ID from the metadata service."`
}

func (d *AddressDriver) setDefaults() {
	d.Timeout, d.Interval = Duration(20*time.Second), Duration(time.Minute)
}

func (d *AddressDriver) check(c *checker, at string, a ClusterAddress) {
	if d == nil || c.brokenWithin(at) {
		return
	}
	switch {
	case !exactlyOne(len(d.Command) > 0, d.Webhook != nil, d.AWS != nil, d.Hetzner != nil):
		c.fail(at, "needs exactly one of command, webhook, aws and hetzner", "")
	case d.Webhook != nil:
		c.webURL(at+".webhook.url", d.Webhook.URL)
		c.headers(at+".webhook.headers", d.Webhook.Headers)
	case d.AWS != nil:
		d.AWS.check(c, at+".aws", a)
	}
	c.command(at+".command", d.Command)
}

func exactlyOne(set ...bool) bool {
	i := slices.Index(set, true)
	return i >= 0 && !slices.Contains(set[i+1:], true)
}

func (d *AWSDriver) check(c *checker, at string, a ClusterAddress) {
	checkRegion(c, at, d.Region)
	private, _ := netip.ParseAddr(d.PrivateAddress)
	sameTarget := func(other ClusterAddress) bool {
		if other.Address == a.Address || other.Driver == nil || other.Driver.AWS == nil {
			return false
		}
		o := other.Driver.AWS
		return o.Type == d.Type && o.NetworkInterface == d.NetworkInterface && o.PrivateAddress == d.PrivateAddress
	}
	switch {
	case d.Type == "route" && len(d.RouteTables) == 0:
		c.fail(at+".routeTables", "missing", "list the route tables of the clients' subnets")
	case d.Type != "route" && len(d.RouteTables) > 0:
		c.fail(at+".routeTables", "has no effect for type "+d.Type, "only for type route")
	case d.Type != "route" && strings.Contains(a.Address+strings.Join(a.With, ""), ":"):
		c.fail(at+".type", d.Type+" supports only IPv4", "use type: route")
	case d.PrivateAddress != "" && d.Type != "elasticIP":
		c.fail(at+".privateAddress", "has no effect for type "+d.Type, "only for type elasticIP")
	case d.PrivateAddress != "" && !private.Is4():
		c.failf(at+".privateAddress", "%q is not an IPv4 address", abbreviated(d.PrivateAddress))
	case d.Type == "elasticIP" && (len(a.With) > 0 || slices.ContainsFunc(c.cfg.virtualIPs(), sameTarget)):
		c.fail(at, "maps several Elastic IPs to one private address, where they would replace each other",
			"give each Elastic IP its own entry and its own privateAddress")
	}
}

// AddressCondition is a condition for having a virtual IP. One of Interface, Host, Service and Command is set.
type AddressCondition struct {
	Interface string   `yaml:"interface" secret:"no" doc:"Network interface that must be up and have a carrier."`
	Host      string   `yaml:"host" secret:"no" doc:"IP address that must respond to ping, or host:port that must accept a TCP connection."`
	Service   string   `yaml:"service" secret:"no" doc:"Name of a TCP, UDP or HTTP service that must have a usable server."`
	Command   []string `yaml:"command" secret:"all" doc:"Program and arguments. The program runs without a shell, and must exit with status 0."`
	Interval  Duration `yaml:"interval" min:"10ms" doc:"Time between checks."`
	Timeout   Duration `yaml:"timeout" min:"1ms" doc:"Timeout of one check of host or command."`
	Fall      int      `yaml:"fall" min:"1" max:"1000" doc:"Number of consecutive failed checks after which the condition has failed."`
	Rise      int      `yaml:"rise" min:"1" max:"1000" doc:"Number of consecutive successful checks after which the condition is met again."`

	Penalty int `yaml:"penalty" json:",omitzero" min:"1" max:"255" doc:"Keeps the node eligible while the condition fails. The virtual IP moves to the node whose failed conditions have the lowest sum of penalties. Default: a failure excludes the node."`
}

func (t *AddressCondition) setDefaults() {
	*t = AddressCondition{Interval: Duration(time.Second), Timeout: Duration(time.Second), Fall: 2, Rise: 2}
}

// maxConditions is the limit for one virtual IP. It also bounds how many of their commands run at once.
const maxConditions = 8

func checkConditions(c *checker, at string, all []AddressCondition) {
	if len(all) > maxConditions {
		c.failf(at, "more than %d conditions", maxConditions)
	}
	for i := range all {
		all[i].check(c, fmt.Sprintf("%s[%d]", at, i))
	}
}

func (t *AddressCondition) check(c *checker, at string) {
	t.Service = objectid.Named(t.Service).Key()
	defined := func(protocol string) bool { return c.asWritten(protocol+".services", t.Service) != nil }
	switch _, notIP := netip.ParseAddr(t.Host); {
	case c.brokenWithin(at):
	case !exactlyOne(t.Interface != "", t.Host != "", t.Service != "", len(t.Command) > 0):
		c.fail(at, "needs exactly one of interface, host, service and command", "give each condition its own entry")
	case t.Host != "" && notIP != nil:
		c.hostPort(at+".host", t.Host)
	case t.Service != "" && !objectid.HasProvider(t.Service) && !c.partial && !slices.ContainsFunc(protocols, defined):
		c.failf(at+".service", "no %q in tcp.services, udp.services or http.services", abbreviated(t.Service))
	}
	c.command(at+".command", t.Command)
}

// AddressNotification is a command that runs when this node's state for a virtual IP changes.
type AddressNotification struct {
	Command []string `yaml:"command" need:"true" secret:"all" doc:"Program and arguments to run, without a shell. WEIR_STATE is the new state, WEIR_ADDRESS is the virtual IP, and WEIR_NODE is the node's name."`
	When    []string `yaml:"when" secret:"no" doc:"States for which the command runs: owner, standby, fault and stopped. Default: all states."`
	Timeout Duration `yaml:"timeout" min:"1ms" doc:"Time after which the command is killed."`
}

func (n *AddressNotification) setDefaults() { n.Timeout = Duration(time.Minute) }

const maxNotifications = 8

func checkNotifications(c *checker, at string, all []AddressNotification) {
	if len(all) > maxNotifications {
		c.failf(at, "more than %d commands", maxNotifications)
	}
	for i, n := range all {
		here := fmt.Sprintf("%s[%d]", at, i)
		c.command(here+".command", n.Command)
		c.listed(here+".when", n.When, []string{"owner", "standby", "fault", "stopped"}, "state")
	}
}
