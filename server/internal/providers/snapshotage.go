package providers

import (
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/provider"
)

// addressMaxAge is how long the saved addresses of containers, pods and tasks are trusted. Their orchestrator gives free addresses to other
// workloads, so a public router could lead to a private server.
const addressMaxAge = 10 * time.Minute

// isWithin reports whether a saved time is at most maxAge ago. A time in the future means that the clock is wrong and the age unknown.
func isWithin(saved, now time.Time, maxAge time.Duration) bool {
	return now.Sub(saved) <= maxAge && saved.Sub(now) < time.Minute
}

// addressesHold reports whether addresses that were valid at a time are unlikely to have been reassigned. A reboot reassigns all of them.
func addressesHold(saved, now time.Time) bool {
	var system syscall.Sysinfo_t
	if syscall.Sysinfo(&system) != nil {
		return false
	}
	return isWithin(saved, now, min(addressMaxAge, time.Duration(system.Uptime)*time.Second))
}

// limitRestored reduces the restored results to what their age justifies.
func (p *Manager) limitRestored(plans []providerPlan, maxAge time.Duration, now time.Time) (expired []string) {
	p.answering.Lock()
	defer p.answering.Unlock()
	for _, plan := range plans {
		saved := p.found.Load().of(plan.name)
		if saved == nil {
			continue
		}
		limited := *saved
		switch {
		case !isWithin(saved.answered, now, maxAge):
			limited.content, limited.expired = newFoundObjects(plan.name, blockersOf(saved.content.items), nil, nil), true
			expired = append(expired, plan.name)
		case !plan.fixedAddresses:
			limited.content, limited.withheld = newFoundObjects(plan.name, withoutServers(saved.content.items), nil, nil), saved.content
		}
		p.replace(saved, &limited)
	}
	return expired
}

// withoutServers returns items whose services have no servers.
func withoutServers(items []provider.Item) []provider.Item {
	items = slices.Clone(items)
	for i := range items {
		service, _ := items[i].Value.(map[string]any)
		kind := keyLike(service, "loadBalancer")
		if balancer, ok := service[kind].(map[string]any); ok {
			service, balancer = maps.Clone(service), maps.Clone(balancer)
			service[kind], balancer[keyLike(balancer, "servers")] = balancer, []any{}
			items[i].Value, items[i].Else = service, nil
		}
	}
	return items
}

// blockersOf returns items that are all invalid. Nothing of them is served, but routers that restrict access keep their requests from others.
func blockersOf(items []provider.Item) (blockers []provider.Item) {
	for _, item := range items {
		value, ok := item.Value.(map[string]any)
		if !ok || strings.HasPrefix(item.Path, "tls.certificates.") {
			continue
		}
		value = maps.Clone(value)
		value[provider.FaultKey] = "the saved result of the provider is older than providers.snapshotMaxAge"
		blockers = append(blockers, provider.Item{Path: item.Path, From: item.From, Value: value})
	}
	return blockers
}

// markUnready keeps requests from saved objects.
func markUnready(objects []provider.Object) {
	for i := range objects {
		objects[i].Ready, objects[i].Waiting = false, "its saved address may have been reassigned"
	}
}
