package account

import (
	"fmt"
	"slices"

	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// maxServers limits query.Servers.
const maxServers = 256

// addServers lets a node recognize the service if it has another name there, as during a rename.
func (q *query) addServers(v *topology.View) {
	for _, b := range v.Backends {
		selected := !q.Backend.IsValid() || q.Backend == b.Backend.Addr()
		if selected && b.Service.Matches(q.Filter.Service, q.Filter.Protocol) && len(q.Servers) < maxServers {
			q.Servers = append(q.Servers, b.Backend.Addr())
		}
	}
}

// checkService returns an error if this node lacks the service, but uses its servers under another name.
func (q query) checkService(v *topology.View) (err error) {
	if len(q.Servers) == 0 {
		return nil
	}
	uncounted := v.Plan.UncountedServices()
	for _, b := range v.Backends {
		if b.Service.Matches(q.Filter.Service, q.Filter.Protocol) {
			return nil
		}
		inUse := b.Backend.Active() > 0 || uncounted[b.Service]
		if err == nil && inUse && slices.Contains(q.Servers, b.Backend.Addr()) {
			err = fmt.Errorf("it has no service %s, but its service %s has connections to %s: run the command there too",
				q.Filter.Service, b.Service.Name, upstream.Show(b.Backend.Addr()))
		}
	}
	return err
}
