package plan

import "slices"

// findSplits returns the new services that take over some addresses of another service, which a rename cannot express.
// Both services have the same protocol and role, and a server in common. made has the profiles of the new services.
func findSplits(from *Plan, steps []Step, made map[ServiceKey]*profile, servers ServerLister) map[ServiceKey]ServiceKey {
	var closed []string
	for _, s := range steps {
		if s.Kind == CloseEntrypoint {
			closed = append(closed, s.Name)
		}
	}
	reachable := make(map[ServiceKey]bool)
	for _, key := range from.ServicesOf(closed) {
		from.walk(key, reachable)
	}
	keys := SortedKeys(reachable)
	former := from.profiles(keys, servers)
	bySignature := make(map[string]ServiceKey)
	for _, key := range keys {
		for _, s := range former[key].nearby(former[key].servers, false) {
			bySignature[s] = key
		}
	}
	splits := make(map[ServiceKey]ServiceKey)
	for key, p := range made {
		hasAddress := func(entrypoint string) bool { return slices.Contains(p.entrypoints, entrypoint) }
		for _, s := range p.nearby(p.servers, true) {
			if old, ok := bySignature[s]; ok && !slices.ContainsFunc(former[old].entrypoints, hasAddress) {
				splits[key] = old
				break
			}
		}
	}
	return splits
}

func closesEntrypoint(s Step) bool { return s.Kind == CloseEntrypoint }
