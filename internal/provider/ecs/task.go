package ecs

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/ecs/types"

	"github.com/weirlb/weir/internal/provider"
)

type task struct {
	types.Task
	definition *types.TaskDefinition
}

// objects returns the task's containers. host is the address of its instance, if that is known.
func (t *task) objects(host netip.Addr, healthyOnly bool) (all []provider.Object) {
	addr := host
	if t.definition.NetworkMode == types.NetworkModeAwsvpc {
		addr = t.ownAddress()
	}
	for _, c := range t.Containers {
		name, definitions := sdk.ToString(c.Name), t.definition.ContainerDefinitions
		i := slices.IndexFunc(definitions, func(d types.ContainerDefinition) bool { return sdk.ToString(d.Name) == name })
		if i < 0 { // AWS has added the container, as for Service Connect or GuardDuty
			continue
		}
		o := provider.Object{
			Name:   fmt.Sprintf("container %s of task %s", name, resourceID(sdk.ToString(t.TaskArn))),
			Base:   provider.Normalized(sdk.ToString(t.Group) + "-" + name),
			Labels: definitions[i].DockerLabels, Created: sdk.ToTime(t.CreatedAt), Waiting: t.whyNotReady(&c, healthyOnly),
		}
		if addr.IsValid() {
			o.Networks, o.Ports = []provider.Network{{Addr: addr}}, t.ports(&c, &definitions[i], addr)
		} else {
			o.Waiting = cmp.Or(o.Waiting, "it has no address, or its instance is not running")
		}
		o.Ready = o.Waiting == ""
		all = append(all, o)
	}
	return all
}

// whyNotReady returns why a container gets no requests, or "" if it does.
func (t *task) whyNotReady(c *types.Container, healthyOnly bool) string {
	switch status := sdk.ToString(t.LastStatus); {
	case status != "RUNNING":
		return "its task is " + strings.ToLower(status)
	case sdk.ToString(c.LastStatus) == "STOPPED":
		return "it has stopped"
	case t.HealthStatus == types.HealthStatusUnhealthy || c.HealthStatus == types.HealthStatusUnhealthy:
		return "a health check fails"
	case healthyOnly && t.HealthStatus != types.HealthStatusHealthy:
		return "its task has not passed a health check, and healthyTasksOnly is set"
	}
	return ""
}

// ownAddress returns the address of the task's network interface, preferably IPv4. It is invalid if there is none.
func (t *task) ownAddress() netip.Addr {
	var v4, v6 *string
	for _, c := range t.Containers {
		for _, n := range c.NetworkInterfaces {
			v4, v6 = cmp.Or(v4, n.PrivateIpv4Address), cmp.Or(v6, n.Ipv6Address)
		}
	}
	for _, a := range t.Attachments {
		for _, detail := range a.Details {
			if sdk.ToString(detail.Name) == "privateIPv4Address" {
				v4 = cmp.Or(v4, detail.Value)
			}
		}
	}
	addr, _ := netip.ParseAddr(cmp.Or(sdk.ToString(v4), sdk.ToString(v6)))
	return addr
}

// ports returns the ports of a container, each with the address at which it is reachable.
func (t *task) ports(c *types.Container, d *types.ContainerDefinition, addr netip.Addr) (all []provider.Port) {
	add := func(inner, outer *int32, protocol types.TransportProtocol) {
		p := provider.Port{
			Number: uint16(sdk.ToInt32(inner)), UDP: protocol == types.TransportProtocolUdp,
			Host: netip.AddrPortFrom(addr, uint16(sdk.ToInt32(outer))), Public: true,
		}
		known := slices.ContainsFunc(all, func(o provider.Port) bool { return o.Number == p.Number && o.UDP == p.UDP })
		if p.Number != 0 && p.Host.Port() != 0 && !known {
			all = append(all, p)
		}
	}
	for _, b := range c.NetworkBindings {
		add(b.ContainerPort, b.HostPort, b.Protocol)
	}
	for _, m := range d.PortMappings {
		if mode := t.definition.NetworkMode; mode == types.NetworkModeAwsvpc || mode == types.NetworkModeHost {
			m.HostPort = m.ContainerPort
		}
		add(m.ContainerPort, m.HostPort, m.Protocol)
	}
	return all
}
