package loadbalancer

import (
	"encoding/json"
	"net/netip"
	"strings"
	"syscall"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

// addressSection holds the items that describe addresses. As items, they are saved with the provider's result, and take
// effect together with their entrypoints.
const addressSection = "cluster.addresses."

// Address is an address to announce. Saved results contain its JSON.
type Address struct {
	IP         netip.Addr `json:"ip"`
	Translated []Port     `json:"translated,omitempty"` // the ports that kube-proxy serves
	Ineligible string     `json:"ineligible,omitempty"` // why this node must not announce the address
	Reluctant  bool       `json:"reluctant,omitempty"`  // other nodes should be preferred
	Closed     []Port     `json:"closed,omitempty"`     // the ports whose source ranges kube-proxy does not enforce
	Refused    []Port     `json:"refused,omitempty"`    // the translated ports without endpoints
	Unassigned bool       `json:"unassigned,omitempty"` // no Service at the address is in proxy mode
	Node       NodeState  `json:"node,omitzero"`
}

// NodeState describes the Node that this process runs on.
type NodeState struct {
	IP                 netip.Addr `json:"ip"`
	Leaving            bool       `json:"leaving,omitempty"` // it is cordoned or not ready
	NetworkUnavailable bool       `json:"networkUnavailable,omitempty"`
}

// Port is a port of an IP protocol.
type Port struct {
	Protocol uint8  `json:"protocol"`
	Number   uint16 `json:"number"`
}

var protocols = map[string]uint8{"TCP": syscall.IPPROTO_TCP, "UDP": syscall.IPPROTO_UDP, "SCTP": syscall.IPPROTO_SCTP}

func portOf(protocol string, number uint16) Port { return Port{protocols[protocol], number} }

func (a Address) item(from string) provider.Item {
	text, _ := json.Marshal(a) // cannot fail
	value := map[string]any{"json": string(text)}
	return provider.Item{Path: qualified(addressSection + a.IP.String()), From: from, Value: value}
}

func qualified(name string) string { return name + "@" + objectid.LoadBalancer }

// IsAddress reports whether the item with a path is an Address instead of an object of the configuration.
func IsAddress(path string) bool {
	return strings.HasPrefix(path, addressSection) && objectid.FromLoadBalancer(path)
}

// DecodeAddress decodes the value of such an item. ok is false if it comes from a saved result that has expired.
func DecodeAddress(value any) (a Address, ok bool) {
	fields := dynamic.AsTree(value)
	err := json.Unmarshal([]byte(fields.Text("json")), &a)
	return a, err == nil && fields[provider.FaultKey] == nil
}
