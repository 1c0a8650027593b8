package aws

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
)

// Instance is a machine. Addresses that it does not have are invalid.
type Instance struct {
	ID      string     `xml:"instanceId" json:"InstanceId"`
	Private netip.Addr `xml:"privateIpAddress" json:"IPAddress"`
	Public  netip.Addr `xml:"ipAddress" json:"-"`
	IPv6    netip.Addr `xml:"ipv6Address" json:"-"`
	Zone    string     `xml:"placement>availabilityZone" json:"-"`
}

// Filters are the filters of EC2's DescribeInstances, such as tag:role. An instance must match one value of each.
type Filters map[string][]string

// RunningInstances returns the running EC2 instances that match the filters.
func RunningInstances(ctx context.Context, c sdk.Config, filters Filters) ([]Instance, error) {
	form := url.Values{
		"Action": {"DescribeInstances"}, "Version": {"2016-11-15"}, "MaxResults": {"1000"},
		"Filter.1.Name": {"instance-state-name"}, "Filter.1.Value.1": {"running"},
	}
	for i, name := range slices.Sorted(maps.Keys(filters)) {
		form.Set(fmt.Sprintf("Filter.%d.Name", i+2), name)
		for j, value := range filters[name] {
			form.Set(fmt.Sprintf("Filter.%d.Value.%d", i+2, j+1), value)
		}
	}
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	var all []Instance
	err := Pages(func(token *string) (*string, error) {
		if token != nil {
			form.Set("NextToken", *token)
		}
		text, err := call(ctx, c, "ec2", header, []byte(form.Encode()))
		if err != nil {
			return nil, err
		}
		var page struct {
			XMLName   xml.Name   `xml:"DescribeInstancesResponse"`
			Instances []Instance `xml:"reservationSet>item>instancesSet>item"`
			Next      *string    `xml:"nextToken"`
		}
		err = xml.Unmarshal(text, &page)
		all = append(all, page.Instances...)
		return page.Next, err
	})
	if err != nil {
		return nil, fmt.Errorf("ec2:DescribeInstances: %w", err)
	}
	return all, nil
}

// ManagedInstances returns machines that are registered with Systems Manager, given at most 100 IDs.
func ManagedInstances(ctx context.Context, c sdk.Config, ids []string) ([]Instance, error) {
	request := map[string]any{"MaxResults": 50, "Filters": []any{map[string]any{"Key": "InstanceIds", "Values": ids}}}
	header := http.Header{
		"Content-Type": {"application/x-amz-json-1.1"}, "X-Amz-Target": {"AmazonSSM.DescribeInstanceInformation"},
	}
	var all []Instance
	err := Pages(func(token *string) (*string, error) {
		if token != nil {
			request["NextToken"] = *token
		}
		body, _ := json.Marshal(request) // strings and numbers can always be encoded
		text, err := call(ctx, c, "ssm", header, body)
		if err != nil {
			return nil, err
		}
		var page struct {
			InstanceInformationList []Instance
			NextToken               *string
		}
		err = json.Unmarshal(text, &page)
		all = append(all, page.InstanceInformationList...)
		return page.NextToken, err
	})
	if err != nil {
		return nil, fmt.Errorf("ssm:DescribeInstanceInformation: %w", err)
	}
	return all, nil
}

// InstanceLister returns a function that calls [RunningInstances]. The function loads the SDK's configuration at its
// first call and after a failure, because files with credentials may have changed. It is not safe for concurrent use.
func InstanceLister(o Options, filters Filters) func(context.Context) ([]Instance, error) {
	var c sdk.Config
	var loaded bool
	return func(ctx context.Context) (all []Instance, err error) {
		if !loaded {
			if c, err = Load(ctx, o); err != nil {
				return nil, err
			}
		}
		all, err = RunningInstances(ctx, c, filters)
		loaded = err == nil
		return all, err
	}
}
