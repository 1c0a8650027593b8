package consul

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/provider"
)

// instance is an instance of a service, as Consul's API returns it.
type instance struct {
	Node    node
	Service registration
	Checks  []check // of the instance and of its node
}

type node struct {
	Node    string // its name
	Address string
}

type registration struct {
	Service string // its name
	Kind    string
	ID      string // unique only within its node
	Address string // empty means the node's address
	Tags    []string
	Port    int
	Ports   []struct {
		Port    int
		Default bool
	}
	CreateIndex uint64
}

type check struct {
	Node      string
	ServiceID string // empty for a node check
	CheckID   string
	Status    string
}

// object converts the instance. It returns false if the instance is not selected.
func (i *instance) object(service string, options *Options) (provider.Object, bool) {
	// These kinds accept only Connect's mTLS, and a sidecar inherits the tags of its service.
	if slices.Contains([]string{"connect-proxy", "mesh-gateway", "terminating-gateway"}, i.Service.Kind) {
		return provider.Object{}, false
	}
	o, ok := options.Tags.Object(service, i.Service.Tags)
	if !ok {
		return o, false
	}
	o.Name = fmt.Sprintf("service %s on %s", cmp.Or(i.Service.ID, service), i.Node.Node)
	if state := worst(i.Checks); slices.Contains(options.Healthy, state) {
		o.Ready = true
	} else {
		o.Waiting = "a check is " + state
	}
	if options.Tags.Flag(&o, "connect", options.ConnectByDefault) {
		// A direct connection would bypass the intentions and the encryption of Connect.
		o.Ready, o.Waiting = false, "it uses Consul Connect, which weir does not support"
	}
	o.Created = time.Unix(int64(i.Service.CreateIndex), 0) // only the order matters
	o.SetAddress(cmp.Or(i.Service.Address, i.Node.Address), i.port())
	return o, true
}

func (i *instance) port() int {
	for _, p := range i.Service.Ports {
		if p.Default {
			return p.Port
		}
	}
	return i.Service.Port
}

// states lists the states of a check, from best to worst.
var states = []string{"passing", "warning", "critical", "maintenance"}

// worst returns the worst state of the checks. An unknown state is worse than any other.
func worst(checks []check) string {
	state := states[0]
	for _, c := range checks {
		if c.CheckID == "_node_maintenance" || strings.HasPrefix(c.CheckID, "_service_maintenance:") {
			c.Status = "maintenance"
		}
		if i := slices.Index(states, c.Status); i < 0 {
			return c.Status
		} else if i > slices.Index(states, state) {
			state = c.Status
		}
	}
	return state
}
