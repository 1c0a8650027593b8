package traefik

// IgnoredKeys returns the explanations of the ignored keys by the shape of their path.
func IgnoredKeys() map[string]string {
	all := make(map[string]string)
	for _, key := range ignoredKeys {
		all[key.shape] = key.reason
	}
	return all
}

var RemoveIgnored = removeIgnored
