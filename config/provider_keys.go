package config

import "strings"

// checkKeyStore checks what all providers that read the keys of a store have.
func checkKeyStore(c *checker, at string, endpoints []string, rootKey string) {
	if len(endpoints) == 0 {
		c.fail(at+".endpoints", "names no server", "remove the key for the default, or write a list of host:port")
	}
	for _, endpoint := range endpoints {
		c.hostPort(at+".endpoints", endpoint)
	}
	if strings.Trim(rootKey, "/") == "" {
		c.fail(at+".rootKey", "must not be empty", "write the key that all others are below, such as traefik")
	}
}

// withoutScheme returns endpoints as host:port. Those of HTTP APIs may be URLs, too.
func withoutScheme(endpoints []string) []string {
	var all []string
	for _, endpoint := range endpoints {
		endpoint = strings.TrimPrefix(strings.TrimPrefix(endpoint, "http://"), "https://")
		all = append(all, strings.TrimSuffix(endpoint, "/"))
	}
	return all
}
