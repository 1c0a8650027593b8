package aws

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"slices"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
)

// AddressMover moves addresses to a network interface in EC2. Its methods change only what is not yet as wanted, and do
// not retry. It is not safe for concurrent use.
type AddressMover struct {
	Region         string
	Interface      string   // ID; empty means the primary interface of this instance
	PrivateAddress string   // for ElasticIP; empty means the primary address of the interface
	RouteTables    []string // IDs, for Route

	config *sdk.Config // nil after a failure, because files with credentials may have changed
}

// ElasticIP associates an Elastic IP with the interface.
func (m *AddressMover) ElasticIP(ctx context.Context, ip netip.Addr) error {
	var found struct {
		Allocation string `xml:"addressesSet>item>allocationId"`
		Interface  string `xml:"addressesSet>item>networkInterfaceId"`
		Private    string `xml:"addressesSet>item>privateIpAddress"`
	}
	switch err := m.call(ctx, "DescribeAddresses", &found, "PublicIp.1", ip.String()); {
	case err != nil:
		return err
	case found.Allocation == "":
		return fmt.Errorf("%s is not an Elastic IP of this account and region", ip)
	case found.Interface == m.Interface && (m.PrivateAddress == "" || found.Private == m.PrivateAddress):
		return nil
	}
	return m.change(ctx, "AssociateAddress",
		"AllocationId", found.Allocation, "PrivateIpAddress", m.PrivateAddress, "AllowReassociation", "true")
}

// SecondaryIP assigns a secondary private IPv4 address to the interface.
func (m *AddressMover) SecondaryIP(ctx context.Context, ip netip.Addr) error {
	if err := m.prepare(ctx); err != nil {
		return err
	}
	var found struct {
		Addresses []string `xml:"networkInterfaceSet>item>privateIpAddressesSet>item>privateIpAddress"`
	}
	err := m.call(ctx, "DescribeNetworkInterfaces", &found, "NetworkInterfaceId.1", m.Interface)
	if err != nil || slices.Contains(found.Addresses, ip.String()) {
		return err
	}
	return m.change(ctx, "AssignPrivateIpAddresses", "PrivateIpAddress.1", ip.String(), "AllowReassignment", "true")
}

// Route routes an address to the interface in all route tables.
func (m *AddressMover) Route(ctx context.Context, ip netip.Addr) (err error) {
	for _, table := range m.RouteTables {
		err = errors.Join(err, m.route(ctx, table, netip.PrefixFrom(ip, ip.BitLen())))
	}
	return err
}

func (m *AddressMover) route(ctx context.Context, table string, to netip.Prefix) error {
	var found struct {
		Routes []struct {
			IPv4      netip.Prefix `xml:"destinationCidrBlock"`
			IPv6      netip.Prefix `xml:"destinationIpv6CidrBlock"`
			Interface string       `xml:"networkInterfaceId"`
		} `xml:"routeTableSet>item>routeSet>item"`
	}
	if err := m.call(ctx, "DescribeRouteTables", &found, "RouteTableId.1", table); err != nil {
		return err
	}
	action, destination := "CreateRoute", "DestinationCidrBlock"
	if to.Addr().Is6() {
		destination = "DestinationIpv6CidrBlock"
	}
	for _, r := range found.Routes {
		switch {
		case r.IPv4 != to && r.IPv6 != to:
		case r.Interface == m.Interface:
			return nil
		default:
			action = "ReplaceRoute"
		}
	}
	return m.change(ctx, action, "RouteTableId", table, destination, to.String())
}

// change is call for an action that has the interface as its target.
func (m *AddressMover) change(ctx context.Context, action string, params ...string) error {
	return m.call(ctx, action, new(struct{}), append(params, "NetworkInterfaceId", m.Interface)...)
}

// call calls an action of EC2. params has names and values in turn; empty values are omitted.
func (m *AddressMover) call(ctx context.Context, action string, result any, params ...string) error {
	if err := m.prepare(ctx); err != nil {
		return err
	}
	form := url.Values{"Action": {action}, "Version": {"2016-11-15"}}
	for pair := range slices.Chunk(params, 2) {
		if pair[1] != "" {
			form.Set(pair[0], pair[1])
		}
	}
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	c := *m.config
	c.HTTPClient, c.RetryMaxAttempts = closingClient{c.HTTPClient}, 1
	text, err := call(ctx, c, "ec2", header, []byte(form.Encode()))
	if err == nil {
		err = xml.Unmarshal(text, result)
	}
	if err != nil {
		m.config = nil
		return fmt.Errorf("ec2:%s: %w", action, err)
	}
	return nil
}

// closingClient keeps no idle connections, which break when an Elastic IP changes the instance's public address.
type closingClient struct{ sdk.HTTPClient }

func (c closingClient) Do(req *http.Request) (*http.Response, error) {
	req.Close = true
	return c.HTTPClient.Do(req)
}

// prepare loads the SDK's configuration and finds the interface, unless that has been done.
func (m *AddressMover) prepare(ctx context.Context) error {
	if m.config != nil {
		return nil
	}
	c, err := Load(ctx, Options{Region: m.Region})
	if err != nil {
		return err
	}
	if m.Interface == "" {
		mac, err := metadata(ctx, c, "mac")
		if err == nil {
			m.Interface, err = metadata(ctx, c, "network/interfaces/macs/"+mac+"/interface-id")
		}
		if err != nil {
			return fmt.Errorf("the network interface is unknown: set networkInterface (instance metadata: %w)", err)
		}
	}
	m.config = &c
	return nil
}

// metadata returns a single word from the instance metadata.
func metadata(ctx context.Context, c sdk.Config, path string) (word string, err error) {
	out, err := imds.NewFromConfig(c).GetMetadata(ctx, &imds.GetMetadataInput{Path: path})
	if err != nil {
		return "", err
	}
	defer out.Content.Close()
	_, err = fmt.Fscan(io.LimitReader(out.Content, 256), &word)
	return word, err
}
