package rollout

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/announce"
)

// minExposure is how long a virtual IP must stay on a trial node, unless half the trial is shorter. An address whose
// services the new configuration removes moves later than that.
const minExposure = 4 * time.Second

// formerOwners holds the owners of the virtual IPs from before the choice of the trial nodes.
type formerOwners map[netip.Addr]announce.Owner

// check returns an error if clients have left the nodes of a trial too early to test the configuration.
func (before formerOwners) check(after map[netip.Addr]announce.Owner, nodes []string, trial time.Duration, end time.Time) error {
	exposed := end.Add(min(trial/2, minExposure) - trial)
	for ip, owner := range after {
		from := before[ip].Node
		if slices.Contains(nodes, from) && !slices.Contains(nodes, owner.Node) && owner.Since.Before(exposed) {
			return fmt.Errorf("rolled back, because the virtual IP %s left node %s before its clients had tested the "+
				"configuration there: try again", ip, from)
		}
	}
	return nil
}

// changesVirtualIPs reports whether a new configuration may move addresses on purpose.
func changesVirtualIPs(before, after *config.Config) bool {
	return before.Cluster == nil || after.Cluster == nil || !reflect.DeepEqual(before.Cluster.Addresses, after.Cluster.Addresses)
}
